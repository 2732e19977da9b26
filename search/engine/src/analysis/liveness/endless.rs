//! Finds the hangs that periodic timers hide: the system keeps running, but never leaves some states.

use framework::testing::{Event, Predicate};

use super::components::Components;
use super::fairness::Excluded;
use super::graph::{Edge, Graph, NONE, Status};
use super::{Answer, Checker, Liveness, Suspects};
use crate::strategy::engine::Ending;

impl Graph<'_> {
    /// Returns the bottom strongly connected components of the certain steps in which a timer or an action fires.
    fn endless_components(&self) -> Vec<Vec<u32>> {
        let expanded = Vec::from_iter(self.states().map(|state| self.is(state, Status::Expanded)));
        let components = Components::new(&expanded, |state| self.fair(state), |edge| self.is_certain(edge));

        let is_endless = |members: &&[u32]| {
            let edges = || members.iter().flat_map(|state| self.certain(*state));
            let stays = |edge: &Edge| {
                components.are_together(members[0], edge.to) || self.is(edge.to, Status::Overfull)
            };
            edges().all(stays) && edges().any(|edge| !self.delivers(edge))
        };
        components.iter().filter(is_endless).map(<[u32]>::to_vec).collect()
    }

    /// Returns the states with empty queues from which timers keep sending messages that change no node. Duplicating links need no such
    /// rule, since sending a message again leaves them as they are.
    pub(super) fn idle_retries(&mut self) -> Vec<u32> {
        if !self.space().links.consume() || self.space().is_timed() {
            return Vec::new();
        }

        let mut within = vec![false; self.status.len()];
        for members in self.endless_components() {
            let is_frozen = members.iter().all(|state| self.have_same_nodes(members[0], *state));
            members.iter().for_each(|state| within[*state as usize] = is_frozen);
        }

        // A step that waits for a full link might change something, so each must have had its turn.
        let fair = self.fair_components(&within, Excluded::Possible);
        let is_drained = |state: u32| !self.certain(state).any(|edge| self.delivers(edge));
        self.states().filter(|state| fair[*state as usize] != NONE && is_drained(*state)).collect()
    }

    fn delivers(&self, edge: &Edge) -> bool {
        let (node, event) = self.place(edge);
        matches!(self.space().event(node, event), Event::Deliver(_))
    }

    fn have_same_nodes(&self, a: u32, b: u32) -> bool {
        let local = |state: u32, node: usize| self.space().local(node, self.ids(state)[node]);
        (0..self.space().len()).all(|node| local(a, node).is_same_up_to_timer_order(local(b, node)))
    }
}

impl Checker<'_> {
    /// Looks for a fair run that timers keep going among states from which `end` is out of reach.
    pub(super) fn never_ends(&mut self, end: &Predicate) -> Result<bool, Ending> {
        let holds = self.graph.truth(end)?;
        let mut components = self.graph.endless_components();
        components.retain(|members| members.iter().all(|state| !holds[*state as usize]));
        if components.is_empty() {
            return Ok(false);
        }

        let mut within = vec![false; holds.len()];
        components.iter().flatten().for_each(|state| within[*state as usize] = true);

        let candidates = self.graph.states().filter(|state| within[*state as usize]).collect();
        let suspects = Suspects { parents: vec![NONE; holds.len()], holds, within, candidates };
        Ok(matches!(self.judge(&Liveness::Eventually(end.clone()), &suspects), Answer::Violated))
    }
}
