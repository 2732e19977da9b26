//! The time that does not count towards `max_time`: the waits for code that hangs on an input which may be impossible.
//!
//! Such a wait is longer than many limits, and would leave nothing for the search that takes over. All clocks of a query run on its
//! caller's thread.

use std::cell::RefCell;
use std::ops::Range;
use std::time::{Duration, Instant};

thread_local! {
    static WAITS: RefCell<Vec<Range<Instant>>> = const { RefCell::new(Vec::new()) };
}

/// Exempts the time since `begun` from all limits, if it is long enough to include the wait for a handler.
pub(crate) fn waive_hang(begun: Instant, handler_time: Duration) {
    if begun.elapsed() >= handler_time {
        WAITS.with_borrow_mut(|waits| waits.push(begun..Instant::now()));
    }
}

/// Returns the time since `begun` that counts.
pub fn charged(begun: Instant) -> Duration {
    let waived = WAITS.with_borrow(|waits| {
        waits.iter().filter(|wait| wait.start >= begun).map(|wait| wait.end - wait.start).sum()
    });
    begun.elapsed().saturating_sub(waived)
}
