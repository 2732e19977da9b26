//! The request of the harness to the process of a test, and the answer.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use format::StageRecord;
use serde::{Deserialize, Serialize};

use crate::failed::Failure;

/// The request of the harness. It is sent through a pipe, so that tested code does not find the name of the test in its
/// arguments or environment.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) test: String,
    pub(crate) seed: u64,
    /// Whether the seed is not the test's own.
    pub(crate) seed_was_given: bool,
    pub(crate) memory_mib: u64,
    /// The factor for time limits.
    pub(crate) time: f64,
    pub(crate) threads: Option<usize>,
    /// The file that records the present stage, for the terminal and for time-outs.
    pub(crate) live: Option<PathBuf>,
    /// The folder of saved traces, and its name in records.
    pub(crate) traces: PathBuf,
    pub(crate) traces_name: String,
    /// The file of the failing trace for the next run.
    pub(crate) corpus: Option<PathBuf>,
    /// The columns of a line about a failure.
    pub(crate) width: usize,
    /// Whether failures contain notes for the author of the test.
    pub(crate) notes: bool,
    /// Whether failures go without traces, which take seconds to shorten and save.
    pub(crate) verdict_only: bool,
    /// Whether the outcome goes to a grader that does not trust the tested code.
    pub(crate) graded: bool,
    /// The causes for which an earlier test of this run has saved a trace.
    pub(crate) explained: BTreeSet<String>,
    /// Whether earlier tests are still running, and may add to `explained`. A long run is then saved as it is: shortening and
    /// explaining it takes seconds, which are wasted on a known cause.
    pub(crate) is_early: bool,
    /// Whether the process ends as soon as its supervisor cancels it.
    pub(crate) may_be_canceled: bool,
}

/// The result of a test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Answer {
    /// The failure, if it did not pass.
    pub(crate) failure: Option<Failure>,
    /// The stages that ended.
    pub(crate) stages: Vec<StageRecord>,
    /// The last stage that began.
    pub(crate) stage: Option<String>,
    /// The omissions of the stages.
    pub(crate) left_out: Option<String>,
    /// The likely mistakes in the set-up of the stages.
    pub(crate) warnings: Vec<String>,
    /// The number of times that guided searches met each occurrence in each circumstance; empty unless notes are wanted.
    pub(crate) situations: BTreeMap<String, BTreeMap<String, u64>>,
}

/// The stage that a search is in, for the terminal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LiveStage {
    pub(crate) number: usize,
    pub(crate) name: String,
    pub(crate) budget: Option<u64>,
}
