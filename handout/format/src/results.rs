//! `results.jsonl`: the results of graded tests. Its first line describes the run, each further line a test.

use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The version of the records. It grows when the meaning of a field changes; new fields do not change it.
pub const VERSION: u32 = 1;

/// A line of the file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "record", rename_all = "kebab-case")]
pub enum Line<P = u32> {
    /// The first line.
    Run(Header),
    /// All other lines.
    Test(Box<TestRecord<P>>),
}

/// The description of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Header {
    /// The version of the records.
    pub schema: u32,
    /// The identity of the run.
    pub run: String,
    /// The suite, as `cargo test --test` names it.
    pub part: String,
    /// The lab.
    pub lab: String,
    /// The title of the part.
    pub title: String,
    /// The points of all tests of the part, whether they ran or not.
    pub points: u32,
    /// The number of all tests of the part.
    pub tests: usize,
    /// The place to begin, shown when nothing passes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// A hash of the test's executable: records of another one are about other code.
    pub executable: String,
    /// Version and hashes of the handout, if the tests ran in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub handout: Option<serde_json::Value>,
}

/// The activity that a test consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Calls functions.
    Unit,
    /// Runs a system on a reliable network.
    Run,
    /// Runs a system on a network that loses, repeats and reorders messages.
    Unreliable,
    /// Searches the states of a system.
    Search,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unit => "unit",
            Self::Run => "run",
            Self::Unreliable => "unreliable",
            Self::Search => "search",
        })
    }
}

/// Whether a test passed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Judgement {
    /// The test passed.
    Pass,
    /// Something is wrong.
    Fail,
    /// A budget was spent before the test could decide. Never a pass.
    #[default]
    Inconclusive,
}

impl Judgement {
    /// Returns `pass`, `fail` or `inconclusive`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::Inconclusive => "inconclusive",
        }
    }
}

/// One stage of a search.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StageRecord {
    /// Its name.
    pub name: String,
    /// Whether it passed.
    pub verdict: Judgement,
    /// The word for how the search ended, as in `search::Verdict::word`.
    pub ended: String,
    /// Whether it reached a goal.
    pub goal: bool,
    /// The number of states visited.
    pub states: u64,
    /// The depth of the deepest state.
    pub depth: u32,
    /// The time it took.
    pub seconds: f64,
}

/// The result of a test.
///
/// Points are whole numbers where tests give them, and fractions (`P = f64`) where instructors may give some. The harness
/// knows every number; a grader also writes records of tests that never ran, which have none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TestRecord<P = u32> {
    /// The name: `t04_search_single_client_pings`.
    pub test: String,
    /// The number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// The kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<Kind>,
    /// The property that holds when the test passes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub claim: String,
    /// The heading it stands under.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// The points for passing it.
    pub points: P,
    /// The points earned.
    pub earned: P,
    /// Whether it passed.
    pub verdict: Judgement,
    /// The reason for not passing, in a word: `violated`, `goal-not-found`, ….
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The invariant, goal, predicate or handler in which the failure shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detector: Option<String>,
    /// The failure in one line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The stage that failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// The stages that began.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stages: Vec<StageRecord>,
    /// The seed of everything random in it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The states of all stages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub states: Option<u64>,
    /// The time it took.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seconds: Option<f64>,
    /// The saved trace, relative to the workspace or to `TESTKIT_OUT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace: Option<String>,
    /// The number of its steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steps: Option<usize>,
    /// A text that the same failure of other students has as well.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// Whether a trace kept by an earlier run found the failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replayed: bool,
    /// The lines that a student reads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub block: Vec<String>,

    /// Added by graders: the page that steps through the trace, relative to the submission's results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page: Option<String>,
    /// Added by graders: the steps of the trace as a text, relative to the submission's results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transcript: Option<String>,
    /// Added by graders who grade some tests again: the hash of the handout that this record was made with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub handout: Option<String>,
    /// Added by graders who grade some tests again: the record that this one replaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Box<TestRecord<P>>>,
    /// Added by instructors: the reason why the points are not those of the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waived: Option<String>,
    /// Added by instructors: the points of the run, if others were given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earned_in_run: Option<P>,
    /// Added by instructors: a comment for the author.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl<P> TestRecord<P> {
    /// Returns whether the test passed. An undecided test did not.
    pub fn passes(&self) -> bool {
        self.verdict == Judgement::Pass
    }

    /// Returns the cause of the failure, or the verdict without one: a word for tables.
    pub fn word(&self) -> &str {
        self.cause.as_deref().unwrap_or(self.verdict.word())
    }
}

/// The results of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Results {
    /// The run.
    pub header: Header,
    /// The tests that ended, in the order in which they did.
    pub tests: Vec<TestRecord>,
}

impl Results {
    /// The file's name.
    pub const FILE: &str = "results.jsonl";

    /// Returns the points earned.
    pub fn earned(&self) -> u32 {
        self.tests.iter().map(|record| record.earned).sum()
    }

    /// Returns the number of tests that passed.
    pub fn passed(&self) -> usize {
        self.tests.iter().filter(|record| record.passes()).count()
    }

    /// Returns the tests that did not pass.
    pub fn failing(&self) -> impl Iterator<Item = &TestRecord> {
        self.tests.iter().filter(|record| !record.passes())
    }

    /// Reads the results in a folder, if a run left some there.
    pub fn read(folder: &Path) -> Option<Self> {
        Self::parse(&host::read_lossy(folder.join(Self::FILE)).ok()?)
    }

    /// Reads the text of a file. The last line may have been cut when the harness was stopped, so records that cannot be read
    /// are skipped. Results of a newer version count as none. A grader reads more strictly.
    pub fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        let Ok(Line::<u32>::Run(header)) = serde_json::from_str(lines.next()?) else { return None };
        if header.schema > VERSION {
            return None;
        }
        let test = |line: &str| match serde_json::from_str(line) {
            Ok(Line::Test(record)) => Some(*record),
            _ => None,
        };
        Some(Self { header, tests: lines.filter_map(test).collect() })
    }
}

#[cfg(test)]
pub(crate) mod sample {
    //! Records to make files of.

    use super::*;

    pub(crate) fn header() -> Header {
        Header {
            schema: VERSION,
            run: "r1".to_owned(),
            part: "part2".to_owned(),
            lab: "raft".to_owned(),
            title: "Part 2: election".to_owned(),
            points: 40,
            tests: 3,
            hint: None,
            executable: "e1".to_owned(),
            handout: Some(serde_json::json!({"version": "1.2", "hash": "abc"})),
        }
    }

    pub(crate) fn passed() -> TestRecord {
        TestRecord {
            test: "t01_run_one_leader".to_owned(),
            number: Some(1),
            kind: Some(Kind::Run),
            claim: "A leader is elected".to_owned(),
            points: 10,
            earned: 10,
            verdict: Judgement::Pass,
            seed: Some(7),
            states: Some(0),
            seconds: Some(0.25),
            ..TestRecord::default()
        }
    }

    /// A record with every character that a file format could choke on.
    pub(crate) fn failed() -> TestRecord {
        let message = "violated: one vote a term: server1 got <\"a\", 'b'> & \u{1b}[2J\u{0}]]> é";
        TestRecord {
            test: "t02_search_votes".to_owned(),
            number: Some(2),
            kind: Some(Kind::Search),
            claim: "Nobody votes twice in a term".to_owned(),
            points: 20,
            earned: 5,
            verdict: Judgement::Fail,
            cause: Some("violated".to_owned()),
            detector: Some("one vote a term".to_owned()),
            message: Some(message.to_owned()),
            stage: Some("a leader".to_owned()),
            stages: vec![StageRecord {
                name: "a leader".to_owned(),
                verdict: Judgement::Fail,
                ended: "violated".to_owned(),
                goal: false,
                states: 1200,
                depth: 5,
                seconds: 1.5,
            }],
            states: Some(1200),
            seconds: Some(1.75),
            trace: Some("target/traces/part2-t02_search_votes.json".to_owned()),
            steps: Some(5),
            cluster: Some("t02_search_votes/x".to_owned()),
            block: vec![message.to_owned(), "second, line".to_owned()],
            ..passed()
        }
    }

    pub(crate) fn inconclusive() -> TestRecord {
        TestRecord {
            test: "t03_search_exhaust".to_owned(),
            number: Some(3),
            points: 10,
            earned: 0,
            verdict: Judgement::Inconclusive,
            cause: Some("budget-states".to_owned()),
            message: Some("not decided".to_owned()),
            block: vec!["not decided".to_owned()],
            ..passed()
        }
    }

    pub(crate) fn records() -> [TestRecord; 3] {
        [passed(), failed(), inconclusive()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_stable_and_reads_back() {
        let lines = std::iter::once(Line::Run(sample::header()))
            .chain(sample::records().map(|record| Line::Test(Box::new(record))));
        let text: String = lines.map(|line| serde_json::to_string(&line).unwrap() + "\n").collect();
        insta::assert_snapshot!("results.jsonl", text);
        let results = Results { header: sample::header(), tests: sample::records().to_vec() };
        assert_eq!(Results::parse(&text), Some(results));
        assert_eq!(Results::parse(&text.replace("\"schema\":1", "\"schema\":2")), None);
        let cut = Results::parse(&text[..text.len() - 9]).unwrap();
        assert_eq!((cut.tests.len(), cut.passed(), cut.failing().count()), (2, 1, 1));
        assert_eq!(Results::parse(text.split_once('\n').unwrap().1), None);
    }

    #[test]
    fn a_grader_reads_points_as_fractions() {
        let text = r#"{"record":"test","test":"t01","verdict":"pass","points":2,"earned":1.5}"#;
        let Ok(Line::<f64>::Test(record)) = serde_json::from_str(text) else { panic!() };
        assert_eq!((record.points, record.earned, record.number), (2.0, 1.5, None));
        assert!(serde_json::from_str::<Line>(text).is_err());
    }
}
