//! The list of things that need a person, each with its students and the lines for `marks.toml` that answer it.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::listed;
use crate::grade::marks::late::Ruling;
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::typed::Typed;
use crate::grade::marks::{self, Marks};
use crate::grade::review::paste;
use crate::grade::review::student::Student;
use crate::grade::roster::{Matches, Problem, Roster};
use crate::grade::store::grades::{Graded, LACKING};

/// A thing that needs a person.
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
        (!marks.settles(&text)).then(|| Self { answer: paste::settle([&text]), ..Self::new(text) })
    }

    /// Lists the students of some rows with this question.
    pub(crate) fn about_rows(mut self, rows: &BTreeSet<usize>, students: &mut [Student]) -> Self {
        for (at, student) in students.iter_mut().enumerate() {
            if student.row.is_some_and(|row| rows.contains(&row)) {
                student.doubts.push(self.text.clone());
                self.students.push(at);
            }
        }
        self
    }

    pub(crate) fn line(&self) -> String {
        self.subject.as_ref().map_or(self.text.clone(), |subject| format!("{subject}: {}", self.text))
    }
}

/// Returns whether a doubt asks for another run of `grade`.
pub(crate) fn asks_to_resume(doubt: &str) -> bool {
    doubt.ends_with("with `--resume`")
}

/// Makes the questions about a class.
pub(crate) struct Questions<'a> {
    pub(crate) class: &'a [Graded],
    pub(crate) students: &'a [Student],
    pub(crate) names: &'a Names<'a>,
    pub(crate) marks: &'a Marks,
    /// The submission that counted for a row until a teammate left the roster.
    pub(crate) former: BTreeMap<usize, String>,
}

impl Questions<'_> {
    fn students(&self, fits: impl Fn(&Student) -> bool) -> Vec<usize> {
        (0..self.students.len()).filter(|at| fits(&self.students[*at])).collect()
    }

    pub(crate) fn of_submission(&self, at: usize, concerns: &[String]) -> Question {
        let name = &self.class[at].name;
        let mut answer = paste::review([name]);
        if concerns.iter().any(|concern| asks_to_resume(concern)) {
            answer = paste::alternative("To keep the points without grading again:", &answer);
        }
        if concerns.iter().any(|concern| concern == LACKING) {
            answer += &paste::alternative("Or, if it was withdrawn:", &paste::team(name, &[]));
        }
        if concerns.iter().any(|concern| concern.contains("add `[[submitted]]`")) {
            answer += &paste::alternative("Or, to state the time:", &paste::submitted(name));
        }
        let students = self.students(|student| student.submission.as_ref() == Some(name));
        Question { subject: Some(name.clone()), text: concerns.join("; "), students, answer }
    }

    /// Returns a question that some rows share. Only `reasons` answers it unless it `takes_names`.
    pub(crate) fn of_rows(
        &self,
        roster: &Roster,
        doubt: &str,
        rows: &[usize],
        takes_names: bool,
    ) -> Question {
        let students = self.students(|student| student.row.is_some_and(|row| rows.contains(&row)));
        let name = |at: &usize| {
            let Student { submission, row, .. } = &self.students[*at];
            let row = (*row)?;
            let is_exact = |name: &String| self.names.candidates(name).0 == [Target::Absent(row)].into();
            submission.clone().or_else(|| roster.identifiers(row).find(is_exact))
        };
        let names: Option<BTreeSet<String>> = students.iter().map(name).collect();
        let mut answer = names.filter(|_| takes_names).map_or_else(|| paste::settle([doubt]), paste::review);
        // A review by name would answer that request too.
        if students.iter().flat_map(|at| &self.students[*at].doubts).any(|doubt| asks_to_resume(doubt)) {
            answer = paste::alternative("After grading again:", &answer);
        }
        let subject = Some(listed(rows.iter().map(|row| roster.student(*row))));
        Question { subject, text: doubt.to_owned(), students, answer }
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
                "# The table `[[team]]` above is for this submission too.\n".to_owned()
            } else {
                proposed.extend(submissions);
                self.team(roster, matches, problem)
            };
            let mut students = self.students(|student| student.doubts.contains(text));
            if students.is_empty() {
                let names = Vec::from_iter(submissions.iter().map(|at| &self.class[*at].name));
                students = self.students(|student| student.row.is_none() && names.contains(&&student.name));
            }
            Question { students, answer, ..Question::new(text.clone()) }
        };
        let mut questions = Vec::from_iter(matches.problems.iter().map(question));
        let mut explained = BTreeSet::from_iter(teams.keys());
        explained.extend(matches.problems.iter().flat_map(|problem| &problem.submissions));
        explained.extend(matches.entries.values().flat_map(|entry| &entry.candidates));
        for name in (0..self.class.len()).filter(|at| !explained.contains(at)).map(|at| &self.class[at].name)
        {
            questions.push(Question {
                subject: Some(name.clone()),
                text: "it counts for no student, since `[[team]]` gives its students another submission"
                    .to_owned(),
                students: self.students(|student| student.submission.as_ref() == Some(name)),
                answer: paste::team(name, &[]),
            });
        }
        questions
    }

    fn team(&self, roster: &Roster, matches: &Matches, problem: &Problem) -> String {
        // A file without a time was added by hand, probably to replace an upload.
        let mut submissions = problem.submissions.clone();
        submissions.sort_by_key(|at| self.class[*at].origin.order() == (None, None));
        let Some((at, others)) = submissions.split_last() else { return String::new() };
        let name = |row: &usize| roster.identifiers(*row).next().unwrap_or_else(|| roster.student(*row));
        let rows_of = |at: &usize| -> BTreeSet<usize> {
            matches
                .entries
                .iter()
                .filter(|(_, entry)| entry.candidates.contains(at))
                .map(|(row, _)| *row)
                .collect()
        };
        let mut rows = rows_of(at);
        if problem.rows.len() == 1 {
            rows.extend(roster.with_teams(&problem.rows));
        }
        let is_former = |(_, name): &(&usize, &String)| others.is_empty() && **name == self.class[*at].name;
        let teammates = Vec::from_iter(self.former.iter().filter(is_former).map(|(row, _)| *row));
        rows.extend(&teammates);
        let mut members = Vec::from_iter(rows.iter().map(name));
        let stranded =
            matches.entries.iter().filter(|(_, entry)| entry.candidates.is_empty() && !entry.team.is_empty());
        let stranded = Vec::from_iter(stranded.map(|(row, _)| name(row)));
        let advice = match problem.rows.len() {
            _ if !others.is_empty() => "Give the members to the submission that counts.".to_owned(),
            0 if !teammates.is_empty() => {
                "It counted for these students until a teammate left the roster.".to_owned()
            }
            0 if members.is_empty() && !stranded.is_empty() => format!(
                "If its uploader has dropped the course, add the teammates. These have a team but no submission: {}.",
                paste::list(stranded)
            ),
            0 => "Add its students, unless they have dropped the course.".to_owned(),
            1 => {
                "Check this guess. If its students have dropped the course, write `members = []`.".to_owned()
            }
            _ => {
                members.push("?".to_owned());
                format!(
                    "Replace the question mark with its students among {}.",
                    paste::list(problem.rows.iter().map(name))
                )
            }
        };
        let unused = others.iter().filter(|other| rows_of(other).is_subset(&rows));
        let unused: String = unused.map(|other| paste::team(&self.class[*other].name, &[])).collect();
        format!("# {advice}\n{}{unused}", paste::team(&self.class[*at].name, &members))
    }

    /// Returns the question about a mark that could not be applied.
    pub(crate) fn of_mark(&self, problem: &str, rulings: &[Ruling], matches: Option<&Matches>) -> Question {
        let is_meant = |doubt: &String| problem.ends_with(doubt);
        let stated = self.marks.with_stated_time(self.names);
        // A time is of no use until the submission has students.
        let is_matched = |at: &usize| {
            matches.is_none_or(|matches| matches.entries.values().any(|entry| entry.candidates.contains(at)))
        };
        let needs_time = |at: &usize| {
            rulings[*at].error.as_ref().is_some_and(is_meant)
                && is_matched(at)
                && !stated.contains(&Target::Submission(*at))
                && (self.marks.has_due() || problem.contains("add `[[submitted]]`"))
        };
        let answer =
            (0..rulings.len()).filter(needs_time).map(|at| paste::submitted(&self.class[at].name)).collect();
        let students = self.students(|student| student.doubts.iter().any(is_meant));
        Question { students, answer, ..Question::new(format!("{}: {problem}", marks::FILE)) }
    }
}
