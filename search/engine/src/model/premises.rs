//! Notes which invariants are implications whose premise has not held in a search.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use framework::testing::Predicate;
use framework::testing::predicate::PremiseWatch;

/// Some invariants, each with its watch. Its clones share them.
#[derive(Clone, Debug, Default)]
pub struct Premises(Arc<Mutex<Vec<(Predicate, PremiseWatch)>>>);

impl Premises {
    pub(crate) fn watch(invariants: &[Predicate]) -> Self {
        let watches = invariants.iter().map(|invariant| (invariant.clone(), PremiseWatch::new(invariant)));
        Self(Arc::new(Mutex::new(watches.collect())))
    }

    /// Watches the same invariants for another search.
    pub(crate) fn anew(&self) -> Self {
        Self::watch(&Vec::from_iter(self.watches().iter().map(|(invariant, _)| invariant.clone())))
    }

    /// Runs a part of another search, whose states do not count.
    pub(crate) fn ignoring<T>(&self, other: impl FnOnce() -> T) -> T {
        self.watches().iter_mut().for_each(|(_, watch)| watch.pause());
        let result = other();
        self.watches().iter_mut().for_each(|(_, watch)| watch.resume());
        result
    }

    /// Returns the name of each such invariant, with that of its premise.
    pub fn unmet(&self) -> Vec<(String, String)> {
        let watches = self.watches();
        let unmet = watches.iter().filter_map(|(invariant, watch)| Some((invariant.name(), watch.unmet()?)));
        unmet.map(|(invariant, premise)| (invariant.to_owned(), premise.to_owned())).collect()
    }

    fn watches(&self) -> MutexGuard<'_, Vec<(Predicate, PremiseWatch)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
