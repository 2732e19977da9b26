//! Makes the record of a test from the answer of its process.

use std::collections::BTreeMap;

use format::{Judgement, StageRecord, TestRecord};
use trace::file::VerdictKind;
use trace::numbers::counted;
use trace::text;

use crate::diagnosis::{Diagnoser, Diagnosis};
use crate::failed::{Failure, WIDTH};
use crate::part::{Part, Test};
use crate::places::Places;
use crate::request::Answer;
use crate::supervise::ProcessResult;

/// A test that has ended.
pub(crate) struct Finished {
    pub(crate) record: TestRecord,
    /// `None` if it has passed.
    pub(crate) diagnosis: Option<Diagnosis>,
    /// The lines of a pass that even a quiet run prints.
    pub(crate) warnings: Vec<String>,
    /// See [`Failure::is_postponed`].
    pub(crate) is_postponed: bool,
    /// The last lines that it printed.
    pub(crate) output: Vec<String>,
}

/// The surroundings of the tests of one run of a suite.
pub(crate) struct Recorder<'a> {
    pub(crate) part: &'a Part,
    pub(crate) places: &'a Places,
    /// The seed of all tests, if one was given.
    pub(crate) given_seed: Option<u64>,
    /// The columns of a line within a block.
    pub(crate) width: usize,
}

impl Recorder<'_> {
    /// Makes the record of a test, and explains its failure.
    pub(crate) fn finish(&self, test: &Test, seed: u64, outcome: ProcessResult) -> Finished {
        let ProcessResult { answer, output, elapsed } = outcome;
        let Answer { failure, stages, stage, left_out, warnings, situations } = answer;
        let failure = failure.or_else(|| never_ran(test, &stages));
        let mut record = TestRecord {
            test: test.name.clone(),
            number: Some(test.number),
            kind: Some(test.kind),
            claim: test.claim.to_owned(),
            section: section(self.part, test),
            points: test.points,
            earned: earned(test, &stages, failure.is_none()),
            verdict: Judgement::Pass,
            seed: Some(seed),
            states: Some(stages.iter().map(|stage| stage.states).sum()),
            stages,
            seconds: Some(elapsed.as_secs_f64()),
            ..TestRecord::default()
        };

        let Some(mut failure) = failure else {
            let warnings = self.indented(warnings.iter().map(|warning| format!("warning: {warning}")));
            let covered = self.indented(searched(&record).into_iter().chain(left_out));
            let notes = self.note_situations(test, &situations);
            record.block = [warnings.clone(), covered].concat();
            record.block.extend(notes.iter().map(|note| format!("  {note}")));
            return Finished { record, diagnosis: None, warnings, is_postponed: false, output };
        };

        record.verdict = failure.judgement;
        record.stage = stage;
        record.message = Some(text::fit(&text::one_line(&failure.message), 1000));
        record.detector = failure.detector.clone();
        record.trace = failure.trace.clone();
        record.steps = failure.steps;
        record.cluster = Some(match &failure.cluster {
            Some(cluster) => format!("{}/{cluster}", test.name),
            None => format!("{}/{}", test.name, failure.cause),
        });
        record.replayed = failure.replayed;
        record.cause = Some(failure.cause.to_string());

        if failure.cause == VerdictKind::Nondeterministic {
            trace::code::hazards(&self.places.root, self.part.lab).iter().for_each(|hint| failure.say(hint));
        }
        let is_postponed = failure.is_postponed;
        let diagnoser = Diagnoser {
            places: self.places,
            target: self.part.target,
            seed: self.given_seed,
            width: self.width,
        };
        let diagnosis = diagnoser.diagnose(test, &record, failure, &output);
        record.block = diagnosis.block(record.trace.is_some());
        Finished { record, diagnosis: Some(diagnosis), warnings: Vec::new(), is_postponed, output }
    }

    /// Returns sentences as the lines of a block.
    fn indented(&self, sentences: impl Iterator<Item = String>) -> Vec<String> {
        let wrap = |sentence: String| {
            text::wrapped(&text::one_line(&text::in_words(&sentence)), WIDTH.min(self.width))
        };
        sentences.flat_map(wrap).map(|line| format!("  {line}")).collect()
    }

    /// Saves the situations that a test has met beside the results, and returns them as lines.
    fn note_situations(
        &self,
        test: &Test,
        situations: &BTreeMap<String, BTreeMap<String, u64>>,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        if situations.is_empty() {
            return lines;
        }

        for (circumstance, occurrences) in situations {
            let counts = occurrences.iter().map(|(occurrence, count)| format!("{occurrence} ({count})"));
            lines.push(format!("{circumstance}: {}", Vec::from_iter(counts).join(", ")));
        }

        let file = self.places.grades.join(format!("{}.situations.json", test.name));
        if let Err(error) = std::fs::write(&file, serde_json::json!(situations).to_string()) {
            lines.push(format!("cannot write `{}`: {error}", self.places.shown(&file)));
        }
        lines
    }
}

/// `searched 1,200 states in 3 stages`, if the test searches.
fn searched(record: &TestRecord) -> Option<String> {
    let states = counted(record.states.unwrap_or_default(), "state");
    let stages = counted(record.stages.len() as u64, "stage");
    (!record.stages.is_empty()).then(|| format!("searched {states} in {stages}"))
}

/// The heading above a test.
fn section(part: &Part, test: &Test) -> Option<String> {
    let at = part.tests.iter().position(|other| other.number == test.number)?;
    part.sections.iter().rev().find(|(first, _)| *first <= at).map(|(_, title)| (*title).to_owned())
}

/// The points of a passed test, or those of the stages that passed, once one of them reached a goal.
fn earned(test: &Test, stages: &[StageRecord], passed: bool) -> u32 {
    if passed {
        return test.points;
    }
    let goal = stages.iter().position(|stage| stage.goal && stage.verdict == Judgement::Pass);
    let Some(goal) = goal else { return 0 };
    let mut by_name: BTreeMap<&str, u32> = test.credits.iter().copied().collect();
    let passed =
        stages.iter().enumerate().filter(|(i, stage)| *i >= goal && stage.verdict == Judgement::Pass);
    passed.filter_map(|(_, stage)| by_name.remove(stage.name.as_str())).sum()
}

/// The failure of a suite that gives points for a stage which a passing test never ran.
fn never_ran(test: &Test, stages: &[StageRecord]) -> Option<Failure> {
    let (stage, _) = test.credits.iter().find(|(name, _)| !stages.iter().any(|stage| stage.name == *name))?;
    let message = format!("the test has points for a stage `{stage}`, which it does not have");
    Some(Failure::fail(VerdictKind::SuiteError, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stage(name: &str, verdict: Judgement, goal: bool) -> StageRecord {
        let (name, ended) = (name.to_owned(), String::new());
        StageRecord { name, verdict, ended, goal, states: 1, depth: 0, seconds: 0.0 }
    }

    #[test]
    fn stages_give_points_from_the_first_goal_on() {
        let test = Test::unit(1, "a", "It holds", |_| Ok(()))
            .points(10)
            .credit("safe", 2)
            .credit("leader", 3)
            .credit("commit", 4);
        use Judgement::{Fail, Pass};
        let earned = |stages: &[StageRecord]| earned(&test, stages, false);
        assert_eq!(super::earned(&test, &[], true), 10);
        // A system that does nothing is safe.
        assert_eq!(earned(&[stage("safe", Pass, false), stage("leader", Fail, false)]), 0);
        assert_eq!(earned(&[stage("leader", Pass, true), stage("safe", Pass, false)]), 5);
        assert_eq!(earned(&[stage("leader", Pass, true), stage("commit", Fail, false)]), 3);
        // A stage counts only once.
        assert_eq!(earned(&[stage("leader", Pass, true), stage("leader", Pass, true)]), 3);
        assert_eq!(earned(&[stage("other", Pass, true), stage("commit", Pass, false)]), 4);
    }
}
