//! Runs the suites of seeded bugs: several at a time, and nothing twice.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::{Context, Result, bail};
use format::{Selection, hash};
use serde::{Deserialize, Serialize};

use crate::bugs::{Bug, Kill};
use crate::console::note;
use crate::generate;
use crate::manifest::{self, Suite};
use crate::parallel::in_jobs;
use crate::patched::Work;
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::results::Record;
use crate::suite::{self, Outcome};
use crate::tree::Tree;

/// The way to run bugs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct How {
    /// The number of bugs at a time.
    pub(crate) jobs: usize,
    /// Whether to run only the tests that a bug names. The whole suite also shows which other tests find it.
    pub(crate) named: bool,
    /// Whether to run again what ran on the same bytes before.
    pub(crate) fresh: bool,
    /// Whether to run the same tests on the reference itself first.
    pub(crate) reference: bool,
    /// Whether a line is printed for each bug.
    pub(crate) quiet: bool,
}

/// The results of one run of a suite, kept for the next time.
#[derive(Debug, Serialize, Deserialize)]
struct Kept {
    seconds: f64,
    tests: Vec<Record>,
}

/// Runs the suites of bugs, each on the reference with this one mistake. The results are in the order of the bugs.
///
/// Nothing runs twice on the same bytes, so a run that was killed continues where it was.
///
/// # Errors
///
/// The reference itself does not pass its suites, and a failing test would prove nothing; or a patch does not fit.
pub(crate) fn run_all(root: &Path, bugs: &[Bug], how: How) -> Result<Vec<Kill>> {
    let handout = generate::build(root, &Selection::default())?;
    let reference = solved(&handout)?;
    let suites = manifest::suites(&reference)?;
    let all = bugs.iter().map(|bug| Ok((bug, bug.work(&suites, &reference)?))).collect::<Result<Vec<_>>>()?;
    if how.reference {
        let used: BTreeMap<&str, &Suite> =
            all.iter().map(|(_, work)| (&*work.suite.name, work.suite)).collect();
        for suite in used.values() {
            let kills =
                bugs.iter().filter(|bug| how.named && bug.part == suite.name).flat_map(|bug| &bug.expected);
            let only: BTreeSet<String> = kills.map(|expected| expected.test.clone()).collect();
            reference_passes(root, &reference, suite, &Vec::from_iter(only), how)?;
        }
    }
    let finished = AtomicUsize::new(0);
    in_jobs(&all, how.jobs, |job, (bug, work)| {
        let kill = run_one(root, job, bug, work, how).with_context(|| bug.name.clone())?;
        if !how.quiet {
            let word = if kill.problem().is_none() { "killed" } else { "NOT KILLED" };
            let number = finished.fetch_add(1, Ordering::Relaxed) + 1;
            note(format!("[{number}/{}] {} {word} ({:.1} s)", bugs.len(), kill.bug.name, kill.seconds));
        }
        Ok(kill)
    })
}

fn run_one(root: &Path, job: usize, bug: &Bug, work: &Work<'_>, how: How) -> Result<Kill> {
    let Work { suite, tree } = work;
    let only: Vec<String> =
        bug.expected.iter().filter(|_| how.named).map(|expected| expected.test.clone()).collect();
    let (outcome, seconds) = run_suite(root, job, suite, tree, &only, how.fresh)?;
    Ok(Kill { bug: bug.clone(), outcome, seconds })
}

fn reference_passes(root: &Path, reference: &Tree, suite: &Suite, only: &[String], how: How) -> Result<()> {
    let (outcome, seconds) = run_suite(root, 0, suite, reference, only, how.fresh)?;
    match outcome.all_pass() {
        Ok(details) if how.quiet => drop(details),
        Ok(details) => note(format!("the reference passes {}: {details} ({seconds:.1} s)", suite.name)),
        Err(error) => bail!("the reference itself does not pass `{}`: {error:#}", suite.name),
    }
    Ok(())
}

/// Runs a suite in the workspace of a job, or reads the results of an equal run.
fn run_suite(
    root: &Path,
    job: usize,
    suite: &Suite,
    tree: &Tree,
    only: &[String],
    fresh: bool,
) -> Result<(Outcome, f64)> {
    let place = Place::of_job(root, job)?;
    let kept = kept_in(&place, suite, tree, only);
    if !fresh && let Some(Kept { seconds, tests }) = earlier(&place, suite, tree, only) {
        return Ok((Outcome::Ran(tests), seconds));
    }
    let started = Instant::now();
    tree.sync(&place.work, &is_built)?;
    let outcome = suite::run(&place, suite, only)?;
    let seconds = started.elapsed().as_secs_f64();
    if let Outcome::Ran(tests) = &outcome {
        let text = serde_json::to_vec(&Kept { seconds, tests: tests.clone() })?;
        host::output::replace(&kept, &text).context("cannot keep the results")?;
    }
    Ok((outcome, seconds))
}

/// Returns the results of an earlier run of these tests, or of the whole suite, on the same files.
fn earlier(place: &Place, suite: &Suite, tree: &Tree, only: &[String]) -> Option<Kept> {
    let read =
        |file: PathBuf| fs::read(file).ok().and_then(|bytes| serde_json::from_slice::<Kept>(&bytes).ok());
    read(kept_in(place, suite, tree, only)).or_else(|| {
        let mut whole = read(kept_in(place, suite, tree, &[]))?;
        whole.tests.retain(|record| only.contains(&record.test));
        Some(whole)
    })
}

/// Returns the file for the results of a suite on these files. Tests are functions of the files, so equal files give equal
/// results.
fn kept_in(place: &Place, suite: &Suite, tree: &Tree, only: &[String]) -> PathBuf {
    let key = hash(format!("{} {} {}", tree.hash(), suite.name, only.join(" ")).as_bytes());
    place.scratch.join("kept").join(format!("{}-{}.json", suite.name, &key[..32]))
}
