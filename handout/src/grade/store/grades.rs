//! The grades of a class: the tests, the conditions, and the result of each submission.

use std::collections::BTreeMap;

use clap::ValueEnum;
use format::Judgement;
use serde::{Deserialize, Serialize};

use crate::grade::intake::origin::{Origin, is_default};
use crate::grade::marks::late::Time;
use crate::grade::review::machine;
use crate::grade::review::reason::Reason;
use crate::grade::store::shard::Shard;
use crate::results::Record;

/// The version of the log and of `results.jsonl`.
pub(crate) const SCHEMA: u32 = 1;

/// The handout, the tests and the conditions of a grading: the same for all submissions of a log.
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
    /// Words of which the name of a test must contain one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) only: Vec<String>,
    /// Isolation and limits. Older logs lack them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) conditions: Option<Conditions>,
    /// The part of the class that was graded, unless it is all of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) shard: Option<Shard>,
    /// The tests of each suite, with their points.
    pub(crate) suites: BTreeMap<String, Vec<Worth>>,
    /// The tests that were graded again, and the origin of all other results.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) regraded: Option<Regraded>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) shown: Shown,
    /// The time at which git repositories are graded, with its zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) deadline: Option<String>,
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
    /// The kind of sandbox: its name in the options, and its description in a log.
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

/// The origin of results in which only some tests were graded again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Regraded {
    /// The tests that were graded again, with their suites.
    pub(crate) tests: Vec<String>,
    /// The handout of the other results.
    pub(crate) version: String,
    pub(crate) hash: String,
    pub(crate) grading_hash: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hidden: Option<String>,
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
    /// The submission cannot be read.
    pub(crate) const REFUSED: &str = "refused";
    /// The results contradict each other.
    pub(crate) const TAMPERED: &str = "tampered";
}

/// The beginning of the folders of earlier work, within that of their submission.
pub(crate) const EARLIER: &str = "earlier-";

/// Returns the folder of some earlier work, within `submissions/`.
pub(crate) fn earlier_folder(name: &str, version: &str) -> String {
    format!("{name}/{EARLIER}{version:.12}")
}

/// The work of a submission at an earlier time: a commit or an upload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Version {
    /// The commit, or the hash of the files.
    pub(crate) id: String,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) at: Option<String>,
    /// Whether the platform calls it late.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) late: bool,
    /// Canvas's number of the file.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) attachment: Option<u64>,
    /// The times that the download, the roster and the marks gave it while it was the latest.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) times: Vec<Time>,
    /// The time of the latest commit that builds directly on it, on any branch, or that at which it was rewritten.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) until: Option<String>,
    /// Whether its time is that at which it was authored, before it was amended or rebased, or it is on another branch.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) is_rewritten: bool,
    /// Whether its files are gone. Releases before 2026.8 kept those of no replaced upload, hence the stored name.
    #[serde(rename = "is_replaced", skip_serializing_if = "is_default")]
    pub(crate) is_lost: bool,
    /// Whether the submission has the points of this version.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) counts: bool,
    /// Its results, once it is graded.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) suites: Option<Vec<SuiteGrade>>,
    /// Its folder within `submissions/`, if `[[replace]]` has made it a version.
    #[serde(skip)]
    pub(crate) folder: Option<String>,
    /// Whether `[[replace]]` keeps it from counting.
    #[serde(skip)]
    pub(crate) is_set_aside: bool,
}

impl Version {
    pub(crate) fn of(id: String, origin: &Origin) -> Self {
        Self {
            id,
            at: origin.at.clone(),
            late: origin.late,
            attachment: origin.attachment,
            ..Self::default()
        }
    }

    /// Returns a key that is larger for a later upload, if the platform tells.
    pub(crate) fn order(&self) -> (Option<i64>, Option<u64>) {
        Origin { at: self.at.clone(), attachment: self.attachment, ..Origin::default() }.order()
    }

    /// Returns whether both have the same files and the same time in their downloads.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.id == other.id && self.at == other.at && self.late == other.late
    }

    /// Takes the results and the times that it lacks from another record of the same work.
    pub(crate) fn complete_from(&mut self, other: Self) {
        if self.suites.is_none() || self.is_lost {
            self.suites = other.suites;
        }
        if self.times.is_empty() {
            self.times = other.times;
        }
        self.is_lost &= other.is_lost;
    }

    pub(crate) fn earned(&self) -> f64 {
        total(self.suites.iter().flatten().flat_map(|suite| &suite.tests).map(|record| record.earned))
    }
}

/// The result of a submission.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Graded {
    pub(crate) record: String,
    pub(crate) name: String,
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
    /// Its earlier work, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) versions: Vec<Version>,
    /// Whether its commits or attempts were searched for these. Older logs have no versions.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) knows_versions: bool,
    /// The [tests](Grading::fingerprint) that it ran on, if `--since` carried it over from an earlier grading.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) carried: Option<String>,
    /// The folder of the work that `suites` are about, if that is a replacement or earlier work.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) counted: Option<String>,
    /// The hash of the upload that `[[replace]]` has set aside.
    #[serde(skip)]
    pub(crate) replaced_hash: Option<String>,
    /// That upload, and all replacements but the last.
    #[serde(skip)]
    pub(crate) set_aside: Vec<Version>,
}

/// Points besides those of the tests, such as a late penalty or a bonus.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Adjustment {
    pub(crate) points: f64,
    pub(crate) why: String,
}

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
    /// The version of this type. A new one makes the grader prepare again.
    pub(crate) const VERSION: u32 = 2;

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
    /// Returns a hash of the tests and their seed.
    pub(crate) fn fingerprint(&self) -> String {
        let seed = self.conditions.as_ref().and_then(|conditions| conditions.seed);
        let tests = serde_json::json!([self.grading_hash, self.hidden, self.suites, seed]);
        format::hash(tests.to_string().as_bytes())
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
        let all = (self.points_in(false) + self.points_in(true)).max(f64::MIN_POSITIVE);
        let each = self.suites.iter().map(|(suite, tests)| {
            let points = total(tests.iter().map(|worth| worth.points));
            format!("{suite} {:.0}% ({points} points)", points / all * 100.0)
        });
        Vec::from_iter(each).join(", ")
    }

    pub(crate) fn points_of(&self, suite: &str, test: &str) -> Option<f64> {
        self.suites.get(suite)?.iter().find(|worth| worth.test == test).map(|worth| worth.points)
    }

    /// Fits the results of another grading to the points of this one, and drops those of tests that it lacks.
    pub(crate) fn reweigh(&self, grade: &mut SuiteGrade) {
        grade.tests.retain_mut(|record| {
            let Some(points) = self.points_of(&grade.suite, &record.test) else { return false };
            record.earned = if record.passes() && record.earned == record.points {
                points
            } else {
                record.earned.min(points)
            };
            record.points = points;
            true
        });
    }

    /// Returns the names of all tests, with their suites.
    pub(crate) fn tests(&self) -> impl Iterator<Item = (&str, &str)> {
        self.suites.iter().flat_map(|(suite, tests)| tests.iter().map(|worth| (&**suite, &*worth.test)))
    }

    /// Returns the tests that some results lack, with their suites.
    pub(crate) fn missing_in(&self, results: &[SuiteGrade]) -> impl Iterator<Item = (&str, &str)> {
        self.tests().filter(|(suite, test)| {
            let grades = results.iter().filter(|grade| grade.suite == *suite);
            grades.flat_map(|grade| &grade.tests).all(|record| record.test != *test)
        })
    }

    /// Returns whether some tests are hidden.
    pub(crate) fn hides(&self) -> bool {
        self.suites.values().flatten().any(|worth| worth.hidden)
    }

    /// Returns the differences from another grading that may change results, in words.
    pub(crate) fn differences(&self, old: &Self) -> impl Iterator<Item = String> {
        let changed = old.settings().into_iter().zip(self.settings()).filter(|(old, new)| old != new);
        changed.map(|((what, old), (_, new))| format!("{what} was `{old}` and is `{new}`"))
    }

    /// Returns what all runs on one log must share, each with its name.
    fn settings(&self) -> [(&'static str, String); 14] {
        let conditions = self.conditions.clone().unwrap_or_default();
        let optional = |number: Option<u64>| number.map_or("none".to_owned(), |number| number.to_string());
        // The name of its zone may have been corrected.
        let deadline = self.deadline.as_deref().and_then(|deadline| deadline.split('[').next());
        [
            ("the handout's grading hash", self.grading_hash.clone()),
            ("the hidden tests' hash", self.hidden.as_deref().unwrap_or("none").to_owned()),
            ("`--tests`", self.only.join(",")),
            ("the suites", Vec::from_iter(self.suites.keys().cloned()).join(",")),
            ("`--shard`", self.shard.map_or("none".to_owned(), |shard| shard.to_string())),
            ("the visibility", self.shown.options().join(" ")),
            ("`--deadline`", deadline.unwrap_or("none").to_owned()),
            ("the isolation", conditions.isolation),
            ("`--memory`", conditions.memory_mib.to_string()),
            ("`--seconds`", conditions.suite_seconds.to_string()),
            ("`--compile-seconds`", conditions.compile_seconds.to_string()),
            ("`--compile-memory`", optional(conditions.compile_memory_mib)),
            ("`--budget`", optional(conditions.budget_seconds)),
            ("`--seed`", optional(conditions.seed)),
        ]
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

    /// Returns the folder with its traces and sources, within `submissions/`.
    pub(crate) fn folder(&self) -> &str {
        self.counted.as_ref().unwrap_or(&self.name)
    }

    /// Returns the hash of what the student uploaded, even if that is replaced.
    pub(crate) fn uploaded(&self) -> &String {
        self.replaced_hash.as_ref().unwrap_or(&self.hash)
    }

    /// Returns the results of its latest work, and then those of its earlier work.
    pub(crate) fn all_suites(&mut self) -> impl Iterator<Item = &mut SuiteGrade> {
        let versions = self.versions.iter_mut().chain(&mut self.set_aside);
        self.suites.iter_mut().chain(versions.flat_map(|version| version.suites.iter_mut().flatten()))
    }

    /// Returns its points if the tests gave these instead.
    pub(crate) fn earned_with(&self, tested: f64) -> f64 {
        total([self.earned(), tested, -self.tested()])
    }

    /// Adds a note that needs a review.
    pub(crate) fn flag(&mut self, note: &str) {
        self.notes.push(note.to_owned());
        self.doubts.push(note.to_owned());
    }

    /// The grade of a submission that cannot be read.
    pub(crate) fn refused(name: &str, why: &str, grading: &Grading) -> Self {
        let suites = grading.suites.iter().map(|(suite, tests)| {
            SuiteGrade::without_run(suite, tests, Judgement::Fail, cause::REFUSED, why)
        });
        Self { refused: Some(why.to_owned()), suites: suites.collect(), ..Self::new(name, String::new()) }
    }

    /// Adds records for all suites that the submission had no time for.
    pub(crate) fn complete(mut self, grading: &Grading) -> Self {
        for (suite, tests) in &grading.suites {
            if self.suites.iter().any(|done| done.suite == *suite) {
                continue;
            }
            let why =
                format!("there was no time left to compile and run `{suite}`, so its tests are not decided");
            let verdict = Judgement::Inconclusive;
            let grade = SuiteGrade::without_run(suite, tests, verdict, cause::NOT_RUN, &why);
            self.suites.push(SuiteGrade { problem: Some(why), ..grade });
        }
        self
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

    /// Takes points off, down to 0.
    pub(crate) fn deduct(&mut self, points: f64, why: &str) {
        let points = points.min(self.earned());
        self.deductions.extend((points > 0.0).then(|| Adjustment { points, why: why.to_owned() }));
    }

    /// Returns the points of the tests.
    pub(crate) fn tested(&self) -> f64 {
        total(self.tests().map(|(_, record)| record.earned))
    }

    /// Takes off a share of those points.
    pub(crate) fn deduct_percent(&mut self, percent: f64, why: &str) {
        self.deduct(cents(self.tested() * percent / 100.0), &format!("{why} ({} %)", cents(percent)));
    }

    pub(crate) fn set_total(&mut self, wanted: f64, why: &str) {
        let points = total([wanted, -self.earned()]);
        let adjustments = if points < 0.0 { &mut self.deductions } else { &mut self.awards };
        let why = format!("the total is set to {}: {why}", cents(wanted));
        adjustments.push(Adjustment { points: points.abs(), why });
    }

    /// Returns the deductions and the awards, in words.
    pub(crate) fn adjustments(&self) -> impl Iterator<Item = String> {
        let deductions = self.deductions.iter().map(|one| format!("{} points off: {}", one.points, one.why));
        deductions.chain(self.awards.iter().map(|one| format!("{} points added: {}", one.points, one.why)))
    }

    /// Returns all that reports say about it as a whole.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let late = (self.origin.late && self.deductions.is_empty()).then(|| "late".to_owned());
        let commit = self.origin.commit.as_ref().filter(|_| self.counted.is_none()).map(|commit| {
            let later = if commit.next.is_some() { "; later ones are past the deadline" } else { "" };
            format!("graded at commit {:.12}{later}", commit.id)
        });
        let notes = self.refused.iter().chain(&self.notes).cloned();
        notes.chain(commit).chain(late).chain(self.adjustments()).collect()
    }

    /// Returns the reasons for a person to look at it.
    pub(crate) fn concerns(&self) -> Vec<Reason> {
        let causes = [
            (cause::NO_PROGRAM, "does not compile"),
            (cause::TAMPERED, "its results contradict each other"),
            (cause::NOT_RUN, "ran out of time"),
        ];
        let found = causes.into_iter().filter(|(cause, _)| self.has_cause(cause)).map(|(_, words)| words);
        let stored = self.refused.iter().chain(&self.doubts).map(String::as_str);
        stored.chain(found).map(Reason::inspect).chain(machine::concern(self.tests())).collect()
    }

    fn has_cause(&self, cause: &str) -> bool {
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
            hidden: None,
            only: Vec::new(),
            conditions: None,
            shard: None,
            suites: suites.into(),
            shown: Shown::default(),
            regraded: None,
            deadline: None,
        }
    }
}

#[cfg(test)]
impl Graded {
    pub(crate) fn example(name: &str, suites: Vec<SuiteGrade>) -> Self {
        Self { suites, ..Self::new(name, name.to_owned()) }
    }
}
