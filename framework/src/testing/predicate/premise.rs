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
}

/// The premises of a predicate, from some moment on.
#[derive(Debug)]
pub struct PremiseWatch(Vec<(Arc<Premise>, u64)>);

impl PremiseWatch {
    /// Begins to watch a predicate that is an implication, or a conjunction with some.
    pub fn new(predicate: &Predicate) -> Self {
        let begin = |premise: &Arc<Premise>| (Arc::clone(premise), premise.watches.fetch_add(1, Relaxed) + 1);
        Self(predicate.0.premises.iter().map(begin).collect())
    }

    /// Returns the name of a premise that has not held since.
    pub fn unmet(&self) -> Option<&str> {
        let unmet = self.0.iter().find(|(premise, watch)| premise.held.load(Relaxed) < *watch);
        unmet.map(|(premise, _)| premise.name.as_str())
    }
}
