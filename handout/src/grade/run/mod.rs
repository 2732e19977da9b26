//! Compiles and tests work in a sandbox, and caches the results.

pub(super) mod build;
mod dependencies;
pub(super) mod exam;
mod lines;
pub(super) mod machine;
mod one;
pub(super) mod prepare;
mod settle;
pub(super) mod slot;
pub(super) mod time;
pub(super) mod traces;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;

use anyhow::Result;
use format::Files;

use crate::console::note;
use crate::grade::folder::Folder;
use crate::grade::store::grades::{Conditions, Tests, total};
use crate::grade::store::results::Results;
use crate::grade::store::work;
use crate::parallel::{in_jobs, locked};
use exam::Exam;

/// Everything that a machine needs to run tests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup<'a> {
    pub(crate) folder: &'a Folder,
    pub(crate) exam: &'a Exam,
    pub(crate) conditions: &'a Conditions,
    pub(crate) jobs: usize,
}

/// Runs the suites of an exam.
pub(crate) trait Tester: Sync {
    /// Returns the tests that the suites have.
    fn tests(&self) -> &Tests;

    /// Runs a task as one of the jobs, and puts the result of each suite into the cache.
    ///
    /// # Errors
    ///
    /// The grader or its sandbox failed, which is not the fault of the work.
    fn test(&self, job: usize, task: &Task, files: &Files, results: Results<'_>) -> Result<()>;
}

/// Makes a [`Tester`].
pub(crate) type Prepare<'p> = &'p dyn for<'a> Fn(Setup<'a>) -> Result<Box<dyn Tester + 'a>>;

/// Work with the suites that have yet to run on it.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    /// The name of a submission that has this work.
    pub(crate) name: String,
    pub(crate) hash: String,
    pub(crate) suites: Vec<String>,
}

/// Runs the tasks. Returns the errors of those that could not run, by name.
pub(crate) fn all(
    tasks: &[Task],
    tester: &dyn Tester,
    results: Results<'_>,
    jobs: usize,
) -> Result<BTreeMap<String, String>> {
    let failures = Mutex::new(BTreeMap::new());
    in_jobs(tasks.iter().enumerate(), jobs, |job, (at, task)| {
        let started = Instant::now();
        let files =
            work::read(results.folder, &task.hash).ok_or_else(|| anyhow::anyhow!("its files are gone"));
        if let Err(error) = files.and_then(|files| tester.test(job, task, &files, results)) {
            note(format!("{}: not tested: {error:#}", task.name));
            locked(&failures).insert(task.name.clone(), format!("{error:#}"));
            return Ok(());
        }

        let suites = results.grading.suites.keys().filter_map(|suite| results.get(&task.hash, suite));
        let earned = total(suites.flat_map(|suite| suite.tests).map(|record| record.earned));
        let points = format!("{earned:>6} of {} points", results.grading.points());
        let seconds = started.elapsed().as_secs();
        note(format!("[{} of {}] {:24} {points} ({seconds} s)", at + 1, tasks.len(), task.name));
        Ok(())
    })?;
    Ok(locked(&failures).clone())
}
