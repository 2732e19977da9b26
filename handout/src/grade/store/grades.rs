//! The grades of a class: the tests, the conditions, and the result of each submission.

use std::collections::BTreeMap;

use clap::ValueEnum;
use format::Judgement;
use serde::{Deserialize, Serialize};

use crate::grade::intake::origin::{Origin, is_default};
use crate::results::Record;

/// The version of `results.jsonl`.
pub(crate) const SCHEMA: u32 = 1;

/// The tests of each suite, with their points.
pub(crate) type Tests = BTreeMap<String, Vec<Worth>>;

/// The handout, the tests and the conditions that a class is graded with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Grading {
    pub(crate) record: String,
    pub(crate) schema: u32,
    pub(crate) version: String,
    pub(crate) hash: String,
    pub(crate) grading_hash: String,
    /// A hash of the hidden tests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hidden: Option<String>,
    /// The limits and the seed. The oldest folders lack them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) conditions: Option<Conditions>,
    pub(crate) suites: Tests,
    /// For each suite, a hash of the files that decide its results.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) suite_hashes: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) shown: Shown,
}

/// The times at which Gradescope shows tests to students.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::Args)]
pub(crate) struct Shown {
    /// When Gradescope shows the results of the tests that students have [default: visible]
    #[arg(long, value_name = "WHEN")]
    pub(crate) visibility: Option<Visibility>,
    /// When Gradescope shows the results of hidden tests [default: hidden]
    #[arg(long, value_name = "WHEN")]
    pub(crate) hidden_visibility: Option<Visibility>,
}

/// Gradescope's values of `visibility`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(crate) enum Visibility {
    Visible,
    #[value(alias = "after-due-date")]
    AfterDueDate,
    #[value(alias = "after-published")]
    AfterPublished,
    Hidden,
}

impl Shown {
    pub(crate) fn of(self, is_hidden: bool) -> Visibility {
        if is_hidden {
            self.hidden_visibility.unwrap_or(Visibility::Hidden)
        } else {
            self.visibility.unwrap_or(Visibility::Visible)
        }
    }

    /// Returns the options that were given.
    pub(crate) fn options(self) -> Vec<String> {
        let given = [("visibility", self.visibility), ("hidden-visibility", self.hidden_visibility)];
        given
            .into_iter()
            .filter_map(|(option, when)| {
                Some(format!("--{option} {}", when?.to_possible_value()?.get_name()))
            })
            .collect()
    }
}

/// Adds points, without the error of binary fractions: 1.1 + 2.2 is 3.3.
pub(crate) fn total(points: impl IntoIterator<Item = f64>) -> f64 {
    (points.into_iter().sum::<f64>() * 1e6).round() / 1e6 + 0.0
}

/// Rounds points to two decimals, as gradebooks show them.
pub(crate) fn cents(points: f64) -> f64 {
    total([points * 100.0]).round() / 100.0
}

/// The conditions that decide on points, besides the handout. A submission that needs more is stopped.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Conditions {
    /// The kind of sandbox.
    pub(crate) isolation: String,
    pub(crate) memory_mib: u64,
    /// The time of a suite.
    pub(crate) suite_seconds: u64,
    /// The time for compiling all suites of a submission.
    pub(crate) compile_seconds: u64,
    /// The memory of a compilation. Older logs lack this and the following fields.
    #[serde(default)]
    pub(crate) compile_memory_mib: Option<u64>,
    /// The time of a submission, compiling included, if it is limited.
    #[serde(default)]
    pub(crate) budget_seconds: Option<u64>,
    /// The seed of all tests, unless each has its own.
    #[serde(default)]
    pub(crate) seed: Option<u64>,
}

/// A test with its points.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Worth {
    pub(crate) test: String,
    pub(crate) points: f64,
    /// Whether students do not have it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) hidden: bool,
}

/// The causes in records that the grader makes, in place of those that the harness did not send.
pub(crate) mod cause {
    /// The suite has no program.
    pub(crate) const NO_PROGRAM: &str = "does-not-compile";
    /// The time of the submission was over.
    pub(crate) const NOT_RUN: &str = "not-run";
    /// The suite has yet to run on this work.
    pub(crate) const UNTESTED: &str = "untested";
    /// The submission cannot be read.
    pub(crate) const REFUSED: &str = "refused";
    /// The results contradict each other.
    pub(crate) const TAMPERED: &str = "tampered";
}

/// The upload that counts for some students, with its results and their marks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Graded {
    pub(crate) record: String,
    pub(crate) name: String,
    /// The ID of the upload.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) upload: String,
    /// A hash of the files that were graded; empty if it was refused.
    pub(crate) hash: String,
    /// The reason why nothing of it was graded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) refused: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) origin: Origin,
    /// The notes that a person has to check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) doubts: Vec<String>,
    /// Points that instructors took off the sum of the tests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) deductions: Vec<Adjustment>,
    /// Points that instructors added to it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) awards: Vec<Adjustment>,
    /// Remarks for its author and for teaching assistants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) notes: Vec<String>,
    /// Comments of instructors for its author.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) comments: Vec<String>,
    pub(crate) suites: Vec<SuiteGrade>,
}

/// Points besides those of the tests, such as a late penalty or a bonus. They are on the scale of the tests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Adjustment {
    pub(crate) points: f64,
    pub(crate) why: String,
}

/// The beginning of a suite's hash in a converted folder. The rest is a hash of the whole handout.
pub(crate) const CONVERTED: &str = "converted-";

/// The beginning of the problem of a converted result that may be outdated.
pub(crate) const CARRIED: &str = "an earlier release carried these results over from other tests";

/// The result of one suite.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SuiteGrade {
    pub(crate) suite: String,
    /// The reason why it did not run, or did not end well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) problem: Option<String>,
    pub(crate) tests: Vec<Record>,
}

impl Worth {
    /// Makes the record of a test that the harness sent no record for.
    pub(crate) fn record(&self, verdict: Judgement, cause: &str, message: &str) -> Record {
        Record {
            test: self.test.clone(),
            verdict,
            cause: Some(cause.to_owned()),
            message: Some(message.to_owned()),
            points: self.points,
            ..Record::default()
        }
    }
}

impl Grading {
    /// Returns the points of all tests.
    pub(crate) fn points(&self) -> f64 {
        total(self.suites.values().flatten().map(|worth| worth.points))
    }

    /// Returns whether students do not have a test.
    pub(crate) fn is_hidden(&self, suite: &str, test: &str) -> bool {
        let tests = self.suites.get(suite).into_iter().flatten();
        tests.filter(|worth| worth.hidden).any(|worth| worth.test == test)
    }

    /// Returns the points of the tests that students have, or of the hidden ones.
    pub(crate) fn points_in(&self, hidden: bool) -> f64 {
        let tests = self.suites.values().flatten().filter(|worth| worth.hidden == hidden);
        total(tests.map(|worth| worth.points))
    }

    /// Returns each suite with its share of the grade, in words.
    pub(crate) fn shares(&self) -> String {
        let all = self.points().max(f64::MIN_POSITIVE);
        let each = self.suites.iter().map(|(suite, tests)| {
            let points = total(tests.iter().map(|worth| worth.points));
            format!("{suite} {:.0}% ({points} points)", points / all * 100.0)
        });
        Vec::from_iter(each).join(", ")
    }

    /// Returns the names of all tests, with their suites.
    pub(crate) fn tests(&self) -> impl Iterator<Item = (&str, &str)> {
        self.suites.iter().flat_map(|(suite, tests)| tests.iter().map(|worth| (&**suite, &*worth.test)))
    }

    /// Returns whether the compiler may quote a hidden file, about any suite: those of a lab can share a library.
    pub(crate) fn has_hidden_files(&self) -> bool {
        self.hidden.is_some() || self.hides()
    }

    /// Returns whether some tests are hidden.
    pub(crate) fn hides(&self) -> bool {
        self.suites.values().flatten().any(|worth| worth.hidden)
    }
}

impl SuiteGrade {
    /// The grade of a suite that did not run: all its tests have the same record.
    pub(crate) fn without_run(
        suite: &str,
        tests: &[Worth],
        verdict: Judgement,
        cause: &str,
        message: &str,
    ) -> Self {
        let tests = tests.iter().map(|worth| worth.record(verdict, cause, message));
        Self { suite: suite.to_owned(), problem: None, tests: tests.collect() }
    }
}

impl Graded {
    /// A submission of which nothing is graded yet. The hash is that of its files.
    pub(crate) fn new(name: &str, hash: String) -> Self {
        Self { record: "submission".to_owned(), name: name.to_owned(), hash, ..Self::default() }
    }

    /// Adds a note that needs a review.
    pub(crate) fn flag(&mut self, note: &str) {
        self.notes.push(note.to_owned());
        self.doubts.push(note.to_owned());
    }

    /// Returns the points earned in the tests that students have, or in the hidden ones.
    pub(crate) fn earned_in(&self, grading: &Grading, hidden: bool) -> f64 {
        let of_these =
            self.tests().filter(|(suite, record)| grading.is_hidden(suite, &record.test) == hidden);
        total(of_these.map(|(_, record)| record.earned))
    }

    pub(crate) fn earned(&self) -> f64 {
        let awards = self.awards.iter().map(|one| one.points);
        let deductions = self.deductions.iter().map(|one| -one.points);
        total([self.tested()].into_iter().chain(awards).chain(deductions))
    }

    /// Adds points or takes them off, down to 0.
    pub(crate) fn adjust(&mut self, points: f64, why: String) {
        let points = total([points.max(-self.earned())]);
        let adjustments = if points < 0.0 { &mut self.deductions } else { &mut self.awards };
        adjustments.extend((points != 0.0).then(|| Adjustment { points: points.abs(), why }));
    }

    /// Returns the points of the tests.
    pub(crate) fn tested(&self) -> f64 {
        total(self.tests().map(|(_, record)| record.earned))
    }

    /// Returns all that reports say about it as a whole. `scale` is the gradebook's points for one point of the tests.
    pub(crate) fn remarks(&self, scale: f64) -> Vec<String> {
        let late = (self.origin.late && self.deductions.is_empty()).then(|| "late".to_owned());
        let commit = self.origin.commit.as_ref().map(|commit| format!("graded at commit {:.12}", commit.id));
        let deductions = self
            .deductions
            .iter()
            .map(|one| format!("{} points off: {}", cents(one.points * scale), one.why));
        let awards =
            self.awards.iter().map(|one| format!("{} points added: {}", cents(one.points * scale), one.why));

        let notes = self.refused.iter().chain(&self.notes).cloned();
        notes.chain(commit).chain(late).chain(deductions).chain(awards).collect()
    }

    pub(crate) fn has_cause(&self, cause: &str) -> bool {
        self.tests().any(|(_, record)| record.cause.as_deref() == Some(cause))
    }

    /// Returns all tests with their suites.
    pub(crate) fn tests(&self) -> impl Iterator<Item = (&str, &Record)> {
        self.suites.iter().flat_map(|suite| suite.tests.iter().map(|record| (suite.suite.as_str(), record)))
    }

    /// Describes the result in one or two words.
    pub(crate) fn status(&self) -> &'static str {
        if self.refused.is_some() {
            "refused"
        } else if self.tests().all(|(_, record)| record.cause.as_deref() == Some(cause::NO_PROGRAM)) {
            "does not compile"
        } else if self.has_cause(cause::TAMPERED) {
            "look at it"
        } else if self.has_cause(cause::UNTESTED) {
            "not tested"
        } else {
            "graded"
        }
    }
}

/// Examples to begin a test with.
#[cfg(test)]
impl Grading {
    pub(crate) fn example(suites: impl Into<BTreeMap<String, Vec<Worth>>>) -> Self {
        Self {
            record: "grading".to_owned(),
            schema: SCHEMA,
            version: "1".to_owned(),
            hash: "a".to_owned(),
            grading_hash: "b".to_owned(),
            suites: suites.into(),
            ..Self::default()
        }
    }
}

#[cfg(test)]
impl Graded {
    pub(crate) fn example(name: &str, suites: Vec<SuiteGrade>) -> Self {
        Self { suites, ..Self::new(name, name.to_owned()) }
    }
}
