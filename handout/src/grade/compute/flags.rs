//! Finds the cases that need a person. A flagged student stays out of the gradebook until the cause is gone, or `[[reviewed]]` has the flag.
//!
//! A flag's ID is a hash of its subject and its text. So a review clears exactly what was looked at, and a new upload is flagged again.

use std::collections::{BTreeMap, BTreeSet};

use super::candidates::Bound;
use super::score::{self, Scores};
use super::students::{Set, Student};
use crate::console::listed;
use crate::grade::marks::quoted;
use crate::grade::roster::Roster;
use crate::grade::roster::index::Key;
use crate::grade::roster::table::Role;
use crate::grade::store::grades::{Graded, cause};

/// Fewer submissions may all be late by chance.
const SMALLEST_CLASS: usize = 10;

/// A case that needs a person.
#[derive(Clone, Debug, Default)]
pub(crate) struct Flag {
    /// `None` if no review can answer it.
    pub(crate) id: Option<String>,
    /// The submission or the student, unless it is about the class.
    pub(crate) subject: Option<String>,
    pub(crate) text: String,
    /// Another answer than a review, as lines for `marks.toml`.
    pub(crate) advice: String,
    /// The students whose grades it holds back.
    pub(crate) students: Set,
}

/// The open flags of a class.
pub(super) struct Flags<'a> {
    scores: &'a Scores<'a>,
    reviewed: BTreeSet<&'a str>,
    /// By the key of the subject, and the text.
    open: BTreeMap<(String, String), Flag>,
    /// Whether an unmatched upload may belong to any student without a submission.
    has_unmatched: bool,
}

impl<'a> Flags<'a> {
    /// Begins with the flags about downloads and the roster.
    pub(super) fn new(scores: &'a Scores<'a>) -> Self {
        let cohort = scores.cohort;
        let mut flags = Self {
            scores,
            reviewed: cohort.marks.reviewed_flags().collect(),
            open: BTreeMap::new(),
            has_unmatched: false,
        };

        for stray in &cohort.students.discards.strays {
            let mut students = cohort
                .roster
                .map(|roster| cohort.students.in_rows(&roster.index.suggest(stray)))
                .unwrap_or_default();
            students.retain(|at| cohort.students.all[*at].uploads.is_empty());
            flags.raise(
                "",
                Flag {
                    text: format!("{stray}: not graded, as it belongs to no submission"),
                    students,
                    ..Flag::default()
                },
            );
        }
        for text in cohort.roster.iter().flat_map(|roster| roster.problems()) {
            flags.raise("", Flag { text, ..Flag::default() });
        }
        flags.unmatched();
        flags
    }

    pub(super) fn finish(self) -> Vec<Flag> {
        let mut all = Vec::from_iter(self.open.into_values());
        all.sort_by(|a, b| (&a.subject, &a.text).cmp(&(&b.subject, &b.text)));
        all
    }

    /// Adds a flag, unless it is reviewed. Returns whether it is open.
    fn raise(&mut self, key: &str, flag: Flag) -> bool {
        let id = format!("{:.8}", format::hash(format!("{key}\n{}", flag.text).as_bytes()));
        let mut reasons = self.scores.cohort.marks.reviewed_reasons();
        let is_open = !self.reviewed.contains(&*id) && !reasons.any(|reason| flag.text.starts_with(reason));
        if is_open {
            self.add(key, Flag { id: Some(id), ..flag });
        }
        is_open
    }

    fn add(&mut self, key: &str, flag: Flag) {
        let known = self.open.entry((key.to_owned(), flag.text.clone())).or_insert_with(|| flag.clone());
        known.students.extend(flag.students);
    }

    pub(super) fn about_student(&mut self, at: usize, text: impl Into<String>, advice: String) {
        let Student { name, key, .. } = &self.scores.cohort.students.all[at];
        self.raise(
            key,
            Flag { id: None, subject: Some(name.clone()), text: text.into(), advice, students: [at].into() },
        );
    }

    fn about_upload(&self, student: usize, upload: usize, text: impl Into<String>) -> (&'a str, Flag) {
        let upload = &self.scores.cohort.uploads.all[upload];
        let subject = Some(format!("{} (upload {})", upload.name, upload.id));
        (&upload.id, Flag { subject, text: text.into(), students: [student].into(), ..Flag::default() })
    }

    fn unmatched(&mut self) {
        let cohort = self.scores.cohort;
        for (submission, unmatched) in &cohort.students.unmatched {
            let identifier = |at: &usize| Some(cohort.roster?.identifier(cohort.students.all[*at].row?));
            let is_one_team =
                |first: &&usize| unmatched.guesses.is_subset(&cohort.students.all[**first].team);
            let guess = unmatched.guesses.first().filter(is_one_team);
            let team = guess.iter().flat_map(|at| &cohort.students.all[**at].team).filter_map(identifier);
            let team = Vec::from_iter(team.map(|name| quoted(&name)));
            let (name, guess) =
                (quoted(submission), if team.is_empty() { quoted("LOGIN") } else { team.join(", ") });
            let advice = format!(
                "# Name all students of its team. If they have left the course, review the flag.\n[[team]]\nsubmission = {name}\nstudents = [{guess}]\n"
            );

            let students =
                unmatched.guesses.iter().flat_map(|at| &cohort.students.all[*at].team).copied().collect();
            let flag = Flag {
                id: None,
                subject: Some(submission.clone()),
                text: unmatched.text.clone(),
                advice,
                students,
            };
            self.has_unmatched |= self.raise(submission, flag) && unmatched.may_be_anybody;
        }
    }

    /// Flags the whole class if every student is late.
    pub(super) fn check_deadline(&mut self, counted: &BTreeMap<usize, usize>) {
        let cohort = self.scores.cohort;
        let are_all_late =
            counted.values().all(|upload| cohort.rules.percent(cohort.days(*upload, Bound::Least)) > 0.0);
        if are_all_late && counted.len() >= SMALLEST_CLASS {
            let text = "the whole class is late, so `due` may be wrong".to_owned();
            self.raise("", Flag { text, students: counted.keys().copied().collect(), ..Flag::default() });
        }
    }

    /// Flags what may make a student's grade wrong. A total does not depend on any work.
    pub(super) fn check(&mut self, at: usize, counted: Option<usize>, graded: &Graded) {
        let cohort = self.scores.cohort;
        let row = cohort.roster.zip(cohort.students.all[at].row);
        if cohort.personal[at].total.is_some() || row.is_some_and(|(roster, row)| roster.is_excused(row)) {
            return;
        }

        let reasons = cohort.personal[at]
            .adjust
            .iter()
            .map(|mark| cohort.marks.adjust[*mark].why.trim().to_lowercase());
        if BTreeSet::from_iter(reasons).len() < cohort.personal[at].adjust.len() {
            self.about_student(
                at,
                "two tables `[[adjust]]` have the same reason, and both count",
                String::new(),
            );
        }
        if let Some(counted) = counted {
            self.check_uploads(at, counted, graded);
            self.check_times(at, counted, graded);
            self.check_platforms_penalty(at);
        }
        match (row, counted) {
            (Some((roster, row)), Some(_)) => self.check_row(at, roster, row),
            (Some((roster, row)), None) => self.check_absence(at, roster, row),
            (None, _) => {}
        }
    }

    /// Checks the upload that counts, and the others as far as they could earn more.
    fn check_uploads(&mut self, student: usize, counted: usize, best: &Graded) {
        let cohort = self.scores.cohort;
        let layout = |at: usize| {
            cohort.uploads.all[at].work.as_ref().map(|work| &work.layout).filter(|layout| !layout.is_empty())
        };
        for at in cohort.needed(&cohort.students.all[student]) {
            let graded = self.scores.upload(at, &cohort.personal[student], Bound::Least);
            let share = 1.0 - cohort.rules.percent(cohort.days(at, Bound::Least)) / 100.0;
            let could_earn = graded.earned() + (self.scores.grading.points() - graded.tested()) * share;
            if at != counted && could_earn <= best.earned() + 1e-6 {
                continue;
            }

            if graded.has_cause(cause::UNTESTED) {
                let (key, flag) = self.about_upload(
                    student,
                    at,
                    "not tested yet; if a run does not test it, give its download again",
                );
                self.add(key, flag);
                continue;
            }
            let is_read_again = layout(at).zip(layout(counted)).is_some_and(|(own, other)| own != other);
            let mut texts = match at {
                _ if is_read_again => Vec::new(),
                _ if cohort.precedes(at, counted) => score::undecided(&graded),
                _ => score::concerns(&graded),
            };
            texts.extend(
                cohort
                    .outdated
                    .contains(&at)
                    .then(|| "the worksheet shows a later upload; give a new download".to_owned()),
            );
            texts.extend(
                cohort
                    .students
                    .disputed
                    .contains(&at)
                    .then(|| "the teams disagree: the roster has another than the download".to_owned()),
            );
            for text in texts {
                let (key, mut flag) = self.about_upload(student, at, text);
                if flag.text.starts_with("the machine") {
                    flag.advice = format!(
                        "# To see whether it repeats, give `--again {}`.\n",
                        cohort.uploads.all[at].id
                    );
                }
                self.raise(key, flag);
            }
        }
    }

    /// Flags a grade that depends on a time that is not known well enough.
    fn check_times(&mut self, at: usize, counted: usize, graded: &Graded) {
        let cohort = self.scores.cohort;
        let student = &cohort.students.all[at];
        let is_uncertain =
            |upload: &usize| cohort.days(*upload, Bound::Least) != cohort.days(*upload, Bound::Most);
        let uncertain = Vec::from_iter(student.uploads.iter().copied().filter(is_uncertain));
        if uncertain.is_empty() {
            return;
        }
        let (_, other) = self.scores.best(student, &cohort.personal[at], Bound::Most);
        if self.scores.scaled(other.earned()) == self.scores.scaled(graded.earned()) {
            return;
        }

        let upload = if uncertain.contains(&counted) { counted } else { uncertain[uncertain.len() - 1] };
        let lateness = &cohort.lateness[upload];
        let origin = |at: &usize| &cohort.uploads.all[*at].origin;
        let is_moodles = origin(&upload).people.iter().any(|person| person.moodle.is_some());
        let has_commits = student.uploads.iter().any(|at| origin(at).commit.is_some());
        let cause = match (&lateness.problem, &*lateness.time) {
            (Some(_), time) if cohort.uploads.all[upload].mail.is_some() => {
                format!("it is mailed, and may correct any of several uploads ({time})")
            }
            (Some(problem), time) if problem.contains(time) => problem.clone(),
            (Some(problem), time) => format!("{problem} ({time})"),
            (None, "") if is_moodles => "no worksheet has it; give a new one".to_owned(),
            (None, "") if has_commits => "it is a clone with uncommitted work".to_owned(),
            (None, "") => "no download or roster has it".to_owned(),
            (None, time) => format!("all that is known is: {time}"),
        };
        let (key, flag) =
            self.about_upload(at, upload, format!("the grade depends on its time, but {cause}"));
        let advice = format!(
            "# Fill in the time, or discard the upload. A review gives the least penalty.\n[[submitted]]\nupload = \"{key}\"\nat = \"YYYY-MM-DD HH:MM\"\n"
        );
        self.raise(key, Flag { advice, ..flag });
    }

    /// The platform deducts by the latest upload, whichever one the grade is for.
    fn check_platforms_penalty(&mut self, at: usize) {
        let cohort = self.scores.cohort;
        let student = &cohort.students.all[at];
        let latest = cohort
            .latest(student)
            .filter(|latest| cohort.rules.policy.by_platform && cohort.days(*latest, Bound::Least) > 0);
        let Some(latest) = latest else { return };

        let points = |upload: usize| {
            self.scores.scaled(self.scores.upload(upload, &cohort.personal[at], Bound::Least).tested())
        };
        let earlier = cohort
            .needed(student)
            .into_iter()
            .filter(|upload| *upload != latest && cohort.uploads.all[*upload].mail.is_none());
        if let Some(earlier) = earlier.map(points).filter(|points| *points > 0.0).max_by(f64::total_cmp) {
            let text = format!(
                "the platform deducts for this late upload, which earns {}, but an earlier one earned {earlier}",
                points(latest)
            );
            let (key, flag) = self.about_upload(at, latest, text);
            let advice = "# If the earlier one is worth more, discard the late one, and remove its penalty on the platform.\n".to_owned();
            self.raise(key, Flag { advice, ..flag });
        }
    }

    /// Checks the row of a student who has an upload.
    fn check_row(&mut self, at: usize, roster: &Roster, row: usize) {
        let cohort = self.scores.cohort;
        let student = &cohort.students.all[at];
        let is_uploader = student.own.iter().any(|upload| cohort.uploads.all[*upload].mail.is_none());
        let state = roster.state(row);
        if is_uploader && !state.is_empty() && !state.starts_with("Submitted") {
            self.about_student(
                at,
                format!("the upload is graded, but its status is `{state}`"),
                String::new(),
            );
        }

        // Sections may number their teams alike, and a column of teams may mean something else.
        let mut work_by_authors = BTreeMap::new();
        for &upload in &student.uploads {
            work_by_authors.extend(
                cohort.uploads.all[upload].hash().map(|hash| (&cohort.students.authors[upload], hash)),
            );
        }
        let section = roster.table.column("Section").or_else(|| roster.table.column("Sections"));
        let section = |authors: &&Set| {
            Some(roster.table.rows[cohort.students.all[*authors.first()?].row?][section?].trim())
        };
        let sections = BTreeSet::from_iter(work_by_authors.keys().filter_map(section));
        let versions = BTreeSet::from_iter(work_by_authors.values()).len();
        let may_be_two =
            sections.len() > 1 || !student.uploads.is_disjoint(&cohort.students.of_unknown_groups);
        if !roster.index.teams_of(row, Key::Team).is_empty() && (versions > 2 || versions > 1 && may_be_two) {
            let team = listed(roster.index.teams_of(row, Key::Team));
            let text = "several members have uploaded different work, so it may not be one team".to_owned();
            self.raise(
                &team,
                Flag {
                    subject: Some(format!("team {team}")),
                    text,
                    students: [at].into(),
                    ..Flag::default()
                },
            );
        }

        let mailed = student.uploads.iter().filter_map(|upload| cohort.uploads.all[*upload].mail.as_ref());
        for mail in mailed.filter(|mail| !cohort.mailed[&*mail.hash].is_subset(&student.uploads)) {
            let advice = "# If it was in the wrong folder, discard it. students.csv has its ID.\n".to_owned();
            self.about_student(
                at,
                format!("the files in mailed/{} were also added for another student", mail.student),
                advice,
            );
        }
    }

    /// Checks that a student without an upload really has none.
    fn check_absence(&mut self, at: usize, roster: &Roster, row: usize) {
        let cohort = self.scores.cohort;
        let has_work = |row: &usize| !cohort.students.all[cohort.students.by_row[row]].uploads.is_empty();
        let shares = |role, key| {
            let mut cells = roster.table.cells(row, role);
            cells.any(|cell| roster.index.get(key, cell).is_some_and(|hit| hit.rows.iter().any(has_work)))
        };
        let has_extension =
            cohort.students.all[at].team.iter().any(|member| !cohort.personal[*member].extensions.is_empty());

        let doubts = [
            (roster.shows_upload(row), "the roster shows one"),
            (has_extension || roster.extension(row).is_some(), "an extension"),
            (self.has_unmatched, "one is not in the roster"),
            (
                cohort.students.has_unknown_groups,
                "uploads are named after groups; add a column `team` to the export",
            ),
            (
                shares(Role::Team, Key::SimilarTeam) || shares(Role::Group, Key::SimilarTeam),
                "a team with nearly the same name has one",
            ),
            (
                shares(Role::Group, Key::Group),
                "a member of the same group has one; if groups hand in together, call their column `team`",
            ),
        ];
        if let Some((_, doubt)) = doubts.into_iter().find(|(applies, _)| *applies) {
            self.about_student(at, format!("no submission, but {doubt}"), String::new());
        }
    }
}

impl Flag {
    /// Returns it in one line.
    pub(crate) fn line(&self) -> String {
        let subject = self.subject.as_ref().map(|subject| format!("{subject}: ")).unwrap_or_default();
        format!("{subject}{}", self.text)
    }
}
