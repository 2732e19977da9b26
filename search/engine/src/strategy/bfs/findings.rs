//! The findings of a level, and the one that is reported.

use framework::order;
use serde::{Deserialize, Serialize};

use super::expand::ViolatedStep;
use super::storage::Storage;
use crate::storage::failure::Fallible;
use crate::storage::space::{EventId, FaultKind};
use crate::storage::visited::StateIndex;
use crate::strategy::engine::{Ending, Engine, Found};

/// The findings of one level.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct LevelFindings {
    /// A handler that panicked: the state, the node, the event, and the message.
    pub(super) panicked: Option<(StateIndex, usize, EventId, String)>,
    pub(super) violated: Option<(usize, u64, StateIndex)>,
    pub(super) violated_step: Option<ViolatedStep>,
    /// The hash and the number of a stuck state.
    pub(super) stuck: Option<(u64, StateIndex)>,
    pub(super) goals: Vec<(usize, u64, StateIndex)>,
}

impl LevelFindings {
    /// Adds what the expansion of a later round has found.
    pub(super) fn add(&mut self, round: Self) {
        self.panicked = self.panicked.take().or(round.panicked);
        if let Some(violated) = round.violated_step {
            self.add_step(violated);
        }
        if let Some(stuck) = round.stuck {
            keep_least(&mut self.stuck, stuck);
        }
    }

    pub(super) fn add_step(&mut self, violated: ViolatedStep) {
        let key = |v: &ViolatedStep| (v.invariant, v.hash, v.node, v.event, v.state);
        if self.violated_step.is_none_or(|best| key(&violated) < key(&best)) {
            self.violated_step = Some(violated);
        }
    }

    /// Returns how the search ends after a level with findings: the most serious one decides.
    pub(super) fn ending(mut self, engine: &Engine<'_>, storage: &Storage<'_>) -> Fallible<Option<Ending>> {
        if let Some((state, node, event, problem)) = self.panicked {
            let (start, mut path) = storage.path(engine, state)?;
            path.push((node, event));
            let kind = FaultKind::Panicked;
            return Ok(Some(Ending::Found(Found::Fault { kind, problem, node, event, at: (start, path) })));
        }
        let step = self.violated_step.map(|v| (v.invariant + engine.settings.invariants.len(), v));
        if let Some((invariant, _, state)) = self.violated {
            return Ok(Some(Ending::Found(Found::Violation { invariant, at: storage.path(engine, state)? })));
        }
        if let Some((invariant, violated)) = step {
            let (start, mut path) = storage.path(engine, violated.state)?;
            path.push((violated.node, violated.event));
            return Ok(Some(Ending::Found(Found::Violation { invariant, at: (start, path) })));
        }
        if let Some((_, state)) = self.stuck {
            return Ok(Some(Ending::Found(Found::Stuck { at: storage.path(engine, state)? })));
        }
        if self.goals.is_empty() {
            return Ok(None);
        }
        order::sort_by(&mut self.goals, Ord::cmp);
        self.goals.truncate(engine.settings.max_goal_states.max(1));
        let goal = self.goals[0].0;
        let at =
            self.goals.iter().map(|(_, _, state)| storage.path(engine, *state)).collect::<Fallible<_>>()?;
        Ok(Some(Ending::Found(Found::Goals { goal, at })))
    }
}

pub(super) fn keep_least<T: Ord>(least: &mut Option<T>, candidate: T) {
    if least.as_ref().is_none_or(|best| candidate < *best) {
        *least = Some(candidate);
    }
}
