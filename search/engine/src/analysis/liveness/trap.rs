//! Decides whether the goal can be reached from every state, and if not, finds the event that lost it.

use framework::order;
use framework::testing::{Outcome, Predicate};

use super::components::Components;
use super::confirm::Confirmer;
use super::deadlock::Movement;
use super::graph::{Edge, Graph, Status};
use super::{blame, healed};
use crate::model::state::State;
use crate::results::{Budget, Results, Trace, Verdict};
use crate::storage::visited::mix;

/// The greatest number of states from which a healed network is tried.
const SAMPLES: usize = 64;

/// The greatest number of events of one such run.
const RUN_EVENTS: usize = 2_000;

/// Whether a system can always still finish.
#[derive(Clone, Debug)]
pub struct CanFinish {
    /// The answer.
    pub answer: FinishAnswer,
    /// The search that visited the states.
    pub search: Results,
}

/// The answer to whether the goal can be reached from every state.
#[derive(Clone, Debug)]
pub enum FinishAnswer {
    /// Yes: every state was visited, and the goal can be reached from each.
    Always {
        /// The number of states that satisfy the goal.
        goal_states: u64,
    },
    /// No: there are states from which the goal cannot be reached any more.
    Trap(Box<Trap>),
    /// The search could not decide it.
    NotDecided {
        /// The reason.
        reason: String,
        /// The outcome of runs from the states at which a budget ended the search. This is evidence, not a proof.
        probe: Option<Probe>,
    },
}

/// States from which the goal cannot be reached any more.
#[derive(Clone, Debug)]
pub struct Trap {
    /// The one that the fewest steps after `init` lead to; of several, the first by depth and then by content. One that a duplicate
    /// could end is chosen only if all are like that.
    pub state: State,
    /// The way there. Its last event is the one that loses the goal. It has no events if the goal is out of reach from
    /// the start of the search.
    pub trace: Trace,
    /// The number of such states that were found.
    pub traps: u64,
    /// The number of them that are deadlocks: only a crash or a duplicate can change them. From the others the system moves, but not
    /// towards the goal.
    pub at_rest: u64,
    /// The number of states that satisfy the goal.
    pub goal_states: u64,
    /// Whether every state was visited, so that the numbers apply to the whole system.
    pub exhausted: bool,
}

/// The explanation of a [`Trap`].
pub(super) struct TrapDetails {
    /// Remarks on the way there.
    pub(super) remarks: Vec<String>,
    /// The goal's outcome in the trap, which blames the fields that keep it false.
    pub(super) outcome: Outcome,
}

/// The outcome of runs with a healed network, from states at which the search had to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The number of states that were tried.
    pub sampled: usize,
    /// The number of them from which the goal was reached.
    pub reached: usize,
    /// The number of runs that ended because no event was left.
    pub at_rest: usize,
    /// The number of events after which a run was given up.
    pub events_max: usize,
}

impl FinishAnswer {
    /// Returns the answer of a search that ended with this verdict, before the question could be asked.
    pub(crate) fn preempted(verdict: &Verdict) -> Self {
        let reason = match verdict {
            Verdict::BudgetSpent(Budget::Memory) => {
                "the states and their steps need more than the memory limit allows; give a higher limit, or a smaller system".to_owned()
            }
            verdict => format!("the search ended with something else: {verdict}"),
        };
        Self::NotDecided { reason, probe: None }
    }
}

impl Graph<'_> {
    /// Returns the states that reach neither a goal state nor a hidden one, and extends `finishes` from the goal states to those that
    /// reach one. Crashes, losses, duplicates and optional actions never have to happen, so the way may not depend on them.
    pub(super) fn traps(&mut self, finishes: &mut [bool]) -> Vec<u32> {
        let holds = finishes.to_vec();
        let components = self.certain_components();
        self.extend_backwards(&components, finishes);

        let is_unknown = |state: u32| self.is_hidden(state) || self.is(state, Status::Overfull);
        let mut may_finish =
            Vec::from_iter(self.states().map(|state| finishes[state as usize] || is_unknown(state)));
        let mut confirmer = None;
        for members in components.iter() {
            let mut escapes = self.reaches(members, &may_finish);
            if !escapes && self.stepper.has_debts() && self.is(members[0], Status::Expanded) {
                escapes =
                    !confirmer.get_or_insert_with(|| Confirmer::new(self)).is_trap(self, members[0], &holds);
            }
            members.iter().for_each(|state| may_finish[*state as usize] = escapes);
        }

        self.states()
            .filter(|state| self.is(*state, Status::Expanded) && !may_finish[*state as usize])
            .collect()
    }

    /// Prefers the traps that no duplicate escapes, which are easier to understand. Without such a trap, returns all of them.
    fn gravest(&self, traps: &[u32]) -> Vec<u32> {
        let mut is_trap = vec![false; self.status.len()];
        traps.iter().for_each(|state| is_trap[*state as usize] = true);

        let counts =
            |edge: &Edge| (edge.is_duplicate() || self.is_certain(edge)) && !self.is_outside(edge.to);
        let is_closed = self.confined(&is_trap, counts);
        let closed = Vec::from_iter(traps.iter().copied().filter(|state| is_closed[*state as usize]));
        if closed.is_empty() { traps.to_vec() } else { closed }
    }

    pub(super) fn certain_components(&self) -> Components {
        Components::new(
            &vec![true; self.status.len()],
            |state| self.fair(state),
            |edge| self.is_certain(edge),
        )
    }

    /// Adds to a set of states all from which certain steps lead into it.
    pub(super) fn extend_backwards(&self, components: &Components, set: &mut [bool]) {
        for members in components.iter() {
            let reaches = self.reaches(members, set);
            members.iter().for_each(|state| set[*state as usize] = reaches);
        }
    }

    /// Returns whether one of some states is in a set, or has a certain step into it.
    fn reaches(&self, states: &[u32], set: &[bool]) -> bool {
        let is_near =
            |state: &u32| set[*state as usize] || self.certain(*state).any(|edge| set[edge.to as usize]);
        states.iter().any(is_near)
    }

    pub(super) fn is_hidden(&self, state: u32) -> bool {
        self.is(state, Status::Open) || self.is(state, Status::Pruned)
    }

    /// Decides whether a goal is reachable from every state, given the states in which it holds, and extends those as
    /// [`traps`](Self::traps) does.
    pub(super) fn can_finish(
        &mut self,
        starts: &[State],
        goal: &Predicate,
        finishes: &mut [bool],
    ) -> (FinishAnswer, Option<TrapDetails>) {
        let goal_states = self.count(self.states().filter(|state| finishes[*state as usize]));
        let mut hidden: Vec<u32> = self.states().filter(|state| self.is_hidden(*state)).collect();
        let traps = self.traps(finishes);
        let exhausted = self.verdict == Verdict::Exhausted;
        if let Some(first) = self.least(starts, &self.gravest(&traps)) {
            let rests = self.at_rest(Movement::OfSystem);
            let at_rest = self.count(traps.iter().copied().filter(|state| rests[*state as usize]));
            let (trace, remarks, state) = self.way_into(starts, first);
            let trap =
                Trap { state, trace, traps: self.count(traps.into_iter()), at_rest, goal_states, exhausted };
            let outcome = self.outcome(first, &|view| goal.explained(view), Vec::new());
            let outcome = blame::with_fields(outcome, goal, self.space(), self.ids(first));
            return (FinishAnswer::Trap(Box::new(trap)), Some(TrapDetails { remarks, outcome }));
        }
        let unknown = self.count(hidden.iter().copied().filter(|state| !finishes[*state as usize]));
        let reason = match self.verdict {
            Verdict::Exhausted if unknown == 0 => {
                return (FinishAnswer::Always { goal_states }, None);
            }
            Verdict::Exhausted => format!(
                "prunes hide the successors of {unknown} states, so it is unknown whether these reach the goal"
            ),
            Verdict::BudgetSpent(Budget::Memory) => {
                return (FinishAnswer::preempted(&self.verdict), None);
            }
            _ => format!(
                "the search was not complete: the successors of {} of its states are unknown",
                self.count(hidden.iter().copied())
            ),
        };
        order::sort_by_key(&mut hidden, |state| {
            (finishes[*state as usize], mix(self.space().hash_of(self.ids(*state))))
        });
        let samples: Vec<State> =
            hidden.iter().take(SAMPLES).map(|state| self.way_to(starts, *state).2).collect();
        let probe = healed::probe(&samples, self.stepper.engine.settings, goal, RUN_EVENTS);
        (FinishAnswer::NotDecided { reason, probe: Some(probe) }, None)
    }
}
