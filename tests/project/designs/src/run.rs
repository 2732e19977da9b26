//! Runs the suite of a case in a process of its own, which is the same program again.

use std::collections::BTreeMap;
use std::process::Command;
use std::{env, fs};

use libtest_mimic::Failed;
use testkit::TestRecord;

use crate::situations::{self, Met};

/// The variable with the number of the case that a process runs.
pub(crate) const CASE: &str = "DESIGNS_CASE";

/// The variable that is set if it runs the case's twin.
pub(crate) const TWIN: &str = "DESIGNS_TWIN";

/// The result of a suite.
#[derive(Debug)]
#[non_exhaustive]
pub struct Ran {
    /// The results of the tests that ran, at least one.
    pub records: Vec<TestRecord>,
    /// Its standard output, for a terminal of 100 columns.
    pub printed: String,
    pub(crate) situations: Met,
    /// The traces of its failures, by the names of their files.
    pub(crate) traces: BTreeMap<String, String>,
}

/// The suite of one case.
pub(crate) struct Suite {
    pub(crate) number: usize,
    pub(crate) variable: Option<(&'static str, String)>,
}

impl Suite {
    /// Runs one test, or all.
    pub(crate) fn run(&self, test: Option<&str>) -> Result<Ran, Failed> {
        Self::finish(self.command()?.args(test))
    }

    /// The same with the case's twin.
    pub(crate) fn run_twin(&self, test: Option<&str>) -> Result<Ran, Failed> {
        Self::finish(self.command()?.args(test).env(TWIN, "1"))
    }

    /// Runs the tests with one of these words in their names, or all. They fail if an explaining rule fires.
    pub(crate) fn run_correct(&self, words: &[&str], seed: Option<u64>) -> Result<Ran, Failed> {
        let seed = seed.map(|seed| ("TESTKIT_SEED", seed.to_string()));
        Self::finish(self.command()?.args(words).env("TESTKIT_AUDIT", "1").envs(seed))
    }

    /// Runs the tests with one of these words in their names, or all, until one fails. It saves no trace.
    pub(crate) fn run_to_failure(&self, words: &[&str], seed: u64) -> Result<Ran, Failed> {
        let mut command = self.command()?;
        command.args(words).arg("--fail-fast");
        Self::finish(command.env("TESTKIT_SEED", seed.to_string()).env("TESTKIT_TRACES", "off"))
    }

    fn command(&self) -> Result<Command, Failed> {
        let mut command = Command::new(env::current_exe()?);
        command.env(CASE, self.number.to_string()).envs(self.variable.clone());
        command.env("TESTKIT_FAILURES", "off").env("COLUMNS", "100");
        command.envs(env::var_os("DESIGNS_SEED").map(|seed| ("TESTKIT_SEED", seed)));
        Ok(command)
    }

    fn finish(command: &mut Command) -> Result<Ran, Failed> {
        let folder = tempfile::tempdir()?;
        let out = folder.path();
        let output = command.env("TESTKIT_OUT", out).output()?;
        let results = fs::read_to_string(out.join("results.jsonl")).map_err(|error| {
            format!("the suite left no results ({error}): {}", String::from_utf8_lossy(&output.stderr))
        })?;
        let records: Vec<TestRecord> =
            results.lines().skip(1).map(serde_json::from_str).collect::<Result<_, _>>()?;
        let situations = situations::read(out, &records)?;
        let mut traces = BTreeMap::new();
        for trace in records.iter().filter_map(|record| record.trace.as_ref()) {
            traces.insert(trace.clone(), fs::read_to_string(out.join(trace))?);
        }

        if records.is_empty() {
            return Err("no test of the suite ran".into());
        }
        Ok(Ran { records, printed: String::from_utf8(output.stdout)?, situations, traces })
    }
}
