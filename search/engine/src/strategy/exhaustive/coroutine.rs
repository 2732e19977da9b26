//! A search on a thread of its own, which runs only while its caller waits.
//!
//! Two searches can then take turns without returning. The thread can also be abandoned, since properties may loop forever on states
//! that the system cannot reach.

use std::thread::JoinHandle;
use std::time::Duration;

use host::supervisor::Stopwatch;

use crate::model::audit;
use crate::model::channel::{self, Receiver, RecvTimeoutError, Sender};
use crate::model::pool::STACK_BYTES;
use crate::strategy::engine::memory;

/// Hands a report to the caller, and waits for the next turn. Returns whether it gets one.
pub(super) type Yield<'a, T> = &'a dyn Fn(T) -> bool;

/// The handle of a search that reports a `T` after each turn. Dropping it ends the search.
pub(super) struct Coroutine<T> {
    turns: Sender<()>,
    reports: Receiver<T>,
    /// `None` once it is abandoned.
    thread: Option<JoinHandle<()>>,
}

impl<T: Send + 'static> Coroutine<T> {
    /// Returns `None` if the system has no thread for it.
    pub(super) fn start(name: &str, search: impl FnOnce(Yield<'_, T>) + Send + 'static) -> Option<Self> {
        let (turns, next_turn) = channel::unbounded();
        let (report, reports) = channel::unbounded();
        let share_memory_limit = memory::invitation();
        let inherit_audits = audit::inheritance();

        let run = move || {
            share_memory_limit();
            inherit_audits();
            if next_turn.recv().is_ok() {
                search(&|value| report.send(value).is_ok() && next_turn.recv().is_ok());
            }
        };

        let builder = std::thread::Builder::new().name(name.to_owned()).stack_size(STACK_BYTES);
        let thread = builder.spawn(run).ok()?;
        Some(Self { turns, reports, thread: Some(thread) })
    }

    /// Runs one turn. Returns `None` if the search has ended, or has not reported within `limit`.
    pub(super) fn resume(&mut self, limit: Duration) -> Option<T> {
        // If the thread has ended, the other channel says so.
        let _ = self.turns.send(());
        let answer = Stopwatch::wait(limit, |pause| match self.reports.recv_timeout(pause) {
            Err(RecvTimeoutError::Timeout) => None,
            answer => Some(answer),
        });

        match answer {
            Some(Ok(report)) => return Some(report),
            Some(Err(_)) => {
                if let Some(Err(panic)) = self.thread.take().map(JoinHandle::join) {
                    std::panic::resume_unwind(panic);
                }
            }
            None => self.thread = None,
        }
        None
    }
}

impl<T> Drop for Coroutine<T> {
    /// Waits until the memory of the search is free, since the next search is measured with it.
    fn drop(&mut self) {
        // Closes the channel.
        self.turns = channel::unbounded().0;
        let _has_reported = self.thread.take().map(JoinHandle::join);
    }
}
