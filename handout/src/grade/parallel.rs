//! Spreads work on the submissions over threads.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::console::note;

/// Works through some items with this number of jobs. The work gets the number of its job.
pub(super) fn each<T>(items: impl Iterator<Item = T> + Send, jobs: usize, work: impl Fn(usize, T) + Sync) {
    let items = Mutex::new(items);
    let (next, work) = (|| locked(&items).next(), &work);
    std::thread::scope(|scope| {
        for job in 0..jobs {
            scope.spawn(move || std::iter::from_fn(next).for_each(|item| work(job, item)));
        }
    });
}

/// Works through some items on all cores, and reports every tenth one and the last.
pub(super) fn with_progress<T: Send>(what: &str, items: Vec<T>, work: impl Fn(T) + Sync) {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let (all, done) = (items.len(), Mutex::new(0));
    each(items.into_iter(), cores.min(all), |_, item| {
        work(item);
        let mut done = locked(&done);
        *done += 1;
        if *done % 10 == 0 || *done == all {
            note(format!("{what}: {done} of {all}"));
        }
    });
}

pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
