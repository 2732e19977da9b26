//! Chooses the states to expand in a graph that is too large to be built whole.
//!
//! A breadth-first search of such a graph ends before any run has settled. A *dive* takes random steps, and then fair rounds until its
//! states repeat. It judges nothing: the graph of all dives' states is judged like any other that a limit has cut, so a counterexample
//! is a real one, however the states were chosen.
//!
//! The judge is sound on any part of the graph, since an edge to an unexpanded state still demands its turn. Healing runs could not take the
//! place of dives: they drop more messages than `lose` allows, skip actions, and judge by a deadline.

use ahash::{AHashMap, AHashSet};
use framework::order;

use super::steps::{Halt, Move, Place, Step, Stepper, Steps, hash_words};
use crate::storage::space::ComponentId;
use crate::strategy::walk::random::{Random, mix};

/// The successors that each series of dives may compute. A series is judged as a whole, and most failures show in a short one.
const SERIES: [u64; 3] = [50_000, 250_000, 1_000_000];

/// New nodes and messages of this size count as one successor.
const BYTES_PER_SUCCESSOR: u64 = 4 << 10;

/// A dive ends after a state whose successors take more. It goes far deeper than any limit, and nodes may grow with every step.
const STEP_BYTES_MAX: u64 = 1 << 20;

/// The greatest number of dives in a series. Those of a small system soon repeat each other.
const DIVES_MAX: u64 = 2_000;

/// A dive begins with fewer random steps than one of these.
const PREFIXES: [usize; 7] = [8, 16, 32, 64, 128, 256, 512];

/// The chance of a random step to be a crash or a loss, if there is one.
const FAULT_PERCENT: usize = 10;

const ROUNDS_MAX: usize = 200;

/// The deliveries after which a round turns to the timers, although messages are left.
const DELIVERIES_MAX: usize = 100;

/// A root: the number of its start, and the step from there.
pub(super) type Root<'a> = (usize, Step<'a>);

/// A fault that a dive has met, with the number of its start and the moves from there.
pub(super) type Halted = (Halt, (usize, Vec<Move>));

/// Some dives whose states form one graph.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Series {
    seed: u64,
    successors: u64,
}

/// Returns the series to try, one after the other. None computes more successors than the limit on states allows.
pub(super) fn series(seed: u64, max_states: Option<u64>) -> Vec<Series> {
    let mut sizes = SERIES.map(|successors| successors.min(max_states.unwrap_or(u64::MAX))).to_vec();
    sizes.dedup();
    sizes.into_iter().map(|successors| Series { seed: mix(seed, successors), successors }).collect()
}

/// The events that take turns in a round.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Deliveries,
    /// Timers, actions and restarts.
    OwnEvents,
}

struct Diver<'a, 's> {
    stepper: &'a mut Stepper<'s>,
    random: Random,
    successors_left: u64,
    /// The hashes of the states of all dives.
    visited: AHashSet<u64>,
    /// The current state, its steps, and the way there.
    at: Vec<ComponentId>,
    steps: Steps,
    moves: Vec<Move>,
    /// For each event, the number of moves when it last had its turn.
    turns: AHashMap<Place, usize>,
}

/// Returns the hashes of the states that dives from some roots visit.
pub(super) fn sample(
    stepper: &mut Stepper<'_>,
    roots: &[Root<'_>],
    series: Series,
) -> Result<AHashSet<u64>, Halted> {
    let mut diver = Diver {
        stepper,
        random: Random::new(series.seed),
        successors_left: series.successors,
        visited: AHashSet::new(),
        at: Vec::new(),
        steps: Steps::default(),
        moves: Vec::new(),
        turns: AHashMap::new(),
    };

    for _ in 0..DIVES_MAX {
        diver.stepper.engine.settings.supervision.still_works();
        if roots.is_empty() || diver.is_spent() {
            break;
        }

        let (start, root) = diver.random.pick(roots);
        if let Err(halt) = diver.dive(root) {
            return Err((halt, (start, diver.moves)));
        }
    }
    Ok(diver.visited)
}

impl Diver<'_, '_> {
    fn is_spent(&self) -> bool {
        self.successors_left == 0 || self.stepper.engine.budget_spent(&[], false).is_some()
    }

    fn dive(&mut self, root: Step<'_>) -> Result<(), Halt> {
        if self.stepper.is_cut(root.to) {
            return Ok(());
        }
        root.to.clone_into(&mut self.at);
        root.moves.clone_into(&mut self.moves);
        self.turns.clear();
        self.expand()?;

        let longest = self.random.pick(&PREFIXES);
        for _ in 0..self.random.below(longest) {
            if !self.take_random()? {
                break;
            }
        }

        // Some cycles need timeouts that come one by one, and others timeouts that coincide.
        let nodes = self.stepper.engine.space.len();
        let own_events = self.random.pick(&[1, nodes]);
        let mut seen = AHashSet::new();
        let mut repeats = 0;
        for _ in 0..ROUNDS_MAX {
            // After a state has repeated, each timer still needs its turn.
            repeats = if seen.insert(hash_words(&self.at)) { 0 } else { repeats + own_events };
            if repeats > 2 * nodes {
                break;
            }
            self.take_turns(Phase::Deliveries, DELIVERIES_MAX)?;
            self.take_turns(Phase::OwnEvents, own_events)?;
        }
        Ok(())
    }

    /// Takes any step. Returns whether there was one.
    fn take_random(&mut self) -> Result<bool, Halt> {
        let wants_fault = self.random.percent(FAULT_PERCENT);
        let rank = |(number, step): (usize, Step<'_>)| {
            (usize::from(step.fair.is_none() != wants_fault), self.random.next(), number)
        };
        let ranked = self.steps.iter().enumerate().map(rank).collect();
        self.take_first(ranked)
    }

    /// Takes up to `count` certain steps of a phase, each time the one whose event has waited longest.
    fn take_turns(&mut self, phase: Phase, count: usize) -> Result<(), Halt> {
        for _ in 0..count {
            let mut ranked = Vec::new();
            for (number, step) in self.steps.iter().enumerate() {
                let Some(place) = step.fair.filter(|_| self.stepper.is_certain(&self.at, &step)) else {
                    continue;
                };
                if self.stepper.engine.space.delivered(place).is_some() == (phase == Phase::Deliveries) {
                    ranked.push((self.turns.get(&place).copied().unwrap_or(0), self.random.next(), number));
                }
            }

            if !self.take_first(ranked)? {
                break;
            }
        }
        Ok(())
    }

    /// Takes the least of some steps after which the dive can continue. Each ends with its number. Returns whether there was one.
    fn take_first(&mut self, mut ranked: Vec<(usize, u64, usize)>) -> Result<bool, Halt> {
        if self.is_spent() {
            return Ok(false);
        }
        order::sort_by_key(&mut ranked, |rank| *rank);
        let mut steps = ranked.iter().map(|(.., number)| self.steps.get(*number));
        let Some(step) = steps.find(|step| !self.stepper.is_cut(step.to)) else { return Ok(false) };

        step.to.clone_into(&mut self.at);
        self.moves.extend_from_slice(step.moves);
        self.turns.extend(step.fair.map(|place| (place, self.moves.len())));
        self.expand()?;
        Ok(true)
    }

    fn expand(&mut self) -> Result<(), Halt> {
        let before = self.stepper.engine.space.bytes();
        self.stepper.steps(&self.at, &mut self.steps)?;
        self.visited.insert(hash_words(&self.at));

        let growth = self.stepper.engine.space.bytes().saturating_sub(before);
        let cost = self.steps.len() as u64 + growth / BYTES_PER_SUCCESSOR;
        self.successors_left = self.successors_left.saturating_sub(cost);
        if growth > STEP_BYTES_MAX {
            self.steps.clear();
        }
        Ok(())
    }
}
