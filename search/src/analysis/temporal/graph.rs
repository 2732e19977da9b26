//! The graph of all states and steps, with losses, in breadth-first order.

use std::ops::Range;

use ahash::AHashMap;
use framework::testing::{Locals, Outcome, Predicate, View, guard};
use hashbrown::HashTable;
use supervisor::Progress;

use super::steps::{Halt, Move, Place, Step, Stepper};
use crate::model::state::State;
use crate::results::{Budget, Verdict};
use crate::storage::space::{ComponentId, Fault, GROWTH_BYTES};
use crate::strategy::engine::{Ending, Found};

/// The states whose handlers run together, between two checks of the limits. Large nodes are checked after each state.
const BATCH: u32 = 256;

/// The label of a step with a crash or a loss, which never has to happen.
pub(super) const FAULT: u32 = u32::MAX;

/// The parent of a root.
pub(super) const NONE: u32 = u32::MAX;

/// A step to a state. Its label is the number of its event, or [`FAULT`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    pub(super) label: u32,
    pub(super) to: u32,
}

/// The status of a state's successors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Expanded,
    /// A limit or a prune hides them.
    Open,
    /// The state violates an assumption, so no run through it counts.
    Excluded,
}

/// See the module.
pub(super) struct Graph<'s> {
    pub(super) stepper: Stepper<'s>,
    width: usize,
    words: Vec<ComponentId>,
    index: HashTable<u32>,
    pub(super) parents: Vec<u32>,
    pub(super) status: Vec<Status>,
    /// For each expanded state where its edges end.
    ends: Vec<usize>,
    edges: Vec<Edge>,
    labels: AHashMap<Place, u32>,
    /// The labels of the [postponed](crate::storage::space::Space::postponed) events of the states that have any.
    pub(super) postponed: AHashMap<u32, Vec<u32>>,
    /// For each root the number of its start, and the moves from there.
    pub(super) roots: Vec<(usize, Vec<Move>)>,
    /// `Exhausted`, or the limit that was reached.
    pub(super) verdict: Verdict,
}

impl<'s> Graph<'s> {
    pub(super) fn new(stepper: Stepper<'s>) -> Self {
        Self {
            width: stepper.engine.space.width() + 1,
            stepper,
            words: Vec::new(),
            index: HashTable::new(),
            parents: Vec::new(),
            status: Vec::new(),
            ends: Vec::new(),
            edges: Vec::new(),
            labels: AHashMap::new(),
            postponed: AHashMap::new(),
            roots: Vec::new(),
            verdict: Verdict::Exhausted,
        }
    }

    pub(super) fn states(&self) -> Range<u32> {
        0..self.status.len() as u32
    }

    pub(super) fn words(&self, state: u32) -> &[ComponentId] {
        &self.words[state as usize * self.width..][..self.width]
    }

    /// Returns the steps of a state, sorted.
    pub(super) fn edges(&self, state: u32) -> &[Edge] {
        let begin = state.checked_sub(1).and_then(|before| self.ends.get(before as usize)).unwrap_or(&0);
        self.ends.get(state as usize).map_or(&[], |end| &self.edges[*begin..*end])
    }

    /// Visits all states within the limits. An error is the fault of a handler or of a predicate.
    pub(super) fn explore(&mut self, starts: &[State]) -> Result<(), Ending> {
        for (number, start) in starts.iter().enumerate() {
            let roots = match self.stepper.roots(number, start) {
                Ok(roots) => roots,
                Err(halt) => return self.halt(halt, (number, Vec::new())),
            };
            for Step { to, moves, .. } in roots {
                if self.add(&to, NONE) as usize == self.roots.len() {
                    self.roots.push((number, moves));
                }
            }
        }
        let settings = self.stepper.engine.settings;
        let (mut depth, mut level_end, mut batch_end) = (starts[0].depth(), self.states().end, 0);
        let mut is_too_deep = false;
        while self.ends.len() < self.status.len() {
            let state = self.ends.len() as u32;
            if state == level_end {
                (depth, level_end) = (depth + 1, self.states().end);
            }
            self.stepper.engine.stats.depth = depth;
            if state == batch_end {
                if let Some(verdict) = self.budget_spent() {
                    self.verdict = verdict;
                    return self.exclude(state);
                }
                let locals = self.stepper.engine.space.state_ref(self.words(state));
                let is_large = (0..locals.len())
                    .any(|node| locals.local(node).encode().is_ok_and(|bytes| bytes.len() > GROWTH_BYTES));
                batch_end = level_end.min(state + if is_large { 1 } else { BATCH });
                self.learn(state..batch_end)?;
            }
            if self.status[state as usize] == Status::Expanded {
                if settings.max_depth.is_some_and(|max| depth >= max) {
                    (self.status[state as usize], is_too_deep) = (Status::Open, true);
                } else if let Err(halt) = self.expand(state) {
                    self.status[state as usize..].fill(Status::Open);
                    let at = self.moves_along(&self.path_to(state));
                    return self.halt(halt, at);
                }
            }
            self.ends.push(self.edges.len());
        }
        if is_too_deep {
            self.verdict = Verdict::BudgetSpent(Budget::Depth);
        }
        Ok(())
    }

    /// Marks the states from `first` on that violate an assumption. The others stay open.
    fn exclude(&mut self, first: u32) -> Result<(), Ending> {
        for state in first..self.states().end {
            if self.classify(state)? == Status::Excluded {
                self.status[state as usize] = Status::Excluded;
            }
        }
        Ok(())
    }

    /// Applies the prunes to some states, and runs the handlers of the others.
    fn learn(&mut self, states: Range<u32>) -> Result<(), Ending> {
        let (mut expanded, mut words) = (Vec::new(), Vec::new());
        for state in states {
            self.status[state as usize] = self.classify(state)?;
            if self.status[state as usize] == Status::Expanded {
                expanded.push(state);
                words.extend_from_slice(self.words(state));
            }
        }
        let engine = &self.stepper.engine;
        if engine.settings.max_depth.is_some_and(|max| engine.stats.depth >= max) {
            return Ok(());
        }
        let Err((fault, place)) = self.stepper.learn(&words) else { return Ok(()) };
        let at = self.moves_along(&self.path_to(expanded[place]));
        Err(found(fault, at))
    }

    fn classify(&mut self, state: u32) -> Result<Status, Ending> {
        let mut status = Status::Expanded;
        for (number, prune) in self.stepper.engine.settings.prunes.iter().enumerate() {
            let excludes = number < self.stepper.engine.settings.assumptions.len();
            if (excludes || self.parents[state as usize] != NONE) && self.check(prune, state)?.is_ok() {
                self.stepper.engine.pruned[number] += 1;
                status = if excludes { return Ok(Status::Excluded) } else { Status::Open };
            }
        }
        Ok(status)
    }

    fn expand(&mut self, state: u32) -> Result<(), Halt> {
        let (mut edges, words) = (Vec::new(), self.words(state).to_vec());
        for Step { to, fair, .. } in self.stepper.steps(&words)? {
            let next = self.labels.len() as u32;
            let label = fair.map_or(FAULT, |place| *self.labels.entry(place).or_insert(next));
            edges.push(Edge { label, to: self.add(&to, state) });
        }
        for place in self.stepper.engine.space.postponed(&words) {
            let next = self.labels.len() as u32;
            self.postponed.entry(state).or_default().push(*self.labels.entry(place).or_insert(next));
            self.stepper.bytes += 24;
        }
        self.stepper.engine.stats.generated += edges.len() as u64;
        edges.sort_unstable();
        edges.dedup();
        self.edges.append(&mut edges);
        Ok(())
    }

    /// Returns the number of a state, which is open if it is new.
    fn add(&mut self, new: &[ComponentId], parent: u32) -> u32 {
        let Self { words, index, width, .. } = self;
        let of = |state: &u32| &words[*state as usize * *width..][..*width];
        let hash = |words: &[ComponentId]| ahash::RandomState::with_seeds(1, 2, 3, 4).hash_one(words);
        let next = self.status.len() as u32;
        let state =
            *index.entry(hash(new), |state| of(state) == new, |state| hash(of(state))).or_insert(next).get();
        if state == next {
            words.extend_from_slice(new);
            self.parents.push(parent);
            self.status.push(Status::Open);
        }
        state
    }

    pub(super) fn bytes(&self) -> u64 {
        let graph = self.status.len() * 24 + size_of_val(&self.words[..]) + size_of_val(&self.edges[..]);
        self.stepper.engine.space.bytes() + (self.stepper.bytes + graph) as u64
    }

    /// Returns the bytes that the analyses will need.
    fn reserve(&self) -> u64 {
        (self.status.len() * 48 + self.edges.len() * 8) as u64
    }

    fn budget_spent(&self) -> Option<Verdict> {
        let (engine, states, bytes) = (&self.stepper.engine, self.status.len() as u64, self.bytes());
        let (expanded, max_bytes) = (self.ends.len() as u64, engine.max_memory());
        if expanded % (1 << 14) < u64::from(BATCH) {
            let (depth, elapsed) = (engine.stats.depth, engine.elapsed());
            engine.report(
                |_| Progress {
                    states,
                    depth,
                    frontier: states,
                    expanded,
                    probes: 0,
                    bytes,
                    max_bytes,
                    elapsed,
                },
                &[],
            );
        }
        if engine.settings.max_states.is_some_and(|max| states > max) {
            Some(Verdict::BudgetSpent(Budget::States))
        } else if engine.memory.room(bytes) < self.reserve() || self.edges.len() >= 1 << 31 {
            Some(Verdict::BudgetSpent(Budget::Memory))
        } else {
            engine.budget_spent(&[], false)
        }
    }

    fn halt(&mut self, halt: Halt, (start, mut before): (usize, Vec<Move>)) -> Result<(), Ending> {
        match halt {
            Halt::Endless => {
                self.verdict = Verdict::BudgetSpent(Budget::Depth);
                Ok(())
            }
            Halt::Fault(fault, moves) => {
                before.extend(moves);
                Err(found(fault, (start, before)))
            }
        }
    }

    /// Evaluates a predicate. An error is its panic.
    pub(super) fn check(&mut self, predicate: &Predicate, state: u32) -> Result<Outcome, Ending> {
        let state_ref = self.stepper.engine.space.state_ref(self.words(state));
        guard::catch(|| predicate.check(&View::new(&state_ref))).map_err(|panic| {
            let (start, moves) = self.moves_along(&self.path_to(state));
            let (predicate, at) = (predicate.name().to_owned(), (start, events(&moves)));
            Ending::Found(Found::PredicatePanic { predicate, panic: panic.text, at })
        })
    }

    /// Returns a shortest path to a state: a root, whose label is unused, and steps.
    pub(super) fn path_to(&self, state: u32) -> Vec<Edge> {
        self.path_by(&self.parents, state)
    }

    /// Does the same in another tree of parents.
    pub(super) fn path_by(&self, parents: &[u32], mut to: u32) -> Vec<Edge> {
        let mut path = Vec::new();
        while parents[to as usize] != NONE {
            let from = parents[to as usize];
            path.extend(self.edges(from).iter().find(|edge| edge.to == to));
            to = from;
        }
        path.push(Edge { label: FAULT, to });
        path.reverse();
        path
    }

    /// Returns the number of the start of a path from a root, and all moves from there.
    pub(super) fn moves_along(&mut self, path: &[Edge]) -> (usize, Vec<Move>) {
        let (start, mut moves) = self.roots[path[0].to as usize].clone();
        for pair in path.windows(2) {
            let words = self.words(pair[0].to).to_vec();
            let steps = self.stepper.steps(&words).unwrap_or_default();
            let label = |step: &Step| step.fair.map_or(FAULT, |place| self.labels[&place]);
            let is_it = |step: &Step| step.to == self.words(pair[1].to) && label(step) == pair[1].label;
            let step = steps.into_iter().filter(is_it).min_by_key(|step| step.moves.len());
            moves.extend(step.expect("a state has the same steps as before").moves);
        }
        (start, moves)
    }
}

/// Returns the events among some moves. Without the losses they are a trace, in which the lost messages never arrive.
pub(super) fn events(moves: &[Move]) -> Vec<Place> {
    moves.iter().filter_map(|part| if let Move::Event(place) = part { Some(*place) } else { None }).collect()
}

fn found(Fault { miss, kind, problem }: Fault, (start, moves): (usize, Vec<Move>)) -> Ending {
    let (node, event) = (miss.node as usize, miss.event);
    let at = (start, events(&moves).into_iter().chain([(node, event)]).collect());
    Ending::Found(Found::Fault { kind, problem, node, event, at })
}
