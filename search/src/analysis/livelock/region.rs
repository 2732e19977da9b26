//! A strongly connected component in which a run can stay forever although every event gets its turn, and a short way round in it.

use std::collections::VecDeque;

use ahash::AHashMap;
use framework::testing::Locals;

use super::components::ALONE;
use crate::analysis::predecessors::Numbers;
use crate::storage::space::{ComponentId, EventId};
use crate::storage::visited::{StateIndex, record_of, shard_of};
use crate::strategy::bfs::Bfs;

/// An event with its node.
type Place = (usize, EventId);

/// The steps of a run that lead back to the state in which they begin.
pub(super) struct Round {
    pub(super) begin: StateIndex,
    pub(super) events: Vec<Place>,
}

/// See the module.
#[derive(Clone, Copy)]
pub(super) struct Region<'a> {
    bfs: &'a Bfs<'a>,
    numbers: &'a Numbers,
    components: &'a [u32],
    component: u32,
    /// Its state of least depth.
    begin: StateIndex,
}

/// The summary of a component.
struct Summary {
    /// Depth, hash and index of the state of least depth.
    begin: (u32, u64, StateIndex),
    /// The events that lead out of the component from every state that was seen so far.
    leaving: Vec<Place>,
    /// The nodes that have an open choice in all those states.
    choosing: Vec<usize>,
}

impl<'a> Region<'a> {
    /// Returns the region with the state of least depth; of several, the first by content.
    ///
    /// A run can stay in a component forever unless some event would leave it from every state: that event is always possible,
    /// and must happen in the end.
    pub(super) fn least_fair(bfs: &'a Bfs<'a>, numbers: &'a Numbers, components: &'a [u32]) -> Option<Self> {
        let of = |component, begin| Self { bfs, numbers, components, component, begin };
        let mut summaries: AHashMap<u32, Summary> = AHashMap::new();
        for shard in 0..bfs.storage.shards.len() {
            bfs.for_each_state_of(shard, |here| {
                let component = components[numbers.of(here.state) as usize];
                if component == ALONE {
                    return;
                }
                let begin = (here.depth, bfs.engine.space.hash_of(here.ids), here.state);
                let leaving = || {
                    let steps = of(component, here.state).steps(here.ids).into_iter();
                    steps.filter(|(_, to)| to.is_none()).map(|(event, _)| event)
                };
                let state = bfs.engine.space.state_ref(here.ids);
                let is_choosing = |node: &usize| state.local(*node).is_choosing();
                let known = summaries.entry(component).or_insert_with(|| Summary {
                    begin,
                    leaving: leaving().collect(),
                    choosing: (0..state.len()).filter(is_choosing).collect(),
                });
                known.begin = known.begin.min(begin);
                // An open choice is the middle of a handler: the events that wait for its end have not had their turn.
                for node in known.choosing.extract_if(.., |node| !is_choosing(node)) {
                    known.leaving.extend(leaving().filter(|event| event.0 == node));
                }
                if !known.leaving.is_empty() {
                    let own: Vec<Place> = leaving().collect();
                    known.leaving.retain(|event| own.contains(event) || is_choosing(&event.0));
                }
            });
        }
        let fair = summaries.into_iter().filter(|(_, summary)| summary.leaving.is_empty());
        let least = fair.min_by_key(|(_, summary)| summary.begin);
        least.map(|(component, summary)| of(component, summary.begin.2))
    }

    /// Returns the events that change a state, except crashes and losses, each with the state after it if that is in the region.
    fn steps(self, ids: &[ComponentId]) -> Vec<(Place, Option<StateIndex>)> {
        let (mut steps, mut after) = (Vec::new(), Vec::new());
        self.bfs.engine.space.for_each_step(ids, |node, event, successor| {
            if !self.bfs.engine.space.crashes(event)
                && !self.bfs.engine.space.loses_messages(ids, node, event)
            {
                let to = successor
                    .and_then(|successor| self.bfs.state_after(ids, node, event, successor, &mut after))
                    .filter(|to| self.components[self.numbers.of(*to) as usize] == self.component);
                steps.push(((node, event), to));
            }
            true
        });
        steps.extend(self.bfs.engine.space.postponed(ids).into_iter().map(|event| (event, None)));
        steps
    }

    fn steps_of(self, state: StateIndex) -> Vec<(Place, Option<StateIndex>)> {
        self.steps(self.bfs.storage.shards[shard_of(state)].components(record_of(state)))
    }

    /// Returns a way round in which every event has its turn: it happens, or somewhere it is impossible or changes nothing. Each part
    /// of the way is as short as possible.
    pub(super) fn round(self) -> Round {
        let possible =
            |state| -> Vec<Place> { self.steps_of(state).into_iter().map(|(event, _)| event).collect() };
        let mut waiting = possible(self.begin);
        let (mut events, mut here) = (Vec::new(), self.begin);
        while !waiting.is_empty() {
            let way = self.way(here, |event, to| {
                let there = possible(to);
                waiting.iter().any(|one| *one == event || !there.contains(one))
            });
            for (event, to) in way {
                let there = possible(to);
                waiting.retain(|one| *one != event && there.contains(one));
                events.push(event);
                here = to;
            }
        }
        if here != self.begin {
            events.extend(self.way(here, |_, to| to == self.begin).into_iter().map(|(event, _)| event));
        }
        Round { begin: self.begin, events }
    }

    /// Returns the shortest way from a state whose last step is `wanted`.
    fn way(self, from: StateIndex, wanted: impl Fn(Place, StateIndex) -> bool) -> Vec<(Place, StateIndex)> {
        let mut before: AHashMap<StateIndex, (Place, StateIndex)> = AHashMap::new();
        let mut next = VecDeque::from([from]);
        while let Some(here) = next.pop_front() {
            for (event, to) in self.steps_of(here) {
                let Some(to) = to else { continue };
                if wanted(event, to) {
                    let mut way = vec![(event, to)];
                    let mut at = here;
                    while at != from {
                        let (event, earlier) = before[&at];
                        way.push((event, at));
                        at = earlier;
                    }
                    way.reverse();
                    return way;
                }
                if to != from && !before.contains_key(&to) {
                    before.insert(to, (event, here));
                    next.push_back(to);
                }
            }
        }
        unreachable!(
            "every state of a region can be reached from every other one, and every event has its turn somewhere"
        )
    }
}
