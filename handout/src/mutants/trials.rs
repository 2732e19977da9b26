//! Runs the graded tests on mutants, in a promising order, and keeps every result.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::bugs::in_jobs;
use crate::manifest::Suite;
use crate::mutants::rewrite::Mutant;
use crate::place::Place;
use crate::results::Record;
use crate::suite;

/// A test of a suite.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Test {
    pub(super) suite: String,
    pub(super) name: String,
}

/// The run of a test on the reference.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Baseline {
    test: Test,
    seconds: f64,
    /// Whether failing it costs a student points.
    counts: bool,
    /// The mutants that would have computed another value. With any other, the test runs exactly as on the reference.
    differing: BTreeSet<usize>,
    /// The mutants that do not exist, because their operands have no order.
    void: BTreeSet<usize>,
}

/// The first test that a mutant fails.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Kill {
    pub(super) test: Test,
    pub(super) cause: String,
    pub(super) detector: Option<String>,
    /// Whether it passes all of the tests that count, although it makes a difference in some.
    pub(super) is_free: bool,
}

/// The result of a mutant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Fate {
    Killed(Kill),
    Survived,
    /// It makes no difference in any test.
    Unreached,
}

/// A line of the journal. `build` identifies the sources and the seed.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Entry {
    Baseline { build: String, baseline: Baseline },
    Mutant { build: String, file: String, function: String, name: String, fate: Fate },
}

/// The results of all runs so far. Those of other builds only suggest which test to try first.
#[derive(Debug)]
struct Journal {
    file: File,
    entries: Vec<Entry>,
}

impl Journal {
    fn open(path: &Path) -> Result<Self> {
        let opened = OpenOptions::new().create(true).append(true).open(path);
        let file = opened.with_context(|| format!("cannot write `{}`", path.display()))?;
        // What an interruption has cut off is run again.
        let lines = fs::read(path)?;
        let entries = lines.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        Ok(Self { file, entries: entries.collect() })
    }

    fn add(&mut self, entry: Entry) -> Result<()> {
        self.file.write_all(format!("\n{}", serde_json::to_string(&entry)?).as_bytes())?;
        self.entries.push(entry);
        Ok(())
    }

    fn baseline(&self, of: &str, test: &Test) -> Option<Baseline> {
        self.entries.iter().find_map(|entry| match entry {
            Entry::Baseline { build, baseline } if build == of && baseline.test == *test => {
                Some(baseline.clone())
            }
            _ => None,
        })
    }

    fn fate(&self, of: &str, mutant: &Mutant) -> Option<Fate> {
        self.entries.iter().find_map(|entry| match entry {
            Entry::Mutant { build, file, name, fate, .. }
                if (&**build, file, name) == (of, &mutant.file, &mutant.name) =>
            {
                Some(fate.clone())
            }
            _ => None,
        })
    }

    /// Returns how much a test has killed near a mutant.
    fn merit(&self, test: &Test, mutant: &Mutant) -> f64 {
        let merit = |entry: &Entry| match entry {
            Entry::Mutant { file, function, name, fate: Fate::Killed(kill), .. } if kill.test == *test => {
                match (*file == mutant.file, *function == mutant.function, *name == mutant.name) {
                    (true, _, true) => 1e6,
                    (true, true, _) => 3.0,
                    (true, _, _) => 0.3,
                    _ => 0.01,
                }
            }
            _ => 0.0,
        };
        self.entries.iter().map(merit).sum()
    }
}

/// The suites of a lab, built with all mutants.
#[derive(Debug)]
pub(super) struct Trials<'a> {
    place: &'a Place,
    programs: BTreeMap<&'a str, (&'a Suite, PathBuf)>,
    /// The folder of the programs.
    copies: TempDir,
    seed: Option<String>,
    build: String,
    journal: Mutex<Journal>,
    baselines: Vec<Baseline>,
}

impl<'a> Trials<'a> {
    /// Builds the suites in a workspace that has the mutated sources, and runs each test on the reference.
    ///
    /// # Errors
    ///
    /// The sources do not compile, or the reference fails a test.
    pub(super) fn prepare(
        place: &'a Place,
        suites: &'a [Suite],
        sources: &str,
        seed: Option<u64>,
        jobs: usize,
    ) -> Result<Self> {
        let (mut programs, mut tests) = (BTreeMap::new(), Vec::new());
        let copies = tempfile::tempdir_in(&place.scratch)?;
        for suite in suites {
            let program =
                suite::build(place, suite)?.map_err(|why| anyhow!("the mutants do not compile:\n{why}"))?;
            let listed = Command::new(&program).arg("--list").output().context("cannot list the tests")?;
            let listed = String::from_utf8_lossy(&listed.stdout);
            let names = listed.lines().filter_map(|line| line.strip_suffix(": test"));
            let before = tests.len();
            tests.extend(names.map(|name| Test { suite: suite.name.clone(), name: name.to_owned() }));
            ensure!(tests.len() > before, "the suite `{}` lists no test", suite.name);
            // Another command may build in this workspace during the hours that follow.
            let copy = copies.path().join(&suite.name);
            fs::copy(program, &copy)?;
            programs.insert(suite.name.as_str(), (suite, copy));
        }
        let journal =
            Mutex::new(Journal::open(&place.scratch.join(format!("mutants-{}.jsonl", suites[0].package)))?);
        let (build, seed) = (format!("{sources} {seed:?}"), seed.map(|seed| seed.to_string()));
        let mut trials = Self { place, programs, copies, seed, build, journal, baselines: Vec::new() };
        trials.baselines = in_jobs(&tests, jobs, |_, test| trials.baseline(test))?;
        for suite in suites {
            let runs_mutants =
                trials.baselines.iter().any(|it| it.test.suite == suite.name && !it.differing.is_empty());
            ensure!(
                runs_mutants,
                "`{}` runs no mutated code; did another command build in `{}`?",
                suite.name,
                place.work.display()
            );
        }
        Ok(trials)
    }

    fn journal(&self) -> MutexGuard<'_, Journal> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn baseline(&self, test: &Test) -> Result<Baseline> {
        if let Some(baseline) = self.journal().baseline(&self.build, test) {
            return Ok(baseline);
        }
        let (log, begun) = (tempfile::NamedTempFile::new_in(&self.place.scratch)?, Instant::now());
        let record = self.run(test, ("MUTANT_LOG", &log.path().to_string_lossy()))?;
        if !record.passes() {
            let why = record.message.unwrap_or_default();
            bail!("the reference itself fails `{}` of `{}`: {why}", test.name, test.suite);
        }
        let log = fs::read_to_string(log.path())?;
        let logged =
            |what: &str| log.lines().filter_map(|line| line.strip_prefix(what)?.parse().ok()).collect();
        let baseline = Baseline {
            test: test.clone(),
            seconds: begun.elapsed().as_secs_f64(),
            counts: record.points > 0.0 && !self.programs[&*test.suite].0.is_optional,
            differing: logged("differs "),
            void: logged("void "),
        };
        self.journal().add(Entry::Baseline { build: self.build.clone(), baseline: baseline.clone() })?;
        Ok(baseline)
    }

    fn run(&self, test: &Test, switch: (&str, &str)) -> Result<Record> {
        let (suite, program) = &self.programs[&*test.suite];
        let out = tempfile::tempdir_in(&self.copies)?;
        let mut env = vec![switch, ("TESTKIT_TRACES", "off"), ("TESTKIT_THREADS", "1")];
        env.extend(self.seed.as_deref().map(|seed| ("TESTKIT_SEED", seed)));
        let only = ["--exact".to_owned(), test.name.clone()];
        let records = suite::run_program(self.place, suite, program, &only, out.path(), &env)?;
        let record = records.into_iter().find(|record| record.test == test.name);
        record.with_context(|| format!("`{}` of `{}` did not run", test.name, test.suite))
    }

    /// Returns whether a mutant differs from the reference at all.
    pub(super) fn exists(&self, mutant: &Mutant) -> bool {
        !self.baselines.iter().any(|baseline| baseline.void.contains(&mutant.number))
    }

    /// Runs the tests in which a mutant makes a difference, until one fails.
    ///
    /// Tests without points come last. Of the others, those come first that are quick, have killed mutants nearby, and belong to the
    /// earliest part that needs the code.
    pub(super) fn fate(&self, mutant: &Mutant) -> Result<Fate> {
        if let Some(fate) = self.journal().fate(&self.build, mutant) {
            return Ok(fate);
        }
        let differing = self.baselines.iter().filter(|baseline| baseline.differing.contains(&mutant.number));
        let own_part = differing.clone().next().map(|baseline| &baseline.test.suite);
        let cost = |baseline: &Baseline| {
            let prior = if own_part == Some(&baseline.test.suite) { 0.3 } else { 0.1 };
            baseline.seconds / (prior + self.journal().merit(&baseline.test, mutant))
        };
        let mut tests: Vec<(f64, &Baseline)> = differing.map(|baseline| (cost(baseline), baseline)).collect();
        tests.sort_by(|a, b| b.1.counts.cmp(&a.1.counts).then(a.0.total_cmp(&b.0)));
        let mut fate = if tests.is_empty() { Fate::Unreached } else { Fate::Survived };
        for (_, Baseline { test, counts, .. }) in &tests {
            let record = self.run(test, ("MUTANT", &mutant.number.to_string()))?;
            if !record.passes() {
                let (cause, is_free) = (record.cause.unwrap_or_default(), !counts && tests[0].1.counts);
                fate = Fate::Killed(Kill { test: test.clone(), cause, detector: record.detector, is_free });
                break;
            }
        }
        let Mutant { file, function, name, .. } = mutant.clone();
        self.journal().add(Entry::Mutant {
            build: self.build.clone(),
            file,
            function,
            name,
            fate: fate.clone(),
        })?;
        Ok(fate)
    }
}
