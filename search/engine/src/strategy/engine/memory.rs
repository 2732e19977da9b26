//! Holds the memory limit against the resident size of the process.
//!
//! A search counts the bytes of its tables, but can only guess those of nodes, and does not see the allocator's overhead. So it also
//! reads the resident size, and lowers the limit on its own count when that nears the real limit.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};

/// Below this limit only the count matters: the program itself would take much of it.
pub const MEASURED_MIN: u64 = 128 << 20;

/// The numbers of scopes that have begun and ended in this process.
static BEGUN: AtomicU64 = AtomicU64::new(0);
static ENDED: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static CURRENT: Cell<Option<Baseline>> = const { Cell::new(None) };
}

#[derive(Clone, Copy)]
struct Baseline {
    /// The resident size before the scope; `None` if it is unknown, or if another scope was open.
    resident: Option<u64>,
    number: u64,
}

impl Baseline {
    /// Returns the resident size, unless it says nothing because another search has run in the process meanwhile. A program that
    /// was small before the search counts as a whole.
    fn used(self, limit: u64) -> Option<u64> {
        let is_alone = BEGUN.load(Ordering::SeqCst) == self.number + 1;
        let before = self.resident.filter(|_| limit >= MEASURED_MIN && is_alone)?;
        Some(host::supervisor::resident()?.saturating_sub(before.saturating_sub(limit / 8)))
    }
}

/// A resident size that the process must stay below.
#[derive(Clone, Copy)]
pub(super) struct Ceiling {
    baseline: Baseline,
    /// The limit of the search.
    limit: u64,
    resident: u64,
}

impl Ceiling {
    pub(super) fn is_reached(self) -> bool {
        self.baseline.used(self.limit).is_some_and(|used| used >= self.resident)
    }
}

/// Searches on one thread that share a limit. The allocator keeps what one of them frees, so they are measured from one baseline.
pub struct Scope {
    baseline: Baseline,
    is_outermost: bool,
}

impl Scope {
    /// Begins a scope, or joins the one that this thread is in.
    pub fn enter() -> Self {
        if let Some(baseline) = CURRENT.get() {
            return Self { baseline, is_outermost: false };
        }
        let ended = ENDED.load(Ordering::SeqCst);
        let number = BEGUN.fetch_add(1, Ordering::SeqCst);
        let baseline =
            Baseline { resident: host::supervisor::resident().filter(|_| number == ended), number };
        CURRENT.set(Some(baseline));
        Self { baseline, is_outermost: true }
    }
}

/// Returns the call by which another thread joins the scope of this one.
pub(crate) fn invitation() -> impl FnOnce() + Send {
    let baseline = CURRENT.get();
    move || CURRENT.set(baseline)
}

impl Drop for Scope {
    fn drop(&mut self) {
        if self.is_outermost {
            CURRENT.set(None);
            ENDED.fetch_add(1, Ordering::SeqCst);
        }
    }
}

/// The memory limit of one search.
pub(crate) struct Gauge {
    pub(crate) limit: u64,
    scope: Scope,
    /// The limit on the search's own count.
    counted: AtomicU64,
    /// The resident size at which that is lowered next.
    alarm: AtomicU64,
}

impl Gauge {
    pub(crate) fn new(limit: u64) -> Self {
        // The rest is for one more round, and for a table that doubles in it.
        let gauge =
            Self { limit, scope: Scope::enter(), counted: limit.into(), alarm: (limit / 8 * 7).into() };
        gauge.alarm.fetch_max(gauge.used().unwrap_or(0) + limit / 64, Ordering::Relaxed);
        gauge
    }

    fn used(&self) -> Option<u64> {
        self.scope.baseline.used(self.limit)
    }

    /// Returns the size at which a round must be given up. An earlier search may have left the process above the limit.
    pub(super) fn ceiling(&self) -> Ceiling {
        let resident = self.limit.saturating_add(self.limit / 16).max(self.alarm.load(Ordering::Relaxed));
        Ceiling { baseline: self.scope.baseline, limit: self.limit, resident }
    }

    /// Returns whether a search that counts `bytes` must stop, or spill if it `spills`.
    pub(crate) fn is_full(&self, bytes: u64, spills: bool) -> bool {
        if let Some(used) = self.used().filter(|used| *used >= self.alarm.load(Ordering::Relaxed)) {
            self.alarm.store(used + self.limit / 64, Ordering::Relaxed);
            // Just after a spill the count is low, and says little about the room for states.
            let least = if spills { self.counted.load(Ordering::Relaxed) / 8 * 7 } else { 0 };
            self.counted.fetch_min(bytes.max(least), Ordering::Relaxed);
            return true;
        }
        bytes >= self.counted.load(Ordering::Relaxed)
    }

    /// Returns whether the process is past the limit, so that spilling has not helped.
    pub(crate) fn is_exceeded(&self) -> bool {
        self.used().is_some_and(|used| used >= self.limit + self.limit / 16)
    }

    /// Returns the bytes that a search which counts `bytes` may still allocate.
    pub(crate) fn room(&self, bytes: u64) -> u64 {
        self.limit.saturating_sub(bytes.max(self.used().unwrap_or(0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invited_thread_opens_no_scope_of_its_own() {
        let outer = Scope::enter();
        let join = invitation();
        let inner = std::thread::spawn(|| {
            join();
            Scope::enter().baseline.number
        });
        assert_eq!(inner.join().unwrap(), outer.baseline.number);
    }
}
