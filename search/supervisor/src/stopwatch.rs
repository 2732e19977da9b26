//! Measures the time that counts towards a limit, so that a busy machine fails no test.

use std::fs;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// The shortest time between two samples. The kernel reports CPU time in ticks of 10 ms.
const LAP: Duration = Duration::from_millis(50);

/// The most that one sample charges a blocked process: after a longer gap, the observer was suspended too.
const BLOCKED_MAX: Duration = Duration::from_millis(500);

/// The greatest slowdown that is excused, so that a process that starves itself still reaches its limit.
const SLOWDOWN_MAX: u32 = 50;

/// The CPU time of a process per busy core, plus the wall-clock time for which all its threads were blocked.
///
/// This approximates the wall-clock time on an idle machine: waiting for a core or a disk does not count. It is sampled, so
/// [`elapsed`](Self::elapsed) must be called several times a second while the process may be blocked. Without Linux's `/proc`
/// it is wall-clock time.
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
    pub fn of(pid: u32) -> Self {
        Self { pid: Some(pid), ..Self::of_this_process() }
    }

    /// Returns the time that has counted so far.
    pub fn elapsed(&mut self) -> Duration {
        if self.last.is_some_and(|(at, _)| at.elapsed() < LAP) {
            return self.elapsed;
        }
        let (now, sample) = (Instant::now(), Sample::of(self.pid));
        if let Some((at, before)) = self.last.replace((now, sample.map(|sample| sample.cpu))) {
            let (cpu, runnable) = match sample.zip(before) {
                Some((sample, before)) => (sample.cpu.saturating_sub(before), sample.runnable),
                None => (Duration::ZERO, 0),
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

/// The kernel's statistics of a process.
#[derive(Clone, Copy)]
struct Sample {
    cpu: Duration,
    /// The threads that run or wait for a core or a disk, except the observer.
    runnable: u32,
}

impl Sample {
    fn of(pid: Option<u32>) -> Option<Self> {
        // In a PID namespace, `/proc` may be that of the parent, where the number means another process.
        if fs::read_link("/proc/self").ok()? != Path::new(&std::process::id().to_string()) {
            return None;
        }
        let folder = PathBuf::from(format!("/proc/{}", pid.unwrap_or_else(std::process::id)));
        let threads = fs::read_dir(folder.join("task")).ok()?.flatten();
        let runnable = threads.filter(|thread| matches!(stat(&thread.path()), Some(('R' | 'D', _))));
        let runnable = u32::try_from(runnable.count()).ok()?.saturating_sub(pid.is_none().into());
        let ticks_per_second = u32::try_from(rustix::param::clock_ticks_per_second()).ok()?;
        Some(Self { cpu: Duration::from_secs(stat(&folder)?.1).checked_div(ticks_per_second)?, runnable })
    }
}

/// Returns the state of a process or thread, and its user and system time in ticks; see `proc_pid_stat(5)`.
fn stat(folder: &Path) -> Option<(char, u64)> {
    let bytes = fs::read(folder.join("stat")).ok()?;
    // The name before the fields may contain any byte.
    let mut fields = str::from_utf8(bytes.rsplit(|byte| *byte == b')').next()?).ok()?.split_whitespace();
    let state = fields.next()?.chars().next()?;
    let (user, system): (u64, u64) = (fields.nth(10)?.parse().ok()?, fields.next()?.parse().ok()?);
    Some((state, user + system))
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
    #[cfg(target_os = "linux")]
    fn a_busy_thread_is_seen() {
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let busy = std::thread::spawn(move || while stopped.try_recv().is_err() {});
        let nothing = Stopwatch::wait(2 * LAP, |pause| {
            std::thread::sleep(pause);
            None::<()>
        });
        let sample = Sample::of(None).unwrap();
        stop.send(()).unwrap();
        busy.join().unwrap();
        assert!(nothing.is_none() && sample.runnable >= 1);
    }
}
