//! All states and steps of a random system.

use ahash::{AHashMap, AHashSet};

use super::case::Case;
use super::enumerator::{Enumerator, Input, Semantics, Step, World};
use super::generator::Setup;

/// The greatest number of states in a graph for liveness. Its debts can multiply the states of a small system by thousands.
const LIVENESS_STATES: usize = 4_000;

pub(super) struct Graph {
    pub(super) worlds: Vec<World>,
    /// The first so many worlds are the starts.
    pub(super) starts: usize,
    /// The steps of each state, with the states that they lead to.
    pub(super) edges: Vec<Vec<(Step, usize)>>,
    /// The steps of each state that only time rules out.
    pub(super) untimely: Vec<Vec<Step>>,
}

impl Graph {
    /// Returns the graph from the initial state, unless it has more than `limit` states.
    pub(super) fn of(setup: &Setup, semantics: Semantics, limit: usize) -> Option<Self> {
        Self::from(Enumerator::new(setup, semantics).starts(), setup, semantics, limit)
    }

    /// Returns the graph for liveness from the starts of a case, unless its debts make it too large.
    pub(super) fn for_liveness(case: &Case, losses: Option<u8>) -> Option<Self> {
        let semantics = Semantics::Liveness { losses };
        let limit = if case.setup.links.consume() { usize::MAX } else { LIVENESS_STATES };
        if case.starts[0].depth() == 0 {
            return Self::of(&case.setup, semantics, limit);
        }

        let starts = case.graph.worlds[..case.graph.starts].iter().map(World::owing_all);
        Self::from(starts.collect(), &case.setup, semantics, limit)
    }

    /// Returns the number of states of the system among some states.
    pub(super) fn count(&self, states: impl IntoIterator<Item = usize>) -> u64 {
        AHashSet::from_iter(states.into_iter().map(|state| self.worlds[state].system())).len() as u64
    }

    pub(super) fn from(
        starts: Vec<World>,
        setup: &Setup,
        semantics: Semantics,
        limit: usize,
    ) -> Option<Self> {
        let mut numbers = AHashMap::new();
        let mut number = |worlds: &mut Vec<World>, world: World| {
            *numbers.entry(world).or_insert_with_key(|world| {
                worlds.push(world.clone());
                worlds.len() - 1
            })
        };
        let mut worlds = Vec::new();
        starts.into_iter().for_each(|start| _ = number(&mut worlds, start));
        let mut graph = Self { starts: worlds.len(), worlds, edges: Vec::new(), untimely: Vec::new() };
        let mut enumerator = Enumerator::new(setup, semantics);
        while let Some(world) = graph.worlds.get(graph.edges.len()) {
            let mut edges = Vec::new();
            let mut untimely = Vec::new();
            for (step, next) in enumerator.steps(world) {
                match next.timings.is_possible() {
                    true => edges.push((step, number(&mut graph.worlds, next))),
                    false => untimely.push(step),
                }
            }
            graph.edges.push(edges);
            graph.untimely.push(untimely);
            if graph.worlds.len() > limit {
                return None;
            }
        }
        Some(graph)
    }

    /// Returns whether a state is a deadlock: "no event changes anything but the order of timers, now or after such a change". Faults,
    /// duplicates and optional actions need not happen, and a handler that chooses counts as a whole.
    pub(super) fn is_at_rest(&self, state: usize) -> bool {
        let origin = self.worlds[state].substance();
        self.stays_among(state, |step| step.moves, |world| world.substance() == origin)
    }

    /// Returns whether not even the order of timers can change. The search for violations finds only these deadlocks.
    pub(super) fn stands_still(&self, state: usize) -> bool {
        let origin = &self.worlds[state];
        self.stays_among(
            state,
            |step| step.changes,
            |it| it.nodes == origin.nodes && it.network == origin.network,
        )
    }

    fn stays_among(
        &self,
        state: usize,
        leaves: fn(&Step) -> bool,
        is_among: impl Fn(&World) -> bool,
    ) -> bool {
        let mut open = vec![(state, None)];
        let mut seen = AHashSet::from([state]);
        while let Some((state, chooser)) = open.pop() {
            let counts = |Step { event, is_optional, is_duplicate, .. }: &Step| {
                !is_optional
                    && !is_duplicate
                    && !event.is_crash()
                    && event.input != Input::Loss
                    && chooser.is_none_or(|it| it == event.node)
            };
            if self.untimely[state].iter().any(|step| counts(step) && leaves(step)) {
                return false;
            }

            let here = &self.worlds[state];
            for (step, to) in self.edges[state].iter().filter(|(step, _)| counts(step)) {
                let next = &self.worlds[*to];
                if next.local(step.event.node).open.is_some() {
                    open.push((*to, Some(step.event.node)));
                } else if !is_among(next) {
                    return false;
                } else if (next.has_debts() || chooser.is_none() && next.nodes != here.nodes)
                    && seen.insert(*to)
                {
                    open.push((*to, None));
                }
            }
        }
        true
    }

    /// Returns which states are reachable from some others, by steps that `may_step` accepts.
    pub(super) fn reach(&self, mut open: Vec<usize>, may_step: impl Fn(usize, usize) -> bool) -> Vec<bool> {
        let mut reached = vec![false; self.worlds.len()];
        while let Some(state) = open.pop() {
            if !std::mem::replace(&mut reached[state], true) {
                open.extend(self.edges[state].iter().map(|(_, to)| *to).filter(|to| may_step(state, *to)));
            }
        }
        reached
    }
}
