//! Measures the time that counts towards a limit, so that a busy machine fails no test.

use std::num::NonZero;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::os::usage;

/// The shortest time between two samples. The kernel reports CPU time in ticks of 10 ms.
const LAP: Duration = Duration::from_millis(50);

/// The most that one sample charges a blocked process: after a longer gap, the observer was suspended too.
const BLOCKED_MAX: Duration = Duration::from_millis(500);

/// The greatest slowdown that is excused, so that a process that starves itself still reaches its limit.
const SLOWDOWN_MAX: u32 = 50;

/// The CPU time of a process per busy core, plus the wall-clock time for which all its threads were blocked.
///
/// This approximates the wall-clock time on an idle machine: waiting for a core or a disk does not count. It is sampled, so
/// [`elapsed`](Self::elapsed) must be called several times a second while the process may be blocked. Windows does not tell how many
/// cores a process wants, so there it counts as one.
#[derive(Debug)]
pub struct Stopwatch {
    /// `None` for this process.
    pid: Option<u32>,
    /// The time of the last sample, and the CPU time until then.
    last: Option<(Instant, Option<Duration>)>,
    elapsed: Duration,
}

impl Stopwatch {
    /// Returns a stopwatch for the other threads of this process. It starts when it is first read.
    pub fn of_this_process() -> Self {
        Self { pid: None, last: None, elapsed: Duration::ZERO }
    }

    /// Returns a stopwatch for another process. It starts when it is first read.
    pub(crate) fn of(pid: u32) -> Self {
        Self { pid: Some(pid), ..Self::of_this_process() }
    }

    /// Returns the time that has counted so far.
    pub fn elapsed(&mut self) -> Duration {
        if self.last.is_some_and(|(at, _)| at.elapsed() < LAP) {
            return self.elapsed;
        }

        let now = Instant::now();
        let sample = usage::sample(self.pid.unwrap_or_else(std::process::id));
        if let Some((at, before)) = self.last.replace((now, sample.map(|sample| sample.cpu))) {
            let sample = sample.zip(before);
            let cpu = sample.map_or(Duration::ZERO, |(sample, before)| sample.cpu.saturating_sub(before));
            let runnable = match sample.and_then(|(sample, _)| sample.runnable) {
                // The observer does not count.
                Some(threads) => threads.saturating_sub(self.pid.is_none().into()),
                None => u32::from(!cpu.is_zero()),
            };
            self.elapsed += charge(now - at, cpu, runnable.min(cores()));
        }
        self.elapsed
    }

    /// Waits for another thread of this process for at most `limit`. `poll` waits for the given time, and returns its result if
    /// there is one.
    pub fn wait<T>(limit: Duration, mut poll: impl FnMut(Duration) -> Option<T>) -> Option<T> {
        let mut watch = Self::of_this_process();
        loop {
            let result = poll(LAP);
            if result.is_some() || watch.elapsed() >= limit {
                return result;
            }
        }
    }
}

/// Returns the part of a lap that counts, for a process that wants `cores` at its end.
fn charge(wall: Duration, cpu: Duration, cores: u32) -> Duration {
    let awake = wall.min(BLOCKED_MAX);
    let least = if cores == 0 { awake } else { awake / SLOWDOWN_MAX };
    (cpu / cores.max(1)).clamp(least, wall)
}

fn cores() -> u32 {
    static CORES: OnceLock<usize> = OnceLock::new();
    let cores = CORES.get_or_init(|| std::thread::available_parallelism().map_or(1, NonZero::get));
    u32::try_from(*cores).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_for_a_core_is_free_and_being_blocked_is_not() {
        let ms = Duration::from_millis;
        for (wall, cpu, cores, counts) in [
            (100, 100, 1, 100),
            (100, 400, 4, 100),
            (100, 10, 1, 10),
            (100, 40, 4, 10),
            (100, 0, 0, 100),
            (100, 0, 1, 2),
            (60_000, 0, 0, 500),
        ] {
            assert_eq!(
                charge(ms(wall), ms(cpu), cores),
                ms(counts),
                "{wall} ms, {cpu} ms of CPU, {cores} cores"
            );
        }
    }

    #[test]
    #[cfg(unix)]
    fn a_busy_thread_is_seen() {
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let busy = std::thread::spawn(move || while stopped.try_recv().is_err() {});
        let nothing = Stopwatch::wait(2 * LAP, |pause| {
            std::thread::sleep(pause);
            None::<()>
        });
        let sample = usage::sample(std::process::id()).unwrap();
        stop.send(()).unwrap();
        busy.join().unwrap();
        assert!(nothing.is_none() && sample.runnable >= Some(2));
    }
}
