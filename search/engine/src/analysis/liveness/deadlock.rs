//! Finds the states of a graph from which the system cannot be relied on to move.

use framework::testing::{Predicate, View};

use super::components::Components;
use super::graph::{Edge, Graph, Status};
use super::{Answer, Checker, blame};
use crate::model::deadlock::{self, TimerOrder};
use crate::results::Verdict;
use crate::strategy::engine::Ending;

/// The changes that count as movement.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Movement {
    /// Those of nodes and messages.
    OfSystem,
    /// Also those of history variables.
    OfHistories,
}

impl Graph<'_> {
    /// Returns for each state whether only a crash, a loss, a duplicate or an optional action can make it move.
    ///
    /// A retry that changes nothing still makes its message owed, and a periodic timer moves to the end of its queue. So this follows the
    /// steps that change only the debts and the order of timers.
    pub(super) fn at_rest(&self, movement: Movement) -> Vec<bool> {
        let space = self.space();
        let sees_histories = movement == Movement::OfHistories && space.sees_all;
        let is_idle = |state: u32| {
            let shared = |state: u32| &self.ids(state)[space.len()..];
            let keeps_histories = || self.certain(state).all(|edge| shared(edge.to) == shared(state));
            let is_due = |place| !self.stepper.is_duplicate(self.words(state), place);
            self.is(state, Status::Expanded)
                && (!sees_histories || keeps_histories())
                && space.is_idle_among(self.ids(state), TimerOrder::IsIgnored, is_due)
        };
        let idle = Vec::from_iter(self.states().map(is_idle));

        // If not even a duplicate can move a state, it rests although a limit may hide its successors.
        let mut rests = self.confined(&idle, |edge| self.is_certain(edge));
        for state in self.states().filter(|state| idle[*state as usize] && !sees_histories) {
            rests[state as usize] = rests[state as usize] || space.is_idle(self.ids(state));
        }
        rests
    }

    /// Returns for each state whether only steps that an assumption or a capacity rules out can make it move.
    fn held_up(&self) -> Vec<bool> {
        let waits = |state: u32| {
            let stays = |edge: &Edge| self.space().have_same_system(self.ids(state), self.ids(edge.to));
            self.is(state, Status::Expanded)
                && self.certain(state).all(|edge| self.is_outside(edge.to) || stays(edge))
        };
        let waiting = Vec::from_iter(self.states().map(waits));

        let mut held_up = self.confined(&waiting, |edge| self.is_certain(edge) && !self.is_outside(edge.to));
        for state in self.states() {
            held_up[state as usize] &= self.certain(state).any(|edge| self.is_outside(edge.to));
        }
        held_up
    }

    /// Returns the states `within` from which no path of edges that count leads to another state.
    pub(super) fn confined(&self, within: &[bool], counts: impl Fn(&Edge) -> bool) -> Vec<bool> {
        let mut confined = within.to_vec();
        for members in Components::new(within, |state| self.fair(state), &counts).iter() {
            let mut edges = members.iter().flat_map(|state| self.fair(*state));
            if edges.any(|edge| counts(edge) && !confined[edge.to as usize]) {
                members.iter().for_each(|state| confined[*state as usize] = false);
            }
        }
        confined
    }
}

impl Checker<'_> {
    /// Looks for a deadlock: a state that cannot move, and in which none of `ends` holds. Then it looks for a run that
    /// [never reaches](Self::never_ends) the `stated` end.
    pub(super) fn deadlock(
        &mut self,
        ends: &[Predicate],
        stated: Option<&Predicate>,
    ) -> Result<Answer, Ending> {
        let is_still = self.graph.at_rest(Movement::OfSystem);
        let mut rests = is_still.clone();
        for state in self.graph.idle_retries() {
            rests[state as usize] = true;
        }

        let held_up = self.graph.held_up();
        let mut prevented = None;
        let mut blocked = self.graph.halted();

        for state in self.graph.states().filter(|state| rests[*state as usize] || held_up[*state as usize]) {
            let overflow = self.graph.overflow(state);
            blocked = blocked.or(overflow);
            if self.may_end(state, ends)? {
                continue;
            }

            if rests[state as usize] {
                let (trace, mut remarks, _) = self.graph.way_into(self.starts, state);
                if !is_still[state as usize] {
                    remarks.push("timers keep sending messages, but those change no node".to_owned());
                }
                let outcome = self.graph.outcome(state, &|view| deadlock::unmet_ends(ends, view), remarks);
                let (space, ids) = (self.graph.space(), self.graph.ids(state));
                let outcome =
                    ends.iter().fold(outcome, |outcome, end| blame::with_fields(outcome, end, space, ids));
                self.counterexample = Some((Verdict::Stuck { outcome }, trace));
                return Ok(Answer::Violated);
            }

            let is_excluded = |edge: &Edge| self.graph.is(edge.to, Status::Excluded);
            if overflow.is_none() && self.graph.certain(state).any(is_excluded) {
                prevented.get_or_insert(state);
            }
        }

        if let Some(end) = stated
            && self.never_ends(end)?
        {
            return Ok(Answer::Violated);
        }

        Ok(match prevented {
            Some(state) => Answer::Prevented(self.graph.prevention(self.starts, state)),
            None if let Some(state) = blocked => Answer::Full(self.graph.blockage(self.starts, state)),
            None if self.graph.verdict == Verdict::Exhausted => Answer::Holds,
            None => Answer::Limited,
        })
    }

    /// Returns whether one of `ends` holds in a state. If so, notes those that do not.
    fn may_end(&mut self, state: u32, ends: &[Predicate]) -> Result<bool, Ending> {
        let nodes = self.graph.space().state_ref(self.graph.ids(state));
        let may_end = deadlock::may_end(ends, &View::new(&nodes));
        if may_end == Ok(true) {
            self.graph.stepper.engine.settings.partial_ends.note(ends, &View::new(&nodes));
        }
        may_end.map_err(|(predicate, panic)| self.graph.panicked(state, predicate, panic))
    }
}
