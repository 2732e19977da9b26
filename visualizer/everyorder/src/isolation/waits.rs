//! Advances the clock of an isolated thread whose code waits for it: by spinning, by sleeping, or in a timed wait.

use std::time::Duration;

use crate::isolation::environment::{PATIENCE, Patience, Reads, add_reads, pass};

/// The reads of the clock for each step that it takes by itself. Ordinary code stays far below, so its times do not depend on how often a
/// logger or an allocator reads the clock.
const READS_PER_STEP: u64 = 1_000;

/// The steps are whole milliseconds, and grow with the fourth power of their number over this: a second takes 450 steps, and an hour 2,400.
const STEPS_SCALE: u64 = 256;
const STEP_MAX: Duration = Duration::from_secs(3_600);

/// The CPU time after which a busy wait is cut short, well before its handler counts as hung.
/// It is checked once in so many reads.
const SPIN_MAX: Duration = Duration::from_secs(1);
const READS_PER_CHECK: u64 = 50;

/// The real time that all timed waits of a call leave to another thread for ending them.
const GRACE: Duration = Duration::from_millis(20);

/// After this many waits, or with one of this length, a call is taken never to end. It then waits in real time, which needs no CPU.
const WAITS_MAX: u64 = 100_000;
const FOREVER: Duration = Duration::from_secs(365 * 24 * 3_600);

/// Counts a read of the clock.
pub(crate) fn before_read(cpu_time: impl FnOnce() -> Duration) {
    add_reads(Reads { count: 1, ..Reads::default() });
    let reads = PATIENCE.get().reads + 1;
    PATIENCE.set(Patience { reads, ..PATIENCE.get() });
    if reads.is_multiple_of(READS_PER_CHECK) {
        let now = cpu_time();
        let began = PATIENCE.get().began.unwrap_or(now);
        PATIENCE.set(Patience { began: Some(began), ..PATIENCE.get() });
        if now > began + SPIN_MAX {
            add_reads(Reads { slow_wait: true, ..Reads::default() });
            pass(STEP_MAX);
        }
    }
    if reads.is_multiple_of(READS_PER_STEP) {
        let millis = (reads / READS_PER_STEP).saturating_pow(4) / STEPS_SCALE.pow(4);
        pass(Duration::from_millis(millis.max(1)).min(STEP_MAX));
    }
}

/// Returns the real time that a wait of this length may take.
pub(crate) fn real_length(length: Duration, can_be_woken: bool) -> Duration {
    let Patience { waits, waited, .. } = PATIENCE.get();
    if waits >= WAITS_MAX || length >= FOREVER {
        return length;
    }
    let real = if can_be_woken { length.min(GRACE - waited) } else { Duration::ZERO };
    PATIENCE.set(Patience { waits: waits + 1, waited: waited + real, ..PATIENCE.get() });
    real
}
