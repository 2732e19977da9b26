//! Finds the runs that a capacity keeps from continuing fairly.
//!
//! A step that would overfill a link stays possible, and so waits for its turn. A fair cycle within the capacity is then a fair run on
//! unbounded links, and a real counterexample. But the absence of such a cycle means nothing if no run can be fair: the capacity may have
//! brought the system to a halt. So a property is proved only if every state can reach a fair component within the capacity, and if no
//! step waits for a link that never delivers again. If the property only asks that a goal is reached once, the later states do not matter.
//!
//! If that fails, a second graph makes room by dropping a message that the link holds twice. It has all runs within the capacity, and
//! retries cannot halt it, so it can prove a property of all runs. It cannot refute one, or prove that a goal stays reachable. Nor does it
//! count if no fair run fits without a drop, or if a drop leads to a new combination of node states: that copy was then more than a retry.

use ahash::AHashSet;

use super::components::Components;
use super::fairness::Excluded;
use super::graph::{Graph, NONE, Status};
use crate::model::state::State;

impl Graph<'_> {
    /// Returns the overfull state to which a step of a state would lead.
    pub(super) fn overflow(&self, state: u32) -> Option<u32> {
        self.certain(state).map(|edge| edge.to).find(|to| self.is(*to, Status::Overfull))
    }

    /// Returns an overfull state that keeps some state of the whole graph from continuing fairly.
    pub(super) fn halted(&mut self) -> Option<u32> {
        if !self.status.contains(&Status::Overfull) {
            return None;
        }

        let all = vec![true; self.status.len()];
        let fair = self.fair_components(&all, Excluded::Possible);
        self.blocked(&all, Some(&fair))
    }

    /// Returns whether some run within the capacity is fair, or reaches a goal at which the search ends.
    pub(super) fn has_complete_run(&mut self) -> bool {
        let all = vec![true; self.status.len()];
        self.status.contains(&Status::Done)
            || self.fair_components(&all, Excluded::Possible).iter().any(|component| *component != NONE)
    }

    /// Returns the hash of each combination of node states within the capacity.
    pub(super) fn combinations(&self) -> AHashSet<u64> {
        let inside = self.states().filter(|state| !self.is_outside(*state));
        inside.map(|state| self.space().hash_of_nodes(self.ids(state))).collect()
    }

    /// Returns an overfull state whose step sends more than even an empty link holds, so that it never has its turn.
    fn never_fitting(&self) -> Option<u32> {
        let space = self.space();
        space.capacity.filter(|capacity| space.longest_burst > capacity.messages.into())?;
        let overfull = self.states().filter(|state| self.is(*state, Status::Overfull));
        overfull.rev().max_by_key(|state| self.overfull_link(*state).2)
    }

    /// Returns an overfull state that is the only way out of some states `within`, among which no component is `fair`.
    pub(super) fn blocked(&self, within: &[bool], fair: Option<&[u32]>) -> Option<u32> {
        if !self.status.contains(&Status::Overfull) {
            return None;
        }

        let is_open = |state: u32| within[state as usize] && self.is(state, Status::Expanded);
        let open = Vec::from_iter(self.states().map(is_open));
        let components = Components::new(&open, |state| self.fair(state), |edge| self.is_certain(edge));
        let is_stuck = |members: &&[u32]| {
            let mut edges = members.iter().flat_map(|state| self.certain(*state));
            edges.all(|edge| components.are_together(members[0], edge.to) || self.is_outside(edge.to))
                && fair.is_none_or(|fair| members.iter().all(|state| fair[*state as usize] == NONE))
        };

        let stuck = components.iter().filter(is_stuck).flatten();
        let halting = stuck.filter_map(|state| self.overflow(*state)).min();
        halting.or_else(|| self.never_fitting()).or_else(|| self.waits_forever(is_open))
    }

    /// Returns the [dead end](Self::dead_end) of the first selected state that has one.
    fn waits_forever(&self, is_selected: impl Fn(u32) -> bool) -> Option<u32> {
        self.space().capacity?;
        let mut expanded =
            self.states().filter(|state| self.is(*state, Status::Expanded) && is_selected(*state));
        expanded.find_map(|state| self.dead_end(state))
    }

    /// Returns an overfull state after a step of a state, if that link never delivers again. The step then waits forever.
    fn dead_end(&self, state: u32) -> Option<u32> {
        let successors = || self.certain(state).map(|edge| edge.to);
        let possible = self.fair(state).iter().map(|edge| edge.to);
        possible.filter(|next| self.is(*next, Status::Overfull)).find(|next| {
            let (from, to, _) = self.overfull_link(*next);
            let is_up = |state: u32| self.space().local(to, self.ids(state)[to]).up;
            !self.space().is_connected(from, to) || !successors().chain([state]).any(is_up)
        })
    }

    /// Describes the link that an overfull state has, and the way there.
    pub(super) fn blockage(&mut self, starts: &[State], state: u32) -> String {
        let (from, to, messages) = self.overfull_link(state);
        let when = self.when(starts, state);
        let addresses = &self.space().addresses;
        format!(
            "the link from {} to {} would hold {messages} messages {when}",
            addresses[from], addresses[to]
        )
    }

    /// Returns the sender, the receiver and the length of an overfull state's link.
    fn overfull_link(&self, state: u32) -> (usize, usize, usize) {
        let from = self.overfull_node(state).expect("the state is overfull");
        let (to, messages) = self.space().fullest_link(self.ids(state), from).expect("it has messages");
        (from, to, messages)
    }
}
