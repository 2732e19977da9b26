//! Runs the graded tests on mutants, in a promising order.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use std::{env, fs};

use anyhow::{Context, Result, anyhow, bail, ensure};
use tempfile::TempDir;

use crate::bugs::Bug;
use crate::grade::is_suspect;
use crate::manifest::Suite;
use crate::mutants::journal::{Baseline, Failure, Journal, Test};
use crate::mutants::rewrite::Mutant;
use crate::parallel::in_jobs;
use crate::place::Place;
use crate::results::Record;
use crate::suite;

/// The causes that a mutant itself may have, although a busy machine has them too.
const LIMITS: [&str; 9] = [
    "goal-not-found",
    "handler-died",
    "timed-out",
    "time-up",
    "handler-hung",
    "too-many-events",
    "budget-time",
    "budget-memory",
    "out-of-memory",
];

/// The expected cost of a run beyond its time on the reference. With a mutant that makes no progress, it may last until its limit.
const RUN_SECONDS: f64 = 10.0;

/// The result of a mutant.
#[derive(Clone, Debug)]
pub(super) enum Fate {
    /// The first test that it fails. `is_free` if it passes all tests that count, and is not of an optional part.
    Killed {
        test: Test,
        failure: Failure,
        is_free: bool,
    },
    Survived,
    /// It makes no difference in any test.
    Unreached,
    /// It has passed the tests for which there was time.
    Undecided,
}

/// The suites of a lab, built with all mutants.
#[derive(Debug)]
pub(super) struct Trials<'a> {
    place: &'a Place,
    programs: BTreeMap<&'a str, (&'a Suite, PathBuf)>,
    /// The folder of the programs.
    copies: TempDir,
    seed: Option<String>,
    journal: Mutex<Journal>,
    tests: Vec<Test>,
    baselines: Vec<Baseline>,
}

/// Returns the harness's variables that the tests inherit. Some change their results, as `TESTKIT_SEED` does.
fn inherited_options() -> String {
    let all = env::vars_os().map(|(name, value)| format!(" {}={}", name.display(), value.display()));
    BTreeSet::from_iter(all.filter(|option| option.starts_with(" TESTKIT_"))).into_iter().collect()
}

impl<'a> Trials<'a> {
    /// Builds the suites in a workspace that has the mutated sources.
    ///
    /// # Errors
    ///
    /// The sources do not compile.
    pub(super) fn build(place: &'a Place, suites: &'a [Suite], seed: Option<u64>) -> Result<Self> {
        let (mut programs, mut tests) = (BTreeMap::new(), Vec::new());
        let copies = tempfile::tempdir_in(&place.scratch)?;
        for suite in suites {
            let program =
                suite::build(place, suite)?.map_err(|why| anyhow!("the mutants do not compile:\n{why}"))?;
            let listed = Command::new(&program).arg("--list").output().context("cannot list the tests")?;
            let listed = String::from_utf8_lossy(&listed.stdout);
            let names = listed.lines().filter_map(|line| line.strip_suffix(": test"));
            // Another command may build in this workspace during the hours that follow.
            let copy = copies.path().join(&suite.name);
            fs::copy(program, &copy)?;
            let build = format!("{:.16} {seed:?}{}", format::hash(&fs::read(&copy)?), inherited_options());
            let before = tests.len();
            tests.extend(names.map(|name| Test {
                suite: suite.name.clone(),
                name: name.to_owned(),
                build: build.clone(),
            }));
            ensure!(tests.len() > before, "the suite `{}` lists no test", suite.name);
            programs.insert(suite.name.as_str(), (suite, copy));
        }
        let journal =
            Mutex::new(Journal::open(&place.scratch.join(format!("mutants-{}.jsonl", suites[0].package)))?);
        let seed = seed.map(|seed| seed.to_string());
        Ok(Self { place, programs, copies, seed, journal, tests, baselines: Vec::new() })
    }

    /// Runs each test on the reference, to learn which mutants need it.
    ///
    /// # Errors
    ///
    /// The reference fails a test.
    pub(super) fn run_reference(&mut self, jobs: usize) -> Result<()> {
        self.baselines = in_jobs(&self.tests, jobs, |_, test| self.baseline(test))?;
        for (suite, _) in self.programs.values() {
            let runs_mutants =
                self.baselines.iter().any(|it| it.test.suite == suite.name && !it.differing.is_empty());
            ensure!(
                runs_mutants,
                "`{}` runs no mutated code; did another command build in `{}`?",
                suite.name,
                self.place.work.display()
            );
        }
        Ok(())
    }

    fn journal(&self) -> MutexGuard<'_, Journal> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn baseline(&self, test: &Test) -> Result<Baseline> {
        if let Some(baseline) = self.journal().baseline(test) {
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
        self.journal().add_baseline(baseline.clone())?;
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

    /// Runs a test on a mutant, and returns its failure. One that the machine may have caused counts only if it repeats, and is not kept.
    fn trial(&self, test: &Test, mutant: &Mutant) -> Result<Option<Failure>> {
        let run = || self.run(test, ("MUTANT", &mutant.number.to_string()));
        let is_doubtful =
            |record: &Record| record.cause.as_ref().is_some_and(|cause| is_suspect(record, cause));
        let mut record = run()?;
        if is_doubtful(&record) {
            record = run()?;
        }
        let cause = record.cause.clone().unwrap_or_default();
        ensure!(
            !is_doubtful(&record) || LIMITS.contains(&&*cause),
            "`{}` of `{}` twice had no verdict for \"{}\" ({cause}); run the command again to continue",
            test.name,
            test.suite,
            mutant.name
        );
        let failure = (!record.passes()).then(|| Failure { cause, detector: record.detector.clone() });
        if !is_doubtful(&record) {
            self.journal().add_result(test, mutant, failure.clone())?;
        }
        Ok(failure)
    }

    /// Returns whether a mutant differs from the reference at all.
    pub(super) fn exists(&self, mutant: &Mutant) -> bool {
        !self.baselines.iter().any(|baseline| baseline.void.contains(&mutant.number))
    }

    /// Runs the tests on the mutant of a seeded bug, until one fails. Those that kill the bug itself come first.
    pub(super) fn fate_of_seeded(&self, mutant: &Mutant, bug: &Bug) -> Result<Fate> {
        let mut tests = Vec::from_iter(&self.tests);
        tests.sort_by_key(|test| (bug.expected.iter().all(|kill| kill.test != test.name), !test.is_search()));
        for test in tests {
            let known = self.journal().result(test, mutant);
            if let Some(failure) = known.map_or_else(|| self.trial(test, mutant), Ok)? {
                return Ok(Fate::Killed { test: test.clone(), failure, is_free: false });
            }
        }
        Ok(Fate::Survived)
    }

    /// Runs the tests in which a mutant makes a difference, until one fails. With `seconds`, it runs only as many as take the reference that long.
    ///
    /// Tests without points come last. Of the others, those come first that are quick, have killed mutants nearby, and belong to the
    /// earliest part that needs the code.
    pub(super) fn fate(&self, mutant: &Mutant, seconds: Option<u16>) -> Result<Fate> {
        let differing = self.baselines.iter().filter(|baseline| baseline.differing.contains(&mutant.number));
        let own_part = differing.clone().next().map(|baseline| &baseline.test.suite);
        let cost = |baseline: &Baseline| {
            let prior = if own_part == Some(&baseline.test.suite) { 0.3 } else { 0.1 };
            let seconds = baseline.seconds + if baseline.test.is_search() { 0.0 } else { RUN_SECONDS };
            seconds / (prior + self.journal().merit(&baseline.test, mutant))
        };
        let mut tests: Vec<(f64, &Baseline)> = differing.map(|baseline| (cost(baseline), baseline)).collect();
        tests.sort_by(|a, b| b.1.counts.cmp(&a.1.counts).then(a.0.total_cmp(&b.0)));
        let mut fate = if tests.is_empty() { Fate::Unreached } else { Fate::Survived };
        let is_graded = tests.iter().any(|(_, it)| !self.programs[&*it.test.suite].0.is_optional);
        let mut left = seconds.map_or(f64::INFINITY, f64::from);
        for (_, Baseline { test, counts, seconds, .. }) in &tests {
            if !counts && is_graded && matches!(fate, Fate::Undecided) {
                break;
            }
            let known = self.journal().result(test, mutant);
            let failure = match known {
                Some(failure) => failure,
                None if left <= 0.0 => {
                    fate = Fate::Undecided;
                    continue;
                }
                None => self.trial(test, mutant)?,
            };
            left -= seconds;
            if let Some(failure) = failure {
                return Ok(Fate::Killed { test: test.clone(), failure, is_free: !counts && is_graded });
            }
        }
        Ok(fate)
    }
}
