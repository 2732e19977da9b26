//! Spreads work over threads.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Result, anyhow};

use crate::console::note;

/// Maps items on `jobs` threads, keeping their order. `work` gets the number of its job, which selects a workspace. A job ends at
/// its first error.
pub(crate) fn in_jobs<T, R: Send>(
    items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator + Send>,
    jobs: usize,
    work: impl Fn(usize, T) -> Result<R> + Sync,
) -> Result<Vec<R>> {
    let items = items.into_iter();
    let jobs = jobs.max(1).min(items.len());
    let items = Mutex::new(items.enumerate());
    let done = Mutex::new(BTreeMap::new());

    let run_job = &|job: usize| -> Result<()> {
        loop {
            let Some((place, item)) = locked(&items).next() else { return Ok(()) };
            let result = work(job, item)?;
            locked(&done).insert(place, result);
        }
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..jobs).map(|job| scope.spawn(move || run_job(job))).collect();
        for thread in threads {
            thread.join().map_err(|_| anyhow!("a job panicked; this is a bug in this program"))??;
        }
        anyhow::Ok(())
    })?;

    Ok(done.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect())
}

/// Maps items on all cores, and reports every tenth one and the last.
pub(crate) fn with_progress<T: Send, R: Send>(
    what: &str,
    items: Vec<T>,
    work: impl Fn(T) -> R + Sync,
) -> Result<Vec<R>> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let all = items.len();
    let done = Mutex::new(0_usize);
    in_jobs(items, cores, |_, item| {
        let result = work(item);
        let mut done = locked(&done);
        *done += 1;
        if done.is_multiple_of(10) || *done == all {
            note(format!("{what}: {done} of {all}"));
        }
        Ok(result)
    })
}

pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
