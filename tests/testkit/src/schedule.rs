//! Runs tests side by side, and hands over their results in order.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::ops::ControlFlow;
use std::sync::{Mutex, mpsc};
use std::thread;

use host::supervisor::CancelToken;

use crate::context::locked;

/// Returns the number of tests that the machine can run at a time, if each may use `memory_mib` and all together `cores`.
pub(crate) fn jobs_of_machine(memory_mib: u64, cores: Option<usize>) -> usize {
    let available = thread::available_parallelism().map_or(1, NonZero::get);
    jobs(
        cores.map_or(available, |cores| cores.min(available)),
        host::supervisor::limit_of_machine() >> 20,
        memory_mib,
    )
}

fn jobs(cores: usize, available_mib: u64, memory_mib: u64) -> usize {
    let fitting = usize::try_from(available_mib / memory_mib.max(1)).unwrap_or(usize::MAX);
    cores.min(fitting).max(1)
}

/// Does the work for `0..count` on `jobs` threads, and delivers the results in ascending order on this one. If `deliver` breaks, the
/// work that is running gets canceled, and its results are dropped.
///
/// A suite has its longest tests at its end. So one thread begins there, or the last test would run alone.
pub(crate) fn in_order<T: Send>(
    count: usize,
    jobs: usize,
    work: impl Fn(usize, &CancelToken) -> T + Sync,
    mut deliver: impl FnMut(usize, T) -> ControlFlow<()>,
) {
    let cancel = CancelToken::default();
    if jobs <= 1 {
        let _stopped = (0..count).try_for_each(|number| deliver(number, work(number, &cancel)));
        return;
    }

    let waiting = Mutex::new(0..count);
    let take = |from_end: bool| {
        let mut waiting = locked(&waiting);
        let next = if from_end { waiting.next_back() } else { waiting.next() };
        next.filter(|_| !cancel.is_canceled())
    };

    thread::scope(|scope| {
        let (sender, results) = mpsc::channel();
        for job in 0..jobs.min(count) {
            let (sender, take, work, cancel) = (sender.clone(), &take, &work, &cancel);
            scope.spawn(move || {
                while let Some(number) = take(job == 1) {
                    let _stopped = sender.send((number, work(number, cancel)));
                }
            });
        }
        drop(sender);

        let mut early = BTreeMap::new();
        let mut next = 0;
        for (number, result) in results {
            early.insert(number, result);
            while let Some(result) = early.remove(&next) {
                if deliver(next, result).is_break() {
                    return cancel.cancel();
                }
                next += 1;
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn cores_and_memory_both_limit_the_jobs() {
        assert_eq!([jobs(8, 32_000, 2048), jobs(8, 5_000, 2048), jobs(8, 900, 2048)], [8, 2, 1]);
    }

    #[test]
    fn the_last_runs_beside_the_first_and_is_delivered_last() {
        let both = Barrier::new(2);
        let work = |number: usize, _: &CancelToken| {
            if number == 0 || number == 5 {
                both.wait();
            }
            10 * number
        };

        let mut delivered = Vec::new();
        in_order(6, 2, work, |number, result| {
            delivered.push((number, result));
            ControlFlow::Continue(())
        });
        assert_eq!(delivered, Vec::from_iter((0..6).map(|number| (number, 10 * number))));
    }

    #[test]
    fn a_break_cancels_the_rest() {
        let work = |number: usize, cancel: &CancelToken| {
            while number > 0 && !cancel.is_canceled() {
                thread::yield_now();
            }
        };

        for jobs in [1, 3] {
            let mut delivered = Vec::new();
            in_order(9, jobs, work, |number, ()| {
                delivered.push(number);
                ControlFlow::Break(())
            });
            assert_eq!(delivered, [0]);
        }
    }
}
