//! The extra records of guided walks: abstract states, and the outcomes of healing runs.

use ahash::AHashSet;

use crate::model::state::State;

/// The number of abstract states at which counting stops, to bound memory.
const ABSTRACT_MAX: usize = 1_000_000;

/// The parameters that determine a healing run from a given state.
#[derive(Clone)]
pub(crate) struct Trial {
    /// For each node, whether it is connected.
    pub(crate) connected: Vec<bool>,
    /// Whether it goes on to check stability.
    pub(crate) lingers: bool,
    pub(crate) seed: u64,
}

/// The record of consecutive walks.
#[derive(Default)]
pub(crate) struct Survey {
    seen: AHashSet<u64>,
    /// Each abstract state of one campaign, with the step that reached it first.
    reached: Vec<(u64, u64)>,
    /// The step that reached the latest one.
    latest: Option<u64>,
    /// The number of healing runs that made progress.
    pub(crate) healed: u64,
    /// The end of the first of them.
    pub(crate) recovered: Option<State>,
    /// The healing run that failed.
    pub(crate) stalled: Option<Trial>,
}

impl Survey {
    /// Returns whether the state is new.
    pub(crate) fn reach(&mut self, state: u64, step: u64) -> bool {
        let is_new = self.insert(state, step);
        self.reached.extend(is_new.then_some((state, step)));
        is_new
    }

    fn insert(&mut self, state: u64, step: u64) -> bool {
        let is_new = !self.is_full() && self.seen.insert(state);
        self.latest = is_new.then_some(step).or(self.latest);
        is_new
    }

    /// Appends the record of a campaign that began after `steps` steps.
    pub(crate) fn add(&mut self, next: Self, steps: u64) {
        for (state, step) in next.reached {
            self.insert(state, steps + step);
        }
        self.healed += next.healed;
        self.recovered = self.recovered.take().or(next.recovered);
        self.stalled = next.stalled;
    }

    pub(crate) fn is_full(&self) -> bool {
        self.seen.len() >= ABSTRACT_MAX
    }

    pub(crate) fn count(&self) -> u64 {
        self.seen.len() as u64
    }

    /// Returns whether an abstract state was first reached at `step` or later.
    pub(crate) fn has_grown(&self, step: u64) -> bool {
        self.latest >= Some(step)
    }
}
