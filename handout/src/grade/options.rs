//! The options of `cargo handout grade`.

use std::path::PathBuf;

use format::Selection;

use crate::grade::intake::origin::Platform;
use crate::grade::roster::GradebookOptions;
use crate::grade::store::grades::Shown;
use crate::grade::store::shard::Shard;

/// The options that `grade` and `mark` share: they change no result of a test.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Outcome {
    #[command(flatten)]
    pub(crate) gradebook: GradebookOptions,
    /// Exit with 1 if anything needs a person: a refused upload, a missing file, a student who is not in the roster
    #[arg(long)]
    pub(crate) strict: bool,
}

/// The submissions to grade, and how.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    pub(crate) source: PathBuf,
    pub(crate) selection: Selection,
    /// A handout to grade on, in place of one made from the repository.
    pub(crate) handout: Option<PathBuf>,
    pub(crate) submissions: Vec<PathBuf>,
    /// Whether each of these paths is one submission.
    pub(crate) single: bool,
    /// The platform of all downloads; recognized unless given.
    pub(crate) platform: Option<Platform>,
    /// The time at which git repositories are graded; as they are checked out unless given.
    pub(crate) deadline: Option<String>,
    pub(crate) outcome: Outcome,
    pub(crate) shown: Shown,
    /// The part of the submissions to grade; all unless given.
    pub(crate) shard: Option<Shard>,
    /// The folder of results.
    pub(crate) out: PathBuf,
    pub(crate) jobs: usize,
    /// The suites to run; all but the optional ones if empty.
    pub(crate) suites: Vec<String>,
    /// Words of which the name of a test must contain one; all tests if empty.
    pub(crate) only: Vec<String>,
    /// The folder of hidden tests.
    pub(crate) hidden: Option<PathBuf>,
    /// The seed of all tests, in place of their own.
    pub(crate) seed: Option<u64>,
    /// The results of an earlier grading.
    pub(crate) since: Option<PathBuf>,
    pub(crate) resume: bool,
    pub(crate) isolation: String,
    /// The memory of the tests of a submission.
    pub(crate) memory_mib: u64,
    /// The memory of a compilation.
    pub(crate) compile_memory_mib: u64,
    /// The time of a suite.
    pub(crate) seconds: u64,
    /// The time for compiling all suites of a submission.
    pub(crate) compile_seconds: u64,
    /// The time of a submission, compiling included.
    pub(crate) budget: Option<u64>,
}

impl Options {
    /// Returns whether `--suites` and `--tests` allow a test.
    pub(crate) fn selects(&self, suite: &str, test: &str) -> bool {
        (self.suites.is_empty() || self.suites.iter().any(|name| name == suite))
            && (self.only.is_empty() || self.only.iter().any(|word| test.contains(word)))
    }

    /// Returns whether only some tests of the handout are graded.
    pub(crate) fn is_partial(&self) -> bool {
        !self.only.is_empty() || !self.suites.is_empty()
    }
}
