//! The settings of a grading folder. An option replaces the stored value, so each is given only once.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use host::output;
use serde::{Deserialize, Serialize};
use toml_edit::DocumentMut;

use crate::grade::folder::{Folder, SETTINGS};
use crate::grade::marks::typed::Typed;
use crate::grade::store::grades::{Conditions, Shown, Visibility};
use crate::manifest::suite_name;

/// The version of the grading folder.
const SCHEMA: i64 = 2;
const SCHEMA_KEY: &str = "grading_folder";

const DEFAULT_MIB: u64 = 3072;

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
#[command(next_help_heading = "Settings, which the folder remembers")]
pub(crate) struct Settings {
    /// The handout that the students had, or a corrected one
    #[arg(long, value_name = "DIR")]
    pub(crate) handout: Option<PathBuf>,
    /// The suites that count: `3` for `part3`, or its name [default: all that are not optional, if the handout has one lab]
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',', value_parser = suite_name)]
    pub(crate) suites: Option<Vec<String>>,
    /// The export's column for the grades [default: `Grade`, `Points`, `Score`, or the only assignment if it is empty]
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
    /// Hidden tests: files that overlay the handout after a submission is compiled
    #[arg(long, value_name = "DIR")]
    pub(crate) hidden: Option<PathBuf>,
    /// The seed of all random choices in runs, in place of the seeds that students have
    #[arg(long, value_name = "N", value_parser = |text: &str| text.parse().map(Seed))]
    pub(crate) seed: Option<Seed>,
    /// The sandbox: `namespaces`, `bubblewrap`, or the weaker `user-namespaces` or `limits` [default: `auto`, one of the first two]
    #[arg(long, value_name = "HOW")]
    pub(crate) isolation: Option<String>,
    /// The memory limit of a suite, all processes together [default: 3072]
    #[arg(long, value_name = "MIB")]
    pub(crate) memory: Option<u64>,
    /// The memory limit for compiling a submission [default: 3072]
    #[arg(long, value_name = "MIB")]
    pub(crate) compile_memory: Option<u64>,
    /// The CPU time limit of a suite. Time in which it is blocked counts too; waiting for a CPU does not [default: 900]
    #[arg(long, value_name = "SECONDS")]
    pub(crate) seconds: Option<u64>,
    /// The CPU time limit for compiling a submission [default: 1200]
    #[arg(long, value_name = "SECONDS")]
    pub(crate) compile_seconds: Option<u64>,

    // For Gradescope's autograder.
    #[arg(long, hide = true)]
    pub(crate) budget: Option<u64>,
    #[arg(long, hide = true)]
    pub(crate) visibility: Option<Visibility>,
    #[arg(long, hide = true)]
    pub(crate) hidden_visibility: Option<Visibility>,
}

/// A seed, which is stored as a text because TOML's numbers have only 63 bits.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Typed", into = "String")]
pub(crate) struct Seed(pub(crate) u64);

impl TryFrom<Typed> for Seed {
    type Error = std::num::ParseIntError;

    fn try_from(text: Typed) -> Result<Self, Self::Error> {
        text.parse().map(Self)
    }
}

impl From<Seed> for String {
    fn from(seed: Seed) -> Self {
        seed.0.to_string()
    }
}

/// Returns whether a folder has the grader's settings, and not another program's.
pub(crate) fn are_in(folder: &Folder) -> bool {
    host::read_lossy(folder.join(SETTINGS)).is_ok_and(|text| text.contains(SCHEMA_KEY))
}

impl Settings {
    /// Reads the settings of a folder. A new one has none.
    pub(crate) fn read(folder: &Folder) -> Result<Self> {
        let path = folder.join(SETTINGS);
        let read = || {
            let mut document: DocumentMut = host::read_text(&path)?.parse()?;
            let schema = document.remove(SCHEMA_KEY).and_then(|item| item.as_integer());
            ensure!(schema <= Some(SCHEMA), "it has a newer format; use a newer version of this program");
            Ok(toml_edit::de::from_document(document)?)
        };
        if path.exists() {
            read().with_context(|| format!("cannot use `{}`", path.display()))
        } else {
            Ok(Self::default())
        }
    }

    /// Writes them, unless the folder has them already.
    pub(crate) fn write(&self, folder: &Folder) -> Result<()> {
        if are_in(folder) && Self::read(folder)? == *self {
            return Ok(());
        }
        let heading = "# The options of `cargo handout grade` in this folder. Give an option to change it, or delete its line.";
        let text = format!("{heading}\n{SCHEMA_KEY} = {SCHEMA}\n{}", toml_edit::ser::to_string(self)?);
        output::replace(&folder.join(SETTINGS), text.as_bytes())
            .with_context(|| format!("cannot write `{SETTINGS}`"))
    }

    /// Completes the options of a run with the `stored` ones. Later runs may begin in another directory.
    pub(crate) fn or(self, stored: Self) -> Result<Self> {
        let absolute =
            |path: PathBuf| path.canonicalize().with_context(|| format!("there is no `{}`", path.display()));
        Ok(Self {
            handout: self.handout.map(absolute).transpose()?.or(stored.handout),
            suites: self.suites.or(stored.suites),
            column: self.column.or(stored.column),
            hidden: self.hidden.map(absolute).transpose()?.or(stored.hidden),
            seed: self.seed.or(stored.seed),
            isolation: self.isolation.or(stored.isolation),
            memory: self.memory.or(stored.memory),
            compile_memory: self.compile_memory.or(stored.compile_memory),
            seconds: self.seconds.or(stored.seconds),
            compile_seconds: self.compile_seconds.or(stored.compile_seconds),
            budget: self.budget.or(stored.budget),
            visibility: self.visibility.or(stored.visibility),
            hidden_visibility: self.hidden_visibility.or(stored.hidden_visibility),
        })
    }

    pub(crate) fn conditions(&self) -> Conditions {
        Conditions {
            isolation: self.isolation.clone().unwrap_or_else(|| "auto".to_owned()),
            memory_mib: self.memory.unwrap_or(DEFAULT_MIB),
            suite_seconds: self.seconds.unwrap_or(900),
            compile_seconds: self.compile_seconds.unwrap_or(1200),
            compile_memory_mib: Some(self.compile_memory.unwrap_or(DEFAULT_MIB)),
            budget_seconds: self.budget,
            seed: self.seed.map(|seed| seed.0),
        }
    }

    pub(crate) fn shown(&self) -> Shown {
        Shown { visibility: self.visibility, hidden_visibility: self.hidden_visibility }
    }
}
