//! Turns a graded class, its marks and its roster into each student's points, with their grounds and the open questions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use crate::grade::marks::late::{Clues, Ruling};
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::{Applied, Marks, misfits};
use crate::grade::report::recipients::Recipients;
use crate::grade::review::enrollment::{notice_departures, notice_returns};
use crate::grade::review::questions::{Question, Questions, asks_to_resume};
use crate::grade::review::student::Student;
use crate::grade::review::ties::{Asked, Stale, Ties, Uploads};
use crate::grade::roster::{Entry, Gradebook, Matches, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, Version, cents, total};

/// The beginning of the doubts about a cell of the gradebook.
const IN_ROSTER: &str = "the grade in the roster";

/// See the module.
#[derive(Debug)]
pub(crate) struct Decided {
    pub(crate) students: Vec<Student>,
    pub(crate) marks: Applied,
    pub(crate) gradebook: Option<Gradebook>,
    pub(crate) recipients: Recipients,
    /// The things about submissions and students that need a person.
    pub(crate) attention: Vec<Question>,
    /// The doubts that a review can answer, or has answered.
    pub(crate) asked: Asked,
}

/// Applies the marks to a class. Students without a submission get 0 only if the grading `is_complete`.
pub(crate) fn decide(
    class: &mut Class,
    marks: &Marks,
    roster: Option<&Roster>,
    ties: &mut Ties,
    is_complete: bool,
) -> Result<Decided> {
    let mut applied = Applied::default();
    let teams = marks.teams(&class.graded, &mut applied);
    let matches = roster.map(|roster| roster.matches(&mut class.graded, &teams));
    let matched = roster.zip(matches.as_ref());
    let names = Names::of(&class.graded, matched);
    let Stale { reviews, doubts, first_times } =
        ties.update(Uploads { class: &class.graded, matched, is_complete }, marks, &names);
    applied.doubts = doubts;
    for (at, time) in first_times {
        let graded = &mut class.graded[at];
        let (at, suites) = (Some(time), Some(graded.suites.clone()));
        graded.versions.push(Version {
            id: graded.hash.clone(),
            at,
            suites,
            is_replaced: true,
            ..Version::default()
        });
    }
    if let Some(matched) = matched {
        notice_returns(
            teams.iter().map(|(at, members)| (&class.graded[*at], members.is_empty())),
            matched,
            &mut ties.authors,
            &mut applied,
        );
    }
    marks.apply(class, &names, &reviews, &mut applied);
    let clues = matched.map(|(roster, matches)| roster.clues(matches)).unwrap_or_default();
    let rulings = marks.adjust(class, &names, clues, &mut applied);
    misfits::check_names(&class.graded, matched, &mut ties.meant, &mut applied);
    if let Some(matched) = matched {
        misfits::check_members(matched, &mut applied);
    }
    for target in ties.outdated_awards(marks, &names, &class.graded, &rulings) {
        let doubt = "its `[[award]]` may make up for earlier work, but that difference has changed";
        applied.doubts.entry(target).or_default().insert(doubt.to_owned());
    }
    let departures = matched
        .map(|matched| notice_departures(&class.graded, &rulings, matched, &mut ties.teams, &mut applied));
    let former = departures.unwrap_or_default();

    let lapsed = reviews.iter().flat_map(|name| names.candidates(name).0).collect();
    let mut review =
        Review { class, marks, applied: &applied, rulings: &rulings, lapsed, answered: BTreeMap::new() };
    let asked = review.tie(matched, ties);
    let (mut students, mut gradebook) = (Vec::new(), None);
    let mut shown = BTreeSet::<usize>::new();
    // The key also tells whether a review by name answers the doubt.
    let mut by_doubt = BTreeMap::<(String, bool), Vec<usize>>::new();
    if let Some((roster, matches)) = matched {
        let mut points = BTreeMap::new();
        for (row, entry) in &matches.entries {
            let doubts = review.open(matches.target(*row), review.doubts(roster, *row, entry));
            for doubt in &doubts {
                by_doubt.entry((doubt.clone(), true)).or_default().push(*row);
            }
            let student = review.student(roster, *row, entry, doubts, is_complete);
            points.extend(student.points.map(|points| (*row, points)));
            shown.extend(&entry.candidates);
            students.push(student);
        }
        let book = roster.fill(&points, class.points())?;
        for (row, student) in matches.entries.keys().zip(&mut students) {
            if let Some(why) = book.skipped.get(row).filter(|why| !marks.settles(why)) {
                by_doubt.entry(((*why).to_owned(), false)).or_default().push(*row);
                student.doubts.push((*why).to_owned());
            }
        }
        gradebook = Some(book);
    }
    for at in (0..class.graded.len()).filter(|at| !shown.contains(at)) {
        let mut student = review.submission(at);
        if applied.disowned.contains(&at) {
            (student.points, student.team) = (None, "no members, by `[[team]]`".to_owned());
        } else {
            student.doubts.extend(roster.map(|_| "matches no row of the roster".to_owned()));
        }
        students.push(student);
    }
    let recipients =
        matched.map(|(roster, matches)| Recipients::of(class, roster, matches)).unwrap_or_default();

    let questions = Questions { class: &class.graded, students: &students, names: &names, marks, former };
    let mut attention = Vec::new();
    for at in 0..class.graded.len() {
        let concerns = review.open(Target::Submission(at), review.concerns(at));
        attention.extend((!concerns.is_empty()).then(|| questions.of_submission(at, &concerns)));
    }
    if let Some((roster, matches)) = matched {
        attention.extend(questions.of_matches(roster, matches, &teams));
        for ((doubt, takes_names), rows) in &by_doubt {
            attention.push(questions.of_rows(roster, doubt, rows, *takes_names));
        }
    }
    let of_files = gradebook.iter().flat_map(|book| book.problems.clone());
    let of_files = of_files.chain(recipients.problem(class, &applied.disowned));
    attention.extend(of_files.filter(|problem| !marks.settles(problem)).map(Question::new));
    // The marks fit once all shards are merged.
    if class.grading.shard.is_none() {
        attention.extend(
            applied.problems.iter().map(|problem| questions.of_mark(problem, &rulings, matches.as_ref())),
        );
    }
    Ok(Decided { students, marks: applied, gradebook, recipients, attention, asked })
}

fn undone_grade(roster: &Roster, row: usize) -> Option<String> {
    let grade = roster.undone_grade(row)?;
    Some(format!(
        "{IN_ROSTER} may be outdated, since a person had given {grade}; export again, or give that up with a review"
    ))
}

/// Everything that is known about a marked class.
struct Review<'a> {
    class: &'a Class,
    marks: &'a Marks,
    applied: &'a Applied,
    rulings: &'a [Ruling],
    /// Those whose review was about another upload.
    lapsed: BTreeSet<Target>,
    /// The doubts that reviews have answered.
    answered: BTreeMap<Target, BTreeSet<String>>,
}

impl Review<'_> {
    /// Finds the doubts that each review answers, and returns all doubts.
    fn tie(&mut self, matched: Option<(&Roster, &Matches)>, ties: &mut Ties) -> Asked {
        let subject = |target: &Target| match *target {
            Target::Submission(at) => self.class.graded[at].name.clone(),
            Target::Absent(row) => {
                format!("row: {}", matched.map(|(roster, _)| roster.key(row)).unwrap_or_default())
            }
        };
        let mut asked = Asked::new();
        for at in 0..self.class.graded.len() {
            asked.insert(subject(&Target::Submission(at)), BTreeSet::from_iter(self.concerns(at)));
        }
        if let Some((roster, matches)) = matched {
            for (row, entry) in &matches.entries {
                asked
                    .entry(subject(&matches.target(*row)))
                    .or_default()
                    .extend(self.doubts(roster, *row, entry));
            }
        }
        asked.retain(|_, doubts| !doubts.is_empty());
        // These arise between two runs, so a review of unknown age is not about them.
        let mut presumed = asked.clone();
        for doubts in presumed.values_mut() {
            doubts.retain(|doubt| !asks_to_resume(doubt) && !doubt.starts_with(IN_ROSTER));
        }
        for (name, targets) in &self.applied.reviewed {
            let subjects = Vec::from_iter(targets.iter().map(subject));
            let mut none = BTreeSet::new();
            let answers = ties.answers(name, &subjects, &presumed).unwrap_or(&mut none);
            // If a question about a cell comes back, a person has changed the cell again.
            let is_asked = |doubt: &String| {
                subjects.iter().filter_map(|it| asked.get(it)).any(|all| all.contains(doubt))
            };
            answers.retain(|doubt| !doubt.starts_with(IN_ROSTER) || is_asked(doubt));
            for target in targets {
                self.answered.entry(*target).or_default().extend(answers.iter().cloned());
            }
        }
        asked
    }

    /// Drops the doubts that a person has reviewed.
    fn open(&self, target: Target, mut doubts: Vec<String>) -> Vec<String> {
        let answered = self.answered.get(&target);
        doubts.retain(|doubt| !answered.is_some_and(|all| all.contains(doubt)) && !self.marks.settles(doubt));
        if !doubts.is_empty() && answered.is_none() && self.lapsed.contains(&target) {
            doubts.push(
                "the upload has changed since its review; name it in another `[[reviewed]]`".to_owned(),
            );
        }
        doubts
    }

    fn of_marks(&self, target: Target) -> impl Iterator<Item = String> {
        self.applied.doubts.get(&target).into_iter().flatten().cloned()
    }

    /// Returns whether the awards of a student without a submission would replace a grade.
    fn would_overwrite(&self, roster: &Roster, row: usize) -> bool {
        self.applied
            .awarded
            .get(&row)
            .is_some_and(|points| roster.has_other_grade(row, *points, self.class.points()))
            && roster.own_grade(row).is_none()
    }

    /// Returns a doubt if the points of a submission would replace a grade that a person may have given.
    fn changed_grade(&self, roster: &Roster, row: usize, at: usize) -> Option<String> {
        let points = cents(self.class.graded[at].earned() * roster.scale(self.class.points()));
        let grade = roster.changed_grade(row, points)?;
        Some(match roster.own_grade(row) {
            Some(_) => format!(
                "{IN_ROSTER} is an older gradebook's, so its {grade} stays in case a person restored it; a review gives {points}"
            ),
            None => format!(
                "{IN_ROSTER} was changed on the platform, so its {grade} stays; to give {points}, empty that cell in the export"
            ),
        })
    }

    fn concerns(&self, at: usize) -> Vec<String> {
        if self.applied.disowned.contains(&at) {
            return self.of_marks(Target::Submission(at)).collect();
        }
        let own = self.class.graded[at].concerns().into_iter().chain(self.of_marks(Target::Submission(at)));
        own.chain(self.rulings[at].doubts.iter().cloned()).collect()
    }

    /// Returns the doubts about a student that are not those of the submission.
    fn doubts(&self, roster: &Roster, row: usize, entry: &Entry) -> Vec<String> {
        if entry.problem.is_some() || roster.is_excused(row) {
            return Vec::new();
        }
        let mut doubts = entry.doubts.clone();
        doubts.extend(roster.contradiction(row, entry));
        doubts.extend(undone_grade(roster, row));
        let Some(at) = entry.submission else {
            let is_extended =
                self.applied.extended.contains(&Target::Absent(row)) || roster.extension(row).is_some();
            doubts.extend(is_extended.then(|| "no submission, but an extension".to_owned()));
            if self.would_overwrite(roster, row) {
                doubts.push(
                    "no submission, but an award and a grade in the roster; the grade stays".to_owned(),
                );
            }
            doubts.extend(self.of_marks(Target::Absent(row)));
            let awards = total(self.applied.awarded.get(&row).copied());
            if let Some(grade) =
                roster.own_grade(row).filter(|_| roster.has_other_grade(row, awards, self.class.points()))
            {
                doubts.push(format!("{IN_ROSTER} is an earlier run's {grade}, but there is no submission; a review replaces it"));
            }
            return doubts;
        };
        let graded = &self.class.graded;
        let better = entry.candidates.iter().find(|other| self.would_earn_more(**other, at));
        doubts.extend(better.map(|other| {
            format!(
                "the latest submission counts, but earns less: {} after {}",
                graded[at].name, graded[*other].name
            )
        }));
        doubts.extend(self.changed_grade(roster, row, at));
        doubts
    }

    /// Compares an earlier submission of a team with the one that counts, which alone has got the marks that name the team.
    fn would_earn_more(&self, earlier: usize, counted: usize) -> bool {
        let graded = &self.class.graded;
        let waived = graded[counted].tests().filter(|(_, record)| record.waived.is_some());
        let gains = waived.filter_map(|(suite, record)| {
            let (_, other) =
                graded[earlier].tests().find(|(of, other)| (*of, &other.test) == (suite, &record.test))?;
            Some((record.earned - other.earned).max(0.0))
        });
        let [earlier_ruling, ruling] = [earlier, counted].map(|at| &self.rulings[at]);
        // An extension would cover the earlier upload too.
        let share = 1.0 - earlier_ruling.percent.min(ruling.percent) / 100.0;
        let tests = total(graded[earlier].tests().map(|(_, record)| record.earned).chain(gains));
        // The penalty itself is rounded.
        earlier_ruling.points.max(tests * share) > ruling.points + 0.01
    }

    fn submission(&self, at: usize) -> Student {
        let (graded, Ruling { time, deadline, error, .. }) =
            (&self.class.graded[at], self.rulings[at].clone());
        let mut doubts = self.open(Target::Submission(at), self.concerns(at));
        doubts.extend(error.into_iter().chain(self.applied.misnamed(Target::Submission(at))));
        let (name, points) = (graded.name.clone(), Some(graded.earned()));
        let identity = "its name in the download".to_owned();
        Student {
            submission: Some(name.clone()),
            name,
            identity,
            points,
            time,
            deadline,
            doubts,
            ..Student::default()
        }
    }

    fn student(
        &self,
        roster: &Roster,
        row: usize,
        entry: &Entry,
        doubts: Vec<String>,
        is_complete: bool,
    ) -> Student {
        let mut student = entry.submission.map(|at| self.submission(at)).unwrap_or_default();
        (student.name, student.team) = (roster.student(row), entry.team.clone());
        student.row = Some(row);
        student.doubts.extend(doubts.into_iter().chain(entry.problem.clone()));
        if let Some(at) = entry.submission {
            student.identity = entry.own.get(&at).map_or("a teammate's upload", String::as_str).to_owned();
            let stays = |doubt| roster.own_grade(row).is_none() || student.doubts.contains(&doubt);
            if self.changed_grade(roster, row, at).is_some_and(stays) {
                student.points = None;
            }
        } else {
            student.doubts.extend(self.applied.misnamed(Target::Absent(row)));
            student.doubts.extend((!is_complete).then(|| "the grading is incomplete".to_owned()));
            student.is_absent = student.doubts.is_empty() && !roster.is_excused(row);
            let awards = self.applied.awarded.get(&row);
            let is_free = roster.is_ungraded(row)
                || roster.own_grade(row).is_some()
                || awards.is_some() && !self.would_overwrite(roster, row);
            if student.is_absent && is_free {
                student.points = Some(total(awards.copied()));
            }
        }
        if undone_grade(roster, row).is_some_and(|doubt| student.doubts.contains(&doubt)) {
            student.points = None;
        }
        if roster.is_excused(row) {
            (student.points, student.deadline) = (None, "excused in the roster".to_owned());
        }
        student
    }
}

/// Returns the extensions of each submission before it is graded, for choosing its commit.
pub(crate) fn extensions(
    class: &mut [Graded],
    marks: &Marks,
    roster: Option<&Roster>,
) -> BTreeMap<usize, Clues> {
    // The marks' problems are reported after grading.
    let mut applied = Applied::default();
    let teams = marks.teams(class, &mut applied);
    let matches = roster.map(|roster| roster.matches(class, &teams));
    let mut clues = BTreeMap::new();
    marks.extend(&Names::of(class, roster.zip(matches.as_ref())), &mut clues, &mut applied);
    clues
}
