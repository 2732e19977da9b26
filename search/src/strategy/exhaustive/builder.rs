//! The public way to run an exhaustive search without a query.

use super::partial_order::PartialOrder;
use super::weaker::{Weakening, Weaker, WeakerSearches};
use super::{Exhaustive, Searched};
use crate::config::Config;
use crate::model::state::State;
use crate::settings::Settings;
use crate::storage::disk::{Disk, DiskError};
use crate::storage::peers::{Lost, Peers};

/// A breadth-first search with options beyond its [`Settings`].
///
/// ```
/// # fn check(start: search::State, settings: search::Settings) {
/// let searched = search::BreadthFirst::new(&settings).reduce(true).run(&[start]);
/// assert_eq!(searched.results.verdict, search::Verdict::Exhausted);
/// # }
/// ```
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct BreadthFirst<'s> {
    settings: &'s Settings,
    reduce: bool,
    max_handler_calls: u64,
}

impl<'s> BreadthFirst<'s> {
    /// Prepares the search that [`bfs_from`](crate::bfs_from) runs.
    pub fn new(settings: &'s Settings) -> Self {
        Self { settings, reduce: false, max_handler_calls: u64::MAX }
    }

    /// Sets whether a state is dropped when another has the same local states and at least its messages.
    ///
    /// An exhausted search has still checked every reachable tuple of local states, and every step between two of them. If
    /// that is not enough for the settings (a predicate reads the network, depth is limited, deadlocks are looked for), the
    /// search runs without the reduction, and [`Searched::reduction`] says why.
    ///
    /// Traces are real and minimized, but need not be the shortest; of several findings, another may come first. Depths
    /// leave out steps that only send. A spent budget leaves no depth complete, and a missed goal has no nearest state.
    pub fn reduce(self, reduce: bool) -> Self {
        Self { reduce, ..self }
    }

    /// Limits the work: soon after this many handler calls, at the same point on every machine, the search ends as if its
    /// budget of states were spent. In a narrow, deep space, calls grow with the square of the states.
    pub fn max_handler_calls(self, calls: u64) -> Self {
        Self { max_handler_calls: calls, ..self }
    }

    /// Searches in memory.
    ///
    /// # Panics
    ///
    /// As [`bfs_from`](crate::bfs_from).
    pub fn run(self, starts: &[State]) -> Searched {
        self.configured(starts, |search| search.run(starts, &mut |_| true))
    }

    /// Searches with other processes, as [`bfs_with`](crate::bfs_with).
    ///
    /// # Errors
    ///
    /// When one of them exits, or computes something else.
    pub fn run_with(self, starts: &[State], peers: &Peers) -> Result<Searched, Lost> {
        self.configured(starts, |search| search.run_with(starts, peers))
    }

    /// Searches with checkpoints, as [`bfs_on_disk`](crate::bfs_on_disk). A reduced search does not spill: its states must fit into memory.
    ///
    /// # Errors
    ///
    /// When the files cannot be used, or the search in the folder is not this one.
    pub fn run_on_disk(self, starts: &[State], disk: &Disk) -> Result<Searched, DiskError> {
        self.configured(starts, |search| search.run_on_disk(starts, disk))
    }

    /// Returns the proof on weaker links alone, if there is one. Tests use it, since their systems are too small for `auto` to try.
    #[doc(hidden)]
    pub fn prove_on(self, weakening: Weakening, starts: &[State]) -> Option<Searched> {
        self.configured(starts, |search| {
            let starts = &State::with_crashes_in_init(starts, search.settings);
            let options = Weaker { weakenings: &[weakening], ..Weaker::default() };
            let mut weaker = WeakerSearches::new(starts, search.settings, options, false);
            weaker.start_next();
            while weaker.alternatives().next().is_some() {
                weaker.advance(0);
            }
            weaker.proof.map(|proof| proof.searched)
        })
    }

    /// Returns the result of the partial-order reduction alone, if it applies and has one. Tests use it for the same reason.
    #[doc(hidden)]
    pub fn with_persistent_sets(self, starts: &[State]) -> Option<Searched> {
        self.configured(starts, |search| {
            let mut partial_order = PartialOrder::new(starts, search.settings, true);
            partial_order.start();
            while partial_order.alternative().is_some() {
                partial_order.advance();
            }
            partial_order.take_result()
        })
    }

    fn configured<R>(self, starts: &[State], run: impl FnOnce(Exhaustive<'_>) -> R) -> R {
        let settings = &Config::new(self.settings, starts, &[]);
        let Self { reduce, max_handler_calls, .. } = self;
        run(Exhaustive {
            settings,
            reduce,
            reduces_late: false,
            has_alternatives: false,
            stops_early: false,
            weaker: Weaker::default(),
            max_handler_calls,
        })
    }
}
