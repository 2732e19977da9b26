//! The options of a grading: those that `grade` is given, or those that a grading folder has kept.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use format::Selection;

use crate::grade::intake::origin::Platform;
use crate::grade::roster::GradebookOptions;
use crate::grade::store::grades::{Conditions, Shown};
use crate::grade::store::log;
use crate::grade::store::shard::Shard;
use crate::sandbox::Backend;

/// The handout of a grading, and a link to its hidden tests, in its folder of results.
pub(crate) const HANDOUT: &str = ".work/handout";
pub(crate) const HIDDEN: &str = ".work/hidden";

/// The options that `grade` and `mark` share: they change no result of a test.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Outcome {
    #[command(flatten)]
    pub(crate) gradebook: GradebookOptions,
    /// Exit with 1 if anything is flagged for review: a refused upload, a missing file, a student who is not in the roster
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
    /// The results of an earlier grading.
    pub(crate) since: Option<PathBuf>,
    pub(crate) resume: bool,
    /// Whether the paths only add to the class, so that no submission is dropped for being absent from them.
    pub(crate) only_adds: bool,
    pub(crate) conditions: Conditions,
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

/// The options that `regrade` and `replay` share. They take all others from the grading.
#[derive(Debug, clap::Args)]
pub(crate) struct Rerun {
    /// The handout, for merged results [default: that of the grading]
    #[arg(long, value_name = "DIR")]
    handout: Option<PathBuf>,
    /// The hidden tests, for merged results [default: those of the grading]
    #[arg(long, value_name = "DIR")]
    hidden: Option<PathBuf>,
    /// The kind of sandbox, as for `grade`
    #[arg(long, value_name = "HOW")]
    pub(crate) isolation: Option<String>,
}

impl Rerun {
    /// Returns the options that continue the grading in a folder.
    pub(crate) fn options(self, out: PathBuf) -> Result<Options> {
        let read = log::read(&out.join(log::FILE)).or_else(|_| log::read(&out.join(log::RESULTS)));
        let (grading, _) = read.context("name the folder of results with `--out`")?;
        let limits = grading.conditions.context("these results do not name their limits; grade again")?;

        let kept = |name: &str| out.join(name).canonicalize().ok();
        let handout = self.handout.or_else(|| kept(HANDOUT));
        ensure!(handout.is_some(), "these results lack their handout; name it with `--handout`");
        let hidden = self.hidden.or_else(|| kept(HIDDEN));
        let lacks_hidden = grading.hidden.is_some() && hidden.is_none();
        ensure!(!lacks_hidden, "it was graded with hidden tests; name them with `--hidden`");
        let isolation = self.isolation.unwrap_or_else(|| Backend::name_of(&limits.isolation).to_owned());

        Ok(Options {
            handout,
            hidden,
            out,
            resume: true,
            only_adds: true,
            suites: grading.suites.into_keys().collect(),
            only: grading.only,
            shown: grading.shown,
            shard: grading.shard,
            conditions: Conditions { isolation, ..limits },
            ..Options::default()
        })
    }
}
