//! Reports that a slow task is still running.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// A thread that speaks at given times, until this value is dropped.
#[derive(Debug)]
pub struct Reminder {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Reminder {
    /// Calls `remind` with each of the ascending `times`, once that much has passed.
    #[must_use]
    pub fn start(
        times: impl IntoIterator<Item = Duration> + Send + 'static,
        remind: impl Fn(Duration) + Send + 'static,
    ) -> Self {
        let began = Instant::now();
        let (stop, stopped) = mpsc::channel();
        let thread = thread::Builder::new().spawn(move || {
            for time in times {
                match stopped.recv_timeout(time.saturating_sub(began.elapsed())) {
                    Err(RecvTimeoutError::Timeout) => remind(time),
                    _ => return,
                }
            }
        });

        // The work must not fail for lack of this thread.
        Self { stop, thread: thread.ok() }
    }
}

impl Drop for Reminder {
    /// Waits for the thread, so that no reminder follows the result.
    fn drop(&mut self) {
        let _has_ended = self.stop.send(());
        let _has_panicked = self.thread.take().map(JoinHandle::join);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speaks_at_each_time_until_it_is_dropped() {
        let times = [Duration::ZERO, Duration::from_nanos(1), Duration::MAX];
        let (say, said) = mpsc::channel();
        let reminder = Reminder::start(times, move |time| say.send(time).unwrap());
        assert_eq!(Vec::from_iter(said.iter().take(2)), times[..2]);

        drop(reminder);
        assert_eq!(said.try_recv(), Err(mpsc::TryRecvError::Disconnected));
    }
}
