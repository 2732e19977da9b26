//! The extra records of guided walks: abstract states, and the outcomes of healing runs.

use ahash::AHashSet;

use crate::model::state::State;

/// The number of abstract states at which counting stops, to bound memory.
const ABSTRACT_MAX: usize = 1 << 21;

/// The parameters that determine a healing run from a given state.
#[derive(Clone)]
pub(crate) struct Trial {
    /// For each node, whether it is connected.
    pub(crate) connected: Vec<bool>,
    pub(crate) seed: u64,
}

/// The record of consecutive walks.
#[derive(Default)]
pub(crate) struct Survey {
    seen: AHashSet<u64>,
    /// Each abstract state, with the step that reached it first.
    reached: Vec<(u64, u64)>,
    /// The number of healing runs that made progress.
    pub(crate) healed: u64,
    /// The end of the first of them.
    pub(crate) recovered: Option<State>,
    /// The healing run that failed.
    pub(crate) stalled: Option<Trial>,
}

impl Survey {
    pub(crate) fn reach(&mut self, state: u64, step: u64) {
        if !self.is_full() && self.seen.insert(state) {
            self.reached.push((state, step));
        }
    }

    /// Appends the record of walks that began after `steps` steps.
    pub(crate) fn add(&mut self, next: Self, steps: u64) {
        next.reached.into_iter().for_each(|(state, step)| self.reach(state, steps + step));
        self.healed += next.healed;
        self.recovered = self.recovered.take().or(next.recovered);
        self.stalled = next.stalled;
    }

    pub(crate) fn is_full(&self) -> bool {
        self.reached.len() >= ABSTRACT_MAX
    }

    pub(crate) fn count(&self) -> u64 {
        self.reached.len() as u64
    }

    /// Returns whether an abstract state was first reached at `step` or later.
    pub(crate) fn has_grown(&self, step: u64) -> bool {
        self.reached.last().is_some_and(|(_, first)| *first >= step)
    }
}
