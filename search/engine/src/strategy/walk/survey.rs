//! The extra records of guided walks: abstract states, situations, and the outcomes of healing runs.

use std::collections::BTreeMap;

use ahash::{AHashMap, AHashSet};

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
    /// By the hash of a situation, its circumstance, its occurrence and its count.
    met: AHashMap<u64, ((&'static str, String), u64)>,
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

    /// Counts a situation.
    pub(crate) fn meet(&mut self, situation: u64, names: impl FnOnce() -> (&'static str, String)) {
        self.met.entry(situation).or_insert_with(|| (names(), 0)).1 += 1;
    }

    pub(crate) fn situations(&self) -> BTreeMap<&'static str, BTreeMap<String, u64>> {
        let mut situations: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        self.met.values().for_each(|((circumstance, occurrence), count)| {
            situations.entry(*circumstance).or_default().insert(occurrence.clone(), *count);
        });
        situations
    }

    /// Appends the record of a campaign that began after `steps` steps.
    pub(crate) fn add(&mut self, next: Self, steps: u64) {
        for (state, step) in next.reached {
            self.insert(state, steps + step);
        }
        next.met.into_iter().for_each(|(situation, (names, count))| {
            self.met.entry(situation).or_insert((names, 0)).1 += count
        });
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
