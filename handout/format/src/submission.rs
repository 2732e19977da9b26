//! `SUBMISSION.json`: what `cargo lab submit` writes beside the sources.

use serde::{Deserialize, Serialize};

use crate::handout::Edition;

/// The contents of the file. All of it is the author's word and decides nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SubmissionInfo {
    /// The version of the format.
    pub schema: u32,
    /// The handout that the author has.
    pub handout: Edition,
    /// A hash of the sources; graders print the same.
    pub content: String,
    /// The author's last run of each suite.
    pub runs: Vec<LastRun>,
}

/// The last run of a suite on the author's machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastRun {
    /// The suite.
    pub suite: String,
    /// The points earned.
    pub earned: f64,
    /// The points of all its tests.
    pub points: f64,
    /// The number of tests that passed.
    pub passed: usize,
    /// The number of its tests.
    pub tests: usize,
    /// Whether sources were changed after the run.
    pub stale: bool,
}

impl SubmissionInfo {
    /// The file's name, at the root of a submission.
    pub const FILE: &str = "SUBMISSION.json";

    /// The version of the format.
    pub const SCHEMA: u32 = 1;
}
