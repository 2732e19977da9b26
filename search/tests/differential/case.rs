//! A random system that is small enough to enumerate, with its graph and its start for the engine.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use search::{Query, State, Trace};
use search_tests::dice::Dice;

use super::claims::{Claim, Observable};
use super::enumerator::{CAPACITY, Enumerator, Event, Input, Semantics, World, load};
use super::generator::{Feature, Setup, features};
use super::graph::Graph;
use super::program::FIRST_CLIENT;

pub(super) struct Case {
    seed: u64,
    pub(super) setup: Setup,
    /// The states that the assumption excludes.
    pub(super) excluded: Option<Claim>,
    pub(super) prune: Option<Claim>,
    /// The graph for safety. It continues past the assumption and the prune.
    pub(super) graph: Graph,
    with_all_crashes: OnceCell<Graph>,
    pub(super) starts: Vec<State>,
    /// The depth and the number of each start in the graph.
    pub(super) start_depths: Vec<(u32, usize)>,
}

impl Case {
    /// Draws the system of a seed. One that is trivial or too large is drawn again, at first with the same features.
    pub(super) fn draw(seed: u64, without: &[Feature]) -> Self {
        let dice = &mut Dice::keyed(seed, b"system");
        // Some effects occur only in larger searches.
        let sizes = if seed % 200 == 199 { 300..2_000 } else { 8..160 };
        loop {
            let features = features(dice, without);
            for _ in 0..6 {
                let setup = Setup::draw(features, dice);
                let graph = Graph::of(&setup, Semantics::Safety, sizes.end);
                if let Some(graph) = graph.filter(|graph| graph.worlds.len() >= sizes.start) {
                    return Self::new(seed, setup, graph, dice);
                }
            }
        }
    }

    /// Draws a system to which the reduction applies, and whose history variable is late.
    pub(super) fn draw_late(seed: u64) -> Self {
        use Feature::*;
        let dice = &mut Dice::keyed(seed, b"late");
        loop {
            let features =
                features(dice, &[AtMostOnce, Fifo, ReliableFifo, Clocks, Clients, Assumption, History]);
            let mut setup = Setup::draw(features, dice);
            setup.program.is_monotonic = true;
            setup.program.lateness = 3 + dice.below(10);
            if !Graph::of(&setup, Semantics::Safety, 30).is_some_and(|graph| forgets_a_send(&setup, &graph)) {
                continue;
            }

            setup.program.features |= 1 << History as u32;
            let graph = Graph::of(&setup, Semantics::Safety, usize::MAX).unwrap();
            return Self::new(seed, setup, graph, dice);
        }
    }

    /// Draws a system that fills a link which consumes messages. Its graph has only the executions within the links' capacity.
    pub(super) fn draw_retrying(seed: u64) -> Self {
        use Feature::*;
        let dice = &mut Dice::keyed(seed, b"retrying");
        let is_full = |world: &World| world.network.iter().any(|it| load(&world.network, *it) == CAPACITY);
        loop {
            let features = features(dice, &[Duplicating, Clocks, TimedCommands]);
            for _ in 0..3 {
                let mut setup = Setup::draw(features, dice);
                setup.program.retries = true;
                let graph = Graph::of(&setup, Semantics::Safety, 600);
                if let Some(graph) = graph.filter(|it| it.worlds.len() >= 20 && it.worlds.iter().any(is_full))
                {
                    return Self::new(seed, setup, graph, dice);
                }
            }
        }
    }

    /// Draws a finite system with so many states, and so few tuples, that `auto` is likely to try weaker links.
    pub(super) fn draw_large(seed: u64, without: &[Feature]) -> Self {
        use Feature::*;
        let dice = &mut Dice::keyed(seed, b"large");
        let is_redundant = |graph: &Graph| {
            let tuples = ahash::AHashSet::from_iter(graph.worlds.iter().map(|it| (&it.nodes, it.history)));
            graph.worlds.len() >= 1_200.max(4 * tuples.len())
        };
        loop {
            // The reduction alone decides a system of this size on other links.
            let features = features(
                dice,
                &[&[Duplicating, AtMostOnce, Fifo, Clocks, Clients, Cancels], without].concat(),
            );
            let setup = Setup::draw(features, dice);
            if let Some(graph) = Graph::of(&setup, Semantics::Safety, 4_000).filter(is_redundant) {
                return Self::new(seed, setup, graph, dice);
            }
        }
    }

    fn new(seed: u64, setup: Setup, graph: Graph, dice: &mut Dice) -> Self {
        let program = setup.program;
        let [excluded, prune] = [Feature::Assumption, Feature::Prune].map(|feature| {
            let holds = |claim: &Claim, worlds: &[World]| worlds.iter().any(|it| claim.holds(program, it));
            let (starts, rest) = graph.worlds.split_at(graph.starts);
            let mut claims =
                (0..8).map(|_| Claim::draw_bound(program, dice)).filter(|_| program.has(feature));
            claims.find(|claim| !holds(claim, starts) && holds(claim, rest))
        });
        let starts = vec![State::initial(&setup.system(false)).unwrap()];
        // Each crash in an `init` is an event.
        let start_depths =
            (0..graph.starts).map(|start| (graph.worlds[start].crashes.into(), start)).collect();
        Self { seed, setup, excluded, prune, graph, with_all_crashes: OnceCell::new(), starts, start_depths }
    }

    /// Returns the graph that also has the crashes for which a loss stands in.
    pub(super) fn with_all_crashes(&self) -> &Graph {
        if self.setup.crashes == 0 {
            return &self.graph;
        }

        self.with_all_crashes.get_or_init(|| {
            let starts = match self.starts[0].depth() {
                0 => Enumerator::new(&self.setup, Semantics::Events).starts(),
                _ => self.graph.worlds[..self.graph.starts].to_vec(),
            };
            Graph::from(starts, &self.setup, Semantics::Events, usize::MAX).unwrap()
        })
    }

    pub(super) fn has(&self, feature: Feature) -> bool {
        self.setup.program.has(feature)
    }

    /// Returns whether the engine has the same states. It drops included zones, and most invocations are not events.
    pub(super) fn is_countable(&self) -> bool {
        !self.has(Feature::Clocks) && !self.has(Feature::Clients)
    }

    /// Returns whether the assumption fails after every `init` that no crash interrupts.
    pub(super) fn cannot_start(&self) -> bool {
        self.excluded.is_some() && self.has(Feature::InitChoices) && {
            let starts = Enumerator::new(&self.setup, Semantics::Liveness { losses: None }).starts();
            starts.iter().all(|world| world.crashes > 0 || self.excludes(world))
        }
    }

    pub(super) fn excludes(&self, world: &World) -> bool {
        self.excluded.is_some_and(|claim| claim.holds(self.setup.program, world))
    }

    /// Returns a query with the faults, the switches and the assumption.
    pub(super) fn query(&self) -> Query {
        let mut query = Query::new(self.setup.settings());
        query.seed = self.seed;
        query.assumptions.extend(self.excluded.map(|claim| claim.negation(self.setup.program, "assumed")));
        query
    }

    /// Replays a trace, and checks that it is a path of the graph. Returns the engine's states, and those of the graph in which the path
    /// may end: the events of clients need not correspond one to one.
    pub(super) fn follow(&self, trace: &Trace) -> (Vec<State>, BTreeSet<usize>) {
        self.follow_in(&self.graph, trace)
    }

    /// Does the same in another graph of its events.
    pub(super) fn follow_in(&self, graph: &Graph, trace: &Trace) -> (Vec<State>, BTreeSet<usize>) {
        let states = search::replay(trace, &self.setup.settings().delivery).unwrap();
        let events: Vec<Event> = trace.events.iter().map(Event::of).collect();
        let is_in_init = |(event, before): &(&Event, &State)| {
            event.input == Input::Restart && before.local(event.node.into()).up
        };
        let first = events.iter().zip(&states).take_while(is_in_init).count();
        let worlds = &graph.worlds;
        let after = |from: &BTreeSet<usize>, wanted: &dyn Fn(Event) -> bool| -> BTreeSet<usize> {
            let edges = from.iter().flat_map(|state| &graph.edges[*state]);
            edges.filter(|(step, _)| wanted(step.event)).map(|(_, to)| *to).collect()
        };
        let mut ends: BTreeSet<usize> =
            (0..graph.starts).filter(|start| usize::from(worlds[*start].crashes) == first).collect();
        for (place, state) in states.iter().enumerate().skip(first) {
            if place > first && events[place - 1].node < FIRST_CLIENT {
                ends = after(&ends, &|event| event == events[place - 1]);
            }
            while let more = after(&ends, &|event| event.node >= FIRST_CLIENT)
                && !more.is_subset(&ends)
            {
                ends.extend(more);
            }
            let (sight, network) = state.view().whole();
            ends.retain(|end| worlds[*end].sight() == sight);
            ends.retain(|end| self.has(Feature::Clients) || worlds[*end].network() == network);
            assert!(!ends.is_empty(), "the enumerator cannot follow event {place} of {:#?}", trace.events);
        }
        (states, ends)
    }
}

/// Returns whether the first server reaches its last mode, and two earlier states have equal nodes but other messages for it.
fn forgets_a_send(setup: &Setup, graph: &Graph) -> bool {
    let is_last = |world: &&World| world.mode(0) == Some(setup.program.modes - 1);
    let (last, earlier): (Vec<&World>, Vec<_>) = graph.worlds.iter().partition(is_last);
    let has_more = |one: &World, other: &World| {
        one.nodes == other.nodes
            && other.network.iter().any(|it| it.to == 0)
            && one.network.iter().any(|it| it.to == 0 && !other.network.contains(it))
    };
    !last.is_empty() && earlier.iter().any(|one| earlier.iter().any(|other| has_more(one, other)))
}

impl Drop for Case {
    /// Says how to repeat a failure.
    fn drop(&mut self) {
        if std::thread::panicking() {
            let Self { seed, setup, excluded, prune, .. } = self;
            let test = std::thread::current().name().unwrap_or_default().to_owned();
            eprintln!("{setup:?}\n{:?}, excluding {excluded:?}, pruning {prune:?}", setup.program.features());
            eprintln!("repeat this system with: SEARCH_SYSTEMS={seed} cargo test --test differential {test}");
        }
    }
}
