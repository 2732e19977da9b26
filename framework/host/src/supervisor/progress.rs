//! The progress that a running search reports, and the switch that ends it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The progress of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Progress {
    /// The states found so far.
    pub states: u64,
    /// The depth of the states that are being found now.
    pub depth: u32,
    /// The number of states in the level that is being expanded; 0 in a random search.
    pub frontier: u64,
    /// The number of those that are expanded already; 0 in a random search.
    pub expanded: u64,
    /// The random probes finished so far; 0 in a breadth-first search.
    pub probes: u64,
    /// The bytes in use.
    pub bytes: u64,
    /// The bytes at which the search ends.
    pub max_bytes: u64,
    /// The time since the search began.
    pub elapsed: Duration,
}

/// Called with the progress of a search.
pub type ProgressCallback = Arc<dyn Fn(&Progress) + Send + Sync>;

/// A switch that ends a search from another thread; clones share it.
#[derive(Clone, Debug, Default)]
pub struct CancelToken(Arc<AtomicBool>);

impl CancelToken {
    /// Asks the searches that have this token to end soon.
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Returns whether [`cancel`](Self::cancel) was called.
    pub fn is_canceled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
