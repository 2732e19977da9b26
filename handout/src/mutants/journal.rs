//! Keeps the result of every test that has run, so that an interrupted or repeated run continues.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::mutants::rewrite::Mutant;

/// A test of a suite.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Test {
    pub(super) suite: String,
    pub(super) name: String,
    /// The hash of the suite's program, and the seed. They determine the result for each mutant.
    pub(super) build: String,
}

impl Test {
    pub(super) fn is_search(&self) -> bool {
        self.name.contains("_search_")
    }
}

/// The run of a test on the reference.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Baseline {
    pub(super) test: Test,
    pub(super) seconds: f64,
    /// Whether failing it costs a student points.
    pub(super) counts: bool,
    /// The mutants that would have computed another value. With any other, the test runs exactly as on the reference.
    pub(super) differing: BTreeSet<usize>,
    /// The mutants that do not exist, because their operands have no order.
    pub(super) void: BTreeSet<usize>,
}

/// The way in which a test failed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Failure {
    pub(super) cause: String,
    pub(super) detector: Option<String>,
}

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
enum Entry {
    Baseline(Baseline),
    Passed { test: Test, number: usize },
    Failed { test: Test, mutant: Mutant, failure: Failure },
}

/// The results of all runs so far. Those of other builds only suggest which test to try first.
#[derive(Debug)]
pub(super) struct Journal {
    file: File,
    baselines: BTreeMap<Test, Baseline>,
    results: BTreeMap<Test, BTreeMap<usize, Option<Failure>>>,
    kills: Vec<(Test, Mutant)>,
}

impl Journal {
    pub(super) fn open(path: &Path) -> Result<Self> {
        let opened = OpenOptions::new().create(true).append(true).open(path);
        let file = opened.with_context(|| format!("cannot write `{}`", path.display()))?;
        let mut journal =
            Self { file, baselines: BTreeMap::new(), results: BTreeMap::new(), kills: Vec::new() };
        // What an interruption has cut off is run again.
        for line in fs::read(path)?.split(|byte| *byte == b'\n') {
            serde_json::from_slice(line).into_iter().for_each(|entry| journal.remember(entry));
        }
        Ok(journal)
    }

    fn remember(&mut self, entry: Entry) {
        let (test, number, failure) = match entry {
            Entry::Baseline(baseline) => return drop(self.baselines.insert(baseline.test.clone(), baseline)),
            Entry::Passed { test, number } => (test, number, None),
            Entry::Failed { test, mutant, failure } => {
                self.kills.push((test.clone(), mutant.clone()));
                (test, mutant.number, Some(failure))
            }
        };
        self.results.entry(test).or_default().insert(number, failure);
    }

    fn add(&mut self, entry: Entry) -> Result<()> {
        self.file.write_all(format!("\n{}", serde_json::to_string(&entry)?).as_bytes())?;
        self.remember(entry);
        Ok(())
    }

    pub(super) fn add_baseline(&mut self, baseline: Baseline) -> Result<()> {
        self.add(Entry::Baseline(baseline))
    }

    pub(super) fn add_result(
        &mut self,
        test: &Test,
        mutant: &Mutant,
        failure: Option<Failure>,
    ) -> Result<()> {
        let test = test.clone();
        self.add(match failure {
            Some(failure) => Entry::Failed { test, mutant: mutant.clone(), failure },
            None => Entry::Passed { test, number: mutant.number },
        })
    }

    pub(super) fn baseline(&self, test: &Test) -> Option<Baseline> {
        self.baselines.get(test).cloned()
    }

    /// Returns the result of a test for a mutant, if it has run.
    pub(super) fn result(&self, test: &Test, mutant: &Mutant) -> Option<Option<Failure>> {
        self.results.get(test)?.get(&mutant.number).cloned()
    }

    /// Returns how much a test has killed near a mutant, in any build.
    pub(super) fn merit(&self, test: &Test, mutant: &Mutant) -> f64 {
        let killed =
            self.kills.iter().filter(|(killer, _)| killer.suite == test.suite && killer.name == test.name);
        let merit = |other: &Mutant| match (other.file == mutant.file, other.function == mutant.function) {
            (true, true) if other.name == mutant.name => 1e6,
            (true, true) => 3.0,
            (true, false) => 0.3,
            (false, _) => 0.01,
        };
        killed.map(|(_, other)| merit(other)).sum()
    }
}
