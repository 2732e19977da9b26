//! The list of flags for review, each with its students and the lines for `marks.toml` that answer it.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::listed;
use crate::grade::marks::names::{self, Names, Target};
use crate::grade::marks::typed::Typed;
use crate::grade::marks::{self, Marks};
use crate::grade::review::paste;
use crate::grade::review::reason::{self, Reason};
use crate::grade::review::student::{self, Student};
use crate::grade::roster::{Matches, Problem, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::Graded;

/// A flag for review.
#[derive(Clone, Debug, Default)]
pub(crate) struct Question {
    /// The submission or the students, in words, unless the text names them.
    pub(crate) subject: Option<String>,
    pub(crate) text: String,
    /// Positions in the list of students.
    pub(crate) students: Vec<usize>,
    /// The lines to paste, if a mark can answer it.
    pub(crate) answer: String,
}

impl Question {
    pub(crate) fn new(text: String) -> Self {
        Self { text, ..Self::default() }
    }

    /// Returns a question that `reasons` answers, unless it is answered.
    pub(crate) fn unless_settled(text: String, marks: &Marks) -> Option<Self> {
        (!marks.settles(&text))
            .then(|| Self { answer: paste::review("reasons", &[&text]), ..Self::new(text) })
    }

    /// Returns the question about a late policy that `--deadline` keeps from applying, unless it is answered.
    pub(crate) fn of_policy(text: String, marks: &Marks) -> Option<Self> {
        let question = Self::unless_settled(text, marks)?;
        let advice = "# To accept late work, run `grade` with the end of the late period as `--deadline`, a new `--out`, and this folder as `--since`.\n";
        Some(Self { answer: advice.to_owned() + &paste::alternative(&question.answer), ..question })
    }

    pub(crate) fn line(&self) -> String {
        self.subject.as_ref().map_or(self.text.clone(), |subject| format!("{subject}: {}", self.text))
    }
}

/// Returns the question about a submission whose results `--since` could not carry over. Settling it drops the submission.
pub(crate) fn only_earlier(name: &str) -> String {
    format!("only the earlier grading has {name}; grade it with --resume, unless it was withdrawn")
}

/// Returns a doubt if some results were carried over from a grading with other tests, and the names of those submissions.
pub(crate) fn other_tests(class: &Class) -> Option<(String, BTreeSet<&String>)> {
    let tests = class.grading.fingerprint();
    let differs = |one: &&Graded| {
        let is_partial = class.grading.missing_in(&one.suites).next().is_some();
        one.carried.as_ref().is_some_and(|own| *own != tests || is_partial)
    };

    let names = BTreeSet::from_iter(class.graded.iter().filter(differs).map(|one| &one.name));
    let text = format!(
        "still graded on the earlier tests: {}; `regrade` runs the new ones ({tests:.8})",
        listed(&names)
    );
    (!names.is_empty()).then_some((text, names))
}

/// Makes the questions about a class.
pub(crate) struct Questions<'a> {
    class: &'a [Graded],
    students: &'a [Student],
    names: &'a Names<'a>,
    marks: &'a Marks,
    by_submission: BTreeMap<&'a String, Vec<usize>>,
    by_doubt: BTreeMap<&'a Reason, BTreeSet<usize>>,
}

impl<'a> Questions<'a> {
    pub(crate) fn new(
        class: &'a [Graded],
        students: &'a [Student],
        names: &'a Names<'a>,
        marks: &'a Marks,
    ) -> Self {
        let mut by_doubt = BTreeMap::<_, BTreeSet<_>>::new();
        for (at, student) in students.iter().enumerate() {
            for doubt in &student.doubts {
                by_doubt.entry(doubt).or_default().insert(at);
            }
        }
        Self { class, students, names, marks, by_submission: student::by_submission(students), by_doubt }
    }

    fn with_doubt(&self, doubt: &Reason) -> Vec<usize> {
        self.by_doubt.get(doubt).into_iter().flatten().copied().collect()
    }

    fn members(&self, submission: &String) -> Vec<usize> {
        self.by_submission.get(submission).cloned().unwrap_or_default()
    }

    /// Offers a review by name. That answers all flags of these students, so it waits for those that need more than a look.
    fn review(&self, table: String, students: &[usize]) -> String {
        let reasons = || students.iter().flat_map(|at| &self.students[*at].doubts);
        if reasons().any(Reason::review_overwrites) {
            "# First answer the flag about the grade in the roster.\n".to_owned()
        } else if reasons().any(|reason| reason.needs_grading() || reason.needs_time()) {
            paste::alternative(&table)
        } else if reasons().any(|reason| matches!(reason, Reason::MayBeTooLow { .. })) {
            paste::disarmed(&table)
        } else {
            table
        }
    }

    pub(crate) fn of_submission(&self, at: usize, concerns: &[Reason]) -> Question {
        let name = &self.class[at].name;
        let students = self.members(name);
        let mut answer = self.review_of(name);
        answer.extend(concerns.iter().map(|concern| concern.remedy(name)));
        Question { subject: Some(name.clone()), text: reason::joined(concerns), students, answer }
    }

    fn review_of(&self, submission: &str) -> String {
        // The review of a superseded submission covers the one that counts.
        let students = match self.names.candidates(submission).0.first() {
            Some(Target::Submission(counted)) => self.members(&self.class[*counted].name),
            _ => Vec::new(),
        };
        self.review(paste::review("submissions", &[submission]), &students)
    }

    /// Returns a question that some students share.
    pub(crate) fn of_students(&self, roster: &Roster, reason: &Reason, students: Vec<usize>) -> Question {
        let answers = BTreeSet::from_iter(students.iter().map(|at| self.answer(roster, reason, *at)));
        let subject = Some(listed(students.iter().map(|at| &self.students[*at].name)));
        Question { subject, text: reason.to_string(), students, answer: String::from_iter(answers) }
    }

    fn answer(&self, roster: &Roster, reason: &Reason, at: usize) -> String {
        let student = &self.students[at];
        let identifiers = Vec::from_iter(student.row.into_iter().flat_map(|row| roster.identifiers(row)));
        let overwrite =
            |grade| paste::overwrite(identifiers.first().unwrap_or(&student.name), grade, student.computed);
        let is_exact =
            |name: &&String| self.names.candidates(name).0.into_iter().eq(student.row.map(Target::Absent));

        match (reason, &student.submission) {
            (Reason::Skipped(why), _) => paste::review("reasons", &[why]),
            (Reason::OlderGrade { grade, .. } | Reason::GradeWithoutWork { grade }, _) => {
                overwrite(grade)
                    + "# Use this if the grade is left from your last import. If the staff chose it, set it with `[[total]]`.\n"
            }
            (Reason::UndoneGrade { grade }, _) => paste::alternative(&overwrite(grade)),
            (Reason::EditedGrade { grade, .. }, Some(name)) => {
                let is_lower = grade.parse().is_ok_and(|grade: f64| grade < student.computed);
                let keep = if student.is_late && is_lower {
                    self.after_deduction(name)
                } else {
                    self.review_of(name)
                };
                keep + &paste::alternative(&overwrite(grade))
            }
            (_, Some(name)) => self.review_of(name) + &reason.remedy(name),
            (_, None) => match identifiers.iter().find(is_exact) {
                Some(name) => self.review(paste::zero("submissions", &[name]), &[at]),
                None => paste::zero("reasons", &[&reason.to_string()]),
            },
        }
    }

    /// Returns the answers to a lower grade on the platform, if that may be its late penalty. A review would freeze the grade.
    fn after_deduction(&self, submission: &str) -> String {
        let advice = if self.marks.has_late_policy() {
            "# If this is the platform's late penalty, the student loses points twice. Use only one policy.\n"
                .to_owned()
        } else if self.marks.platform_deducts() {
            "# If this is only the platform's late penalty, use `[[overwrite]]`.\n".to_owned()
        } else {
            paste::alternative(paste::BY_PLATFORM)
        };
        paste::disarmed(&self.review_of(submission)) + &advice
    }

    /// Returns the questions about missing and ambiguous matches. `teams` has the tables that exist already.
    pub(crate) fn of_matches(
        &self,
        roster: &Roster,
        matches: &Matches,
        teams: &BTreeMap<usize, &[Typed]>,
    ) -> Vec<Question> {
        let mut proposed = BTreeSet::<usize>::new();
        let question = |problem: &Problem| {
            let Problem { text, submissions, .. } = problem;
            // A submission may have only one table.
            let answer = if submissions.iter().any(|at| teams.contains_key(at)) {
                "# Correct the table `[[team]]` that marks.toml has for this submission.\n".to_owned()
            } else if submissions.iter().any(|at| proposed.contains(at)) {
                "# The table above is for this submission too.\n".to_owned()
            } else {
                proposed.extend(submissions);
                self.team(roster, matches, problem)
            };
            let mut students = self.with_doubt(&Reason::inspect(text));
            if students.is_empty() {
                students.extend(submissions.iter().flat_map(|at| self.members(&self.class[*at].name)));
                students.retain(|at| self.students[*at].row.is_none());
            }
            Question { students, answer, ..Question::new(text.clone()) }
        };
        let mut questions = Vec::from_iter(matches.problems.iter().map(question));
        let mut explained = BTreeSet::from_iter(teams.keys());
        explained.extend(matches.problems.iter().flat_map(|problem| &problem.submissions));
        explained.extend(matches.entries.values().flat_map(|entry| &entry.candidates));
        for at in (0..self.class.len()).filter(|at| !explained.contains(at)) {
            let name = &self.class[at].name;
            let text =
                "it counts for no student, since `[[team]]` gives its students another submission".to_owned();
            let answer = self.give(at, &[]);
            let students = self.members(name);
            questions.push(Question { subject: Some(name.clone()), text, students, answer });
        }
        questions
    }

    fn give(&self, at: usize, members: &[String]) -> String {
        paste::team(&self.class[at].name, self.class[at].tested(), members)
    }

    fn team(&self, roster: &Roster, matches: &Matches, problem: &Problem) -> String {
        // A file that no platform has named was added by hand, probably to replace an upload.
        let mut submissions = problem.submissions.clone();
        submissions.sort_by_key(|at| self.class[*at].origin.people.is_empty());
        let Some((at, others)) = submissions.split_last() else { return String::new() };
        let [old, new] = [submissions[0], *at].map(|at| &self.class[at]);
        let is_mailed = new.origin.people.is_empty() && new.origin.commit.is_none() && new.counted.is_none();
        if others.len() == 1 && !old.origin.people.is_empty() && is_mailed {
            let points =
                format!("# The added file has {} test points, the upload {}.\n", new.tested(), old.tested());
            let replace = paste::replace(&old.name, old.uploaded(), &new.name);
            return points + &replace + &paste::alternative(&self.give(*at, &[]));
        }

        let name = |row: &usize| roster.identifiers(*row).next().unwrap_or_else(|| roster.student(*row));
        let rows_of = |at: &usize| BTreeSet::from_iter(matches.authors(*at).map(|(row, _)| *row));
        let mut rows = rows_of(at);
        if problem.rows.len() == 1 {
            rows.extend(roster.with_teams(&problem.rows));
        }
        let mut members = Vec::from_iter(rows.iter().map(name));
        let advice = match problem.rows.len() {
            _ if !others.is_empty() => "Give the members to the submission that counts.".to_owned(),
            0 if members.is_empty() && matches.has_teams => {
                let advice =
                    "# If its uploader has dropped the course, add the remaining teammates as members.\n";
                return advice.to_owned() + &paste::alternative(&self.give(*at, &[]));
            }
            0 => "Add its students, unless they have dropped the course.".to_owned(),
            1 => "Check this guess. If its students have left, write `members = []`.".to_owned(),
            _ => {
                members.push("?".to_owned());
                let candidates = paste::list(problem.rows.iter().map(name));
                format!("Replace the question mark with its students among {candidates}.")
            }
        };
        let unused = others.iter().filter(|other| rows_of(other).is_subset(&rows));
        let unused: String = unused.map(|other| self.give(*other, &[])).collect();
        format!("# {advice}\n{}{unused}", self.give(*at, &members))
    }

    /// Returns the question about a mark that could not be applied.
    pub(crate) fn of_mark(&self, problem: &str, reason: &Reason) -> Question {
        let students = self.with_doubt(reason);
        Question { students, ..Question::new(format!("{}: {problem}", marks::FILE)) }
    }

    /// Returns the question about the submissions that the late policy cannot judge.
    pub(crate) fn of_times(&self, error: &Reason, all: &[usize]) -> Question {
        let mut question = self.of_mark(&format!("late: {}: {error}", names::of(self.class, all)), error);
        let time_helps = self.marks.has_due() || matches!(error, Reason::NoTime | Reason::UnknownDelay);
        let stated = self.marks.with_stated_time(self.names);

        for at in all.iter().filter(|at| time_helps && !stated.contains(&Target::Submission(**at))) {
            // A time is of no use until the submission has students.
            if self.names.is_counted(*at) {
                question.answer += &paste::submitted(&self.class[*at].name);
            }
        }
        question
    }
}
