//! Decides whose each upload is. It counts for its authors and their teammates.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};

use super::discards::Discards;
use super::origins;
use super::submissions::Submissions;
use crate::console::listed;
use crate::grade::intake::origin::{Origin, Person};
use crate::grade::marks::Marks;
use crate::grade::roster::Roster;
use crate::grade::roster::index::{Hit, Key};
use crate::grade::store::uploads::{Upload, Uploads};

/// Positions in [`Students::all`], or in the list of uploads.
pub(crate) type Set = BTreeSet<usize>;

/// The beginning of the key of a student who has a row.
pub(crate) const IN_ROSTER: &str = "row: ";

/// A row of the roster, or the submitter of uploads that fit no row.
#[derive(Debug, Default)]
pub(crate) struct Student {
    pub(crate) name: String,
    /// A name that is the same in the next run.
    pub(crate) key: String,
    pub(crate) row: Option<usize>,
    /// Whether only an earlier roster had the student.
    pub(crate) has_left: bool,
    /// The rest of the roster's team, if `[[team]]` has taken the student out of it.
    left_behind: Option<Set>,
    /// The uploads that name the student, also discarded ones.
    pub(crate) own: Set,
    /// The uploads of the student's team, without discarded ones.
    pub(crate) uploads: Set,
    /// The students who get this one's uploads too, and this one.
    pub(crate) team: Set,
}

/// An author who matches no row of the roster, or several.
#[derive(Debug)]
pub(crate) struct Unmatched {
    pub(crate) text: String,
    /// The students who may be meant.
    pub(crate) guesses: Set,
    /// Whether it may be any student who has no submission.
    pub(crate) may_be_anybody: bool,
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Students {
    pub(crate) all: Vec<Student>,
    pub(crate) by_row: BTreeMap<usize, usize>,
    /// For each upload: its origin as the roster reads it, its authors, the identifier that names them, and all who share it.
    pub(crate) origins: Vec<Origin>,
    pub(crate) authors: Vec<Set>,
    pub(crate) identified_by: Vec<String>,
    pub(crate) sharers: Vec<Set>,
    /// By the name of the submission.
    pub(crate) unmatched: BTreeMap<String, Unmatched>,
    pub(crate) discards: Discards,
    /// The uploads whose team is not the roster's.
    pub(crate) disputed: Set,
    /// The uploads that are named after a group that the roster does not know, and whether one of their uploaders has no team at all.
    pub(crate) of_unknown_groups: Set,
    pub(crate) has_unknown_groups: bool,
    submissions: Submissions,
}

impl Students {
    pub(crate) fn of(
        uploads: &Uploads,
        roster: Option<&Roster>,
        marks: &Marks,
        errors: &mut Vec<String>,
    ) -> Self {
        let origins = origins::all(uploads, roster);
        let submissions = Submissions::of(uploads, &origins);
        let discards = Discards::of(uploads, &submissions, marks, errors);
        let mut students = Self { origins, submissions, discards, ..Self::default() };
        roster.into_iter().for_each(|roster| students.add_rows(roster));

        let stated = students.stated_authors(roster, marks, errors);
        let mut strangers = BTreeMap::new();
        for (at, upload) in uploads.all.iter().enumerate() {
            // Mailed work is its sender's, although it has the name of the submission that it corrects.
            let is_senders = upload.mail.as_ref().is_some_and(|mail| mail.student != upload.name);
            let (mut authors, identified_by) =
                match (stated.get(&upload.name).filter(|_| !is_senders), roster) {
                    (Some(authors), _) => (authors.clone(), "`[[team]]`".to_owned()),
                    (None, Some(roster)) => students.find(at, uploads, roster),
                    (None, None) => (Set::new(), "its name in the download".to_owned()),
                };
            if authors.is_empty() {
                authors.insert(students.stranger(upload, &mut strangers));
            }
            students.authors.push(authors);
            students.identified_by.push(identified_by);
        }

        students.guess_renamed_groups(uploads);
        students.share();
        students
    }

    /// A group in Moodle keeps its number when it is renamed. That is only a guess, since a participant may have the number too.
    fn guess_renamed_groups(&mut self, uploads: &Uploads) {
        let number = |at: usize| uploads.all[at].origin.people.first()?.moodle;
        let mut by_number = BTreeMap::<u64, Set>::new();
        for (at, authors) in self.authors.iter().enumerate() {
            let enrolled = authors.iter().filter(|author| self.all[**author].row.is_some());
            number(at)
                .into_iter()
                .for_each(|number| by_number.entry(number).or_default().extend(enrolled.clone()));
        }

        for (name, unmatched) in &mut self.unmatched {
            let numbers = self.submissions.uploads[name].iter().filter_map(|at| number(*at));
            unmatched.guesses.extend(numbers.flat_map(|number| &by_number[&number]));
        }
    }

    fn add_rows(&mut self, roster: &Roster) {
        self.by_row = roster.table.students().zip(0..).collect();
        let mut namesakes = BTreeMap::<String, usize>::new();
        for row in roster.table.students() {
            *namesakes.entry(roster.table.student(row)).or_default() += 1;
        }

        for row in roster.table.students() {
            let name = roster.table.student(row);
            self.all.push(Student {
                name: if namesakes[&name] > 1 {
                    format!("{name} ({})", roster.identifier(row))
                } else {
                    name
                },
                key: format!("{IN_ROSTER}{}", roster.key(row)),
                row: Some(row),
                has_left: row >= roster.table.first_former,
                team: self.in_rows(&roster.index.with_teams(&[row].into())),
                ..Student::default()
            });
        }
    }

    pub(crate) fn in_rows(&self, rows: &Set) -> Set {
        rows.iter().map(|row| self.by_row[row]).collect()
    }

    /// Returns the authors that `[[team]]` gives some submissions, and makes each such list a team in place of the roster's.
    fn stated_authors(
        &mut self,
        roster: Option<&Roster>,
        marks: &Marks,
        errors: &mut Vec<String>,
    ) -> BTreeMap<String, Set> {
        let mut stated = BTreeMap::<String, Set>::new();
        let mut teams = BTreeMap::<usize, Set>::new();
        for mark in &marks.team {
            // The table names students, so it applies only once the folder has a roster.
            let Some(roster) = roster else { break };
            let mut members = Set::new();
            for name in &mark.students {
                match self.in_roster(name, roster).unwrap_or_else(|| Err(unknown(name))) {
                    Ok(named) => members.extend(named),
                    Err(error) => errors.push(format!("`[[team]]`: {error}")),
                }
            }

            members.iter().for_each(|member| teams.entry(*member).or_default().extend(&members));
            match self.submissions.one(&mark.submission) {
                Ok(submission) => stated.entry(submission.clone()).or_default().extend(members),
                Err(error) => errors.push(format!("`[[team]]`: {error}")),
            }
        }

        for (at, student) in self.all.iter_mut().enumerate() {
            student.team.retain(|member| !teams.contains_key(member));
            student.left_behind =
                teams.get(&at).map(|team| std::mem::replace(&mut student.team, team.clone()));
        }
        stated
    }

    /// Finds the authors of an upload in the roster, and notes those who are not there.
    fn find(&mut self, at: usize, uploads: &Uploads, roster: &Roster) -> (Set, String) {
        let Upload { name, mail, .. } = &uploads.all[at];
        if let Some(mail) = mail {
            let corrected =
                mail.corrects.as_ref().and_then(|id| self.authors.get(uploads.position(id)?)).cloned();
            if let Some(authors) = self.in_roster(&mail.student, roster).and_then(Result::ok).or(corrected) {
                return (authors, format!("mailed/{}", mail.student));
            }
        }

        let people = self.origins[at].people.clone();
        let whole = if people.is_empty() { roster.index.any(name) } else { roster.index.get(Key::Id, name) };
        let hits = match whole {
            None if !people.is_empty() => {
                people.iter().map(|person| (Some(person), self.find_person(at, person, roster))).collect()
            }
            whole => vec![(None, whole)],
        };

        let (mut authors, mut sources) = (Set::new(), Vec::new());
        for (person, hit) in hits {
            match hit {
                Some(hit) if hit.is_team || hit.rows.len() == 1 => {
                    authors.extend(self.in_rows(&hit.rows));
                    sources.push(hit.source);
                }
                _ if self.discards.uploads.contains(&at) => {}
                hit => {
                    let what = person.filter(|_| people.len() > 1).map_or(name, |person| &person.name);
                    let unmatched = self.unmatched(what, person, hit, roster);
                    self.unmatched.insert(name.clone(), unmatched);
                }
            }
        }

        // The upload of a team stays with those who remain in it.
        let remaining =
            |author: &usize| self.all[*author].left_behind.clone().unwrap_or_else(|| [*author].into());
        let remaining = Set::from_iter(authors.iter().flat_map(remaining));
        if remaining.iter().any(|member| !self.all[*member].has_left) {
            self.disputed.extend(remaining.is_disjoint(&authors).then_some(at));
            authors = remaining;
        }
        if people.len() > 1 && authors.iter().any(|author| !self.all[*author].team.is_subset(&authors)) {
            self.disputed.insert(at);
        }
        (authors, sources.join(", "))
    }

    /// Finds one author. An upload that is named after a team stays with that team, wherever its uploader goes.
    fn find_person(&mut self, at: usize, person: &Person, roster: &Roster) -> Option<Hit> {
        let (people, index) = (roster.people(), &roster.index);
        let other_reading = self.origins[at].other_reading.and_then(|(user, _)| {
            index.get(Key::Canvas, &user.to_string()).or_else(|| index.get(Key::Id, &user.to_string()))
        });
        let hit = people.find(person).into_iter().chain(other_reading).reduce(Hit::or);
        if hit.as_ref().is_some_and(|hit| hit.is_team || hit.rows.len() > 1) {
            return hit;
        }

        let uploader = hit.as_ref().and_then(|hit| hit.rows.first().copied());
        let team = people.named_team(person, uploader);
        match (&team, uploader) {
            (Some(team), Some(row)) if !team.rows.contains(&row) => self.disputed.extend([at]),
            (None, Some(row)) if person.canvas.is_some() && !people.may_be(row, person) => {
                self.of_unknown_groups.insert(at);
                self.has_unknown_groups |= index.teams_of(row, Key::Team).is_empty();
            }
            _ => {}
        }
        team.or(hit)
    }

    fn unmatched(&self, what: &str, person: Option<&Person>, hit: Option<Hit>, roster: &Roster) -> Unmatched {
        let names = |rows: &Set| listed(rows.iter().map(|row| roster.table.student(*row)));
        if let Some(Hit { rows, .. }) = hit {
            let text = format!("`{what}` fits several students ({})", names(&rows));
            return Unmatched { text, guesses: self.in_rows(&rows), may_be_anybody: false };
        }

        // A Canvas user who is not in Canvas's export has left the course, but may have uploaded for a team.
        let has_left = person.is_some_and(|person| person.canvas.is_some()) && roster.table.is_canvas();
        let rows = if has_left { Set::new() } else { roster.index.suggest(what) };
        let perhaps = if rows.is_empty() { String::new() } else { format!(" (perhaps {})", names(&rows)) };
        Unmatched {
            text: format!("`{what}` is not in the roster{perhaps}"),
            guesses: self.in_rows(&rows),
            may_be_anybody: !has_left || roster.index.has(Key::Team),
        }
    }

    /// Returns the student who stands for a submitter without a row. `known` has those so far, by name and by the platform's ID.
    fn stranger(&mut self, upload: &Upload, known: &mut BTreeMap<String, usize>) -> usize {
        let keys = [Some(upload.name.clone()), upload.origin.submitter()];
        let at = keys.iter().flatten().find_map(|key| known.get(key).copied()).unwrap_or(self.all.len());
        if at == self.all.len() {
            self.all.push(Student {
                name: upload.name.clone(),
                key: upload.name.clone(),
                team: [at].into(),
                ..Student::default()
            });
        }
        known.extend(keys.into_iter().flatten().map(|key| (key, at)));
        at
    }

    fn share(&mut self) {
        for (at, authors) in self.authors.iter().enumerate() {
            let sharers = Set::from_iter(authors.iter().flat_map(|author| &self.all[*author].team).copied());
            authors.iter().for_each(|author| self.all[*author].own.extend([at]));
            if !self.discards.uploads.contains(&at) {
                sharers.iter().for_each(|sharer| self.all[*sharer].uploads.extend([at]));
            }
            self.sharers.push(sharers);
        }
    }

    /// Returns the student or the team that a name in the marks means: by the roster, or else as the authors of a submission.
    pub(crate) fn named(&self, name: &str, roster: Option<&Roster>) -> Result<Set> {
        if let Some(named) = roster.and_then(|roster| self.in_roster(name, roster)) {
            return named;
        }
        let of = |submission: &String| {
            Set::from_iter(
                self.submissions.uploads[submission].iter().flat_map(|at| &self.authors[*at]).copied(),
            )
        };
        let mut meanings = BTreeSet::from_iter(self.submissions.called(name).into_iter().map(of));
        ensure!(meanings.len() < 2, "`{name}` fits several submissions");
        meanings.pop_first().ok_or_else(|| unknown(name))
    }

    fn in_roster(&self, name: &str, roster: &Roster) -> Option<Result<Set>> {
        let hit = roster.index.any(name.trim())?;
        let several = || anyhow::anyhow!("`{name}` fits several students; write an ID or a login");
        Some((hit.is_team || hit.rows.len() == 1).then(|| self.in_rows(&hit.rows)).ok_or_else(several))
    }
}

fn unknown(name: &str) -> anyhow::Error {
    anyhow::anyhow!("no student is called `{name}`")
}
