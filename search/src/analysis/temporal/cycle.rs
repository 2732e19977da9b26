//! Finds a run that stays in some states forever under weak fairness.
//!
//! Such a run ends in a strongly connected component. One that tours a whole component gives a turn to every event that any run in it
//! can, so the component has a fair run exactly if each event is disabled in one of its states or has a step within it. A deadlock is
//! the case of one state without events.

use std::collections::VecDeque;

use ahash::AHashMap;

use super::graph::{Edge, FAULT, Graph, Status};
use crate::analysis::livelock::components::{self, ALONE};
use crate::analysis::predecessors::Predecessors;
use crate::model::order;

impl Graph<'_> {
    /// Returns the steps that fairness can demand in a state.
    pub(super) fn fair(&self, state: u32) -> impl Iterator<Item = &Edge> {
        self.edges(state).iter().take_while(|edge| edge.label != FAULT)
    }

    /// Returns the events that fairness counts as enabled in a state.
    fn enabled(&self, state: u32) -> impl Iterator<Item = u32> {
        self.fair(state)
            .map(|edge| edge.label)
            .chain(self.postponed.get(&state).into_iter().flatten().copied())
    }

    /// Returns whether only a crash or a loss can change a state.
    pub(super) fn is_deadlock(&self, state: u32) -> bool {
        self.status[state as usize] == Status::Expanded
            && !self.postponed.contains_key(&state)
            && self.fair(state).all(|edge| edge.to == state)
    }

    /// Returns the first of `candidates` that a fair run among the states `within` can visit again and again, with one round of it.
    pub(super) fn fair_cycle(&self, within: &[bool], candidates: &[u32]) -> Option<(u32, Vec<Edge>)> {
        let left: Vec<bool> =
            within.iter().zip(&self.status).map(|(is, it)| !is || *it != Status::Expanded).collect();
        let rows = self.states().map(|state| self.fair(state).map(|edge| edge.to));
        let mut component = components::of(&Predecessors::of_rows(rows), &left);
        // A state that is alone may still have steps to itself.
        self.states().zip(&mut component).filter(|(_, of)| **of == ALONE).for_each(|(state, of)| *of = state);

        let mut members: Vec<u32> = self.states().filter(|state| !left[*state as usize]).collect();
        order::sort_by_key(&mut members, |state| component[*state as usize]);
        let mut is_fair = vec![false; left.len()];
        for states in members.chunk_by(|a, b| component[*a as usize] == component[*b as usize]) {
            let own = component[states[0] as usize];
            let has_turn = |label: u32, state: u32| {
                self.enabled(state).all(|other| other != label)
                    || self.fair(state).any(|edge| edge.label == label && component[edge.to as usize] == own)
            };
            is_fair[own as usize] =
                self.enabled(states[0]).all(|label| states.iter().any(|state| has_turn(label, *state)));
        }
        let begin = *candidates.iter().find(|state| is_fair[component[**state as usize] as usize])?;
        Some((begin, self.round(begin, &component)))
    }

    /// Returns a cycle in a fair component in which every event has its turn. It is empty in a deadlock.
    fn round(&self, begin: u32, component: &[u32]) -> Vec<Edge> {
        if self.is_deadlock(begin) {
            return Vec::new();
        }
        let is_turn =
            |label: u32, edge: Edge| edge.label == label || self.enabled(edge.to).all(|next| next != label);
        let mut waiting: Vec<u32> = self.enabled(begin).collect();
        let (mut round, mut here) = (Vec::new(), begin);
        while !waiting.is_empty() || here != begin {
            let wanted = |edge: Edge| match waiting.is_empty() {
                true => edge.to == begin,
                false => waiting.iter().any(|label| is_turn(*label, edge)),
            };
            for edge in self.shortest(here, component, &wanted) {
                waiting.retain(|label| !is_turn(*label, edge));
                round.push(edge);
                here = edge.to;
            }
        }
        round
    }

    /// Returns a shortest path within a component whose last step is `wanted`.
    fn shortest(&self, from: u32, component: &[u32], wanted: &dyn Fn(Edge) -> bool) -> Vec<Edge> {
        let mut before: AHashMap<u32, (Edge, u32)> = AHashMap::new();
        let mut open = VecDeque::from([from]);
        while let Some(mut here) = open.pop_front() {
            for &edge in
                self.fair(here).filter(|edge| component[edge.to as usize] == component[from as usize])
            {
                if wanted(edge) {
                    let mut path = vec![edge];
                    while let Some((edge, earlier)) = before.get(&here) {
                        path.push(*edge);
                        here = *earlier;
                    }
                    path.reverse();
                    return path;
                }
                if edge.to != from && !before.contains_key(&edge.to) {
                    before.insert(edge.to, (edge, here));
                    open.push_back(edge.to);
                }
            }
        }
        unreachable!("a fair component is connected, and gives every event a turn")
    }
}
