//! Notes whether the premise of an implication ever holds. If it does not, the implication has decided nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::Predicate;

/// The premise of [`Predicate::implies`]. Searches may share it, so it counts them instead of being reset.
#[derive(Debug)]
pub(super) struct Premise {
    name: String,
    watches: AtomicU64,
    /// The number of watches that had begun when it last held.
    held: AtomicU64,
}

impl Premise {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), watches: AtomicU64::new(0), held: AtomicU64::new(0) }
    }

    pub(super) fn note_that_it_holds(&self) {
        // A write would take the cache line from the other threads.
        let watches = self.watches.load(Relaxed);
        if self.held.load(Relaxed) < watches {
            self.held.fetch_max(watches, Relaxed);
        }
    }

    /// Returns the number of the new watch.
    fn begin_watch(&self) -> u64 {
        self.watches.fetch_add(1, Relaxed) + 1
    }

    fn has_held_since(&self, watch: u64) -> bool {
        self.held.load(Relaxed) >= watch
    }
}

/// The premises of a predicate that have not held since some moment.
#[derive(Debug)]
pub struct PremiseWatch(Vec<(Arc<Premise>, u64)>);

impl PremiseWatch {
    /// Begins to watch a predicate that is an implication, or a conjunction with some.
    pub fn new(predicate: &Predicate) -> Self {
        Self(
            predicate.0.premises.iter().map(|premise| (Arc::clone(premise), premise.begin_watch())).collect(),
        )
    }

    /// Ignores the premises that hold from now until [`resume`](Self::resume).
    pub fn pause(&mut self) {
        self.0.retain(|(premise, watch)| !premise.has_held_since(*watch));
    }

    /// Watches again after a [`pause`](Self::pause).
    pub fn resume(&mut self) {
        for (premise, watch) in &mut self.0 {
            *watch = premise.begin_watch();
        }
    }

    /// Returns the name of a premise that has not held.
    pub fn unmet(&self) -> Option<&str> {
        let unmet = self.0.iter().find(|(premise, watch)| !premise.has_held_since(*watch));
        unmet.map(|(premise, _)| premise.name.as_str())
    }
}
