//! The graph of all states and steps, with losses, in breadth-first order.

use std::ops::Range;

use ahash::AHashSet;
use framework::testing::{Action, Locals, Predicate};
use hashbrown::HashTable;
use host::supervisor::Progress;

use super::steps::{Halt, Move, OWN_WORDS, Place, Step, Stepper, Steps, hash_words, ids_of};
use super::{components, dive};
use crate::config::Config;
use crate::model::state::State;
use crate::results::{Budget, Verdict};
use crate::settings::Settings;
use crate::storage::space::pile::{ENDLESS_STATES, Pile};
use crate::storage::space::{ComponentId, Fault, GROWTH_BYTES, Space};
use crate::strategy::engine::{Ending, Found};
use crate::strategy::properties::{Changed, Finding, Properties, Role};

/// The states whose handlers run together, between two checks of the limits. Large nodes are checked after each state.
const BATCH: u32 = 256;

/// The number of steps of one state from which the limits are checked after it.
const WIDE: usize = 512;

/// The label of a step with a crash or a loss, which never has to happen.
const FAULT: u32 = u32::MAX;

/// The bit of a label that marks the delivery of a duplicate, which never has to happen either.
const DUPLICATE: u32 = 1 << 31;

/// The states of a graph's [beginning](Extent::Beginning). Endless queues show before that.
const BEGINNING_STATES: u64 = 2 * ENDLESS_STATES;

/// The states at which it first looks at its queues.
const FIRST_LOOK: u64 = ENDLESS_STATES / 100;

/// A limit on states counts those of the system, each of which can occur with several sets of debts. So the graph may have this many
/// times the limit, up to a size that takes seconds.
const DEBTS_PER_STATE: u64 = 10;
const STATES_WITH_DEBTS: u64 = 3_000_000;

/// No state: the parent of a root.
pub(super) const NONE: u32 = u32::MAX;

/// A step to a state. Its label is the number of its event, or [`FAULT`].
#[derive(Clone, Copy)]
pub(super) struct Edge {
    label: u32,
    pub(super) to: u32,
}

impl Edge {
    /// Returns whether a [fair](Graph::fair) step delivers a message that is not owed.
    pub(super) fn is_duplicate(&self) -> bool {
        self.label & DUPLICATE != 0
    }
}

/// The states that a graph expands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    /// All within the limits.
    Whole,
    /// The first of those.
    Beginning,
    /// Those that some [dives](dive) visit.
    Dives(dive::Series),
}

/// The status of a state's successors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Expanded,
    /// A limit hides them.
    Open,
    /// A prune hides them.
    Pruned,
    /// They do not matter, because every run through the state has all properties.
    Done,
    /// The state violates an assumption, so no run through it counts.
    Excluded,
    /// A link holds more than its capacity. The step to the state is possible, but no run that takes it is checked.
    Overfull,
}

/// The states that a system reaches and the steps between them. States are numbered in the order in which they were found.
pub(super) struct Graph<'s> {
    pub(super) stepper: Stepper<'s>,
    width: usize,
    words: Vec<ComponentId>,
    index: HashTable<u32>,
    parents: Vec<u32>,
    pub(super) status: Vec<Status>,
    /// For each expanded state where its fair edges end, and where the others do.
    ends: Vec<[u32; 2]>,
    edges: Vec<Edge>,
    /// The label of each event by node, group and bit, or [`FAULT`] if it has none yet.
    labels: Vec<Vec<Vec<u32>>>,
    /// The event of each label.
    places: Vec<Place>,
    /// For each root the number of its start, and the moves from there.
    pub(super) roots: Vec<(usize, Vec<Move>)>,
    /// The first state of each depth but the least.
    levels: Vec<u32>,
    /// The number of the prune that holds in the states which are [`Status::Done`].
    done: Option<usize>,
    has_optional_actions: bool,
    /// The number of states at which it next asks whether its queues are endless, and then gives up.
    next_look: u64,
    pub(super) has_stopped_early: bool,
    extent: Extent,
    /// The hashes of the states that dives have visited, if only those are expanded.
    sample: Option<AHashSet<u64>>,
    /// Whether it ends at its extent, and not at a limit.
    pub(super) is_partial: bool,
    /// If states have debts, the hashes of the states of the system.
    systems: AHashSet<u64>,
    /// `Exhausted`, or the limit that was reached.
    pub(super) verdict: Verdict,
}

impl<'s> Graph<'s> {
    pub(super) fn new(stepper: Stepper<'s>, done: Option<usize>, extent: Extent, stops_early: bool) -> Self {
        let space = &stepper.engine.space;
        let mut actions = space.nodes.iter().flat_map(|node| node.locals[0].local.actions());
        Self {
            has_optional_actions: actions.any(Action::is_optional),
            next_look: if stops_early { FIRST_LOOK } else { u64::MAX },
            has_stopped_early: false,
            extent,
            sample: None,
            is_partial: false,
            systems: AHashSet::new(),
            width: space.width() + OWN_WORDS,
            labels: vec![vec![Vec::new(); space.len() + 1]; space.len()],
            stepper,
            words: Vec::new(),
            index: HashTable::new(),
            parents: Vec::new(),
            status: Vec::new(),
            ends: Vec::new(),
            edges: Vec::new(),
            places: Vec::new(),
            roots: Vec::new(),
            levels: Vec::new(),
            done,
            verdict: Verdict::Exhausted,
        }
    }

    pub(super) fn space(&self) -> &Space {
        &self.stepper.engine.space
    }

    pub(super) fn states(&self) -> Range<u32> {
        0..self.status.len() as u32
    }

    pub(super) fn words(&self, state: u32) -> &[ComponentId] {
        &self.words[state as usize * self.width..][..self.width]
    }

    /// Returns the words of a state as the engine has them.
    pub(super) fn ids(&self, state: u32) -> &[ComponentId] {
        ids_of(self.words(state))
    }

    pub(super) fn is(&self, state: u32, status: Status) -> bool {
        self.status[state as usize] == status
    }

    /// Returns all steps of a state.
    pub(super) fn edges(&self, state: u32) -> &[Edge] {
        self.edges_up_to(state, 1)
    }

    /// Returns the steps of a state that have no crash and no loss.
    pub(super) fn fair(&self, state: u32) -> &[Edge] {
        self.edges_up_to(state, 0)
    }

    /// Returns the steps of a state on which a system can rely: the fair ones without duplicates and optional actions.
    pub(super) fn certain(&self, state: u32) -> impl Iterator<Item = &Edge> {
        self.fair(state).iter().filter(|edge| self.is_certain(edge))
    }

    pub(super) fn is_certain(&self, edge: &Edge) -> bool {
        !(edge.is_duplicate() || self.has_optional_actions && self.space().is_optional(self.place(edge)))
    }

    fn edges_up_to(&self, state: u32, end: usize) -> &[Edge] {
        let Some(ends) = self.ends.get(state as usize) else { return &[] };
        let begin = state.checked_sub(1).map_or(0, |before| self.ends[before as usize][1]);
        &self.edges[begin as usize..ends[end] as usize]
    }

    /// Returns the event of a [fair](Self::fair) step.
    pub(super) fn place(&self, edge: &Edge) -> Place {
        self.places[(edge.label & !DUPLICATE) as usize]
    }

    /// Returns the number of states of the system among some states. One that occurs with several sets of debts counts once.
    pub(super) fn count(&self, states: impl Iterator<Item = u32>) -> u64 {
        if self.stepper.has_debts() {
            AHashSet::from_iter(states.map(|state| self.ids(state))).len() as u64
        } else {
            states.count() as u64
        }
    }

    /// Visits all states of its extent. An error is the fault of a handler or of a predicate.
    pub(super) fn explore(&mut self, starts: &[State]) -> Result<(), Ending> {
        let explored = self.visit_all(starts);
        self.stepper.has_limits = false;
        explored
    }

    fn visit_all(&mut self, starts: &[State]) -> Result<(), Ending> {
        let max_depth = self.stepper.engine.settings.max_depth;
        let is_expanded = |depth: u32| max_depth.is_none_or(|max| depth < max);
        self.stepper.engine.stats.depth = starts[0].depth();
        self.stepper.debts.looks_ahead = is_expanded(starts[0].depth());

        let mut all_roots = Vec::new();
        for number in 0..starts.len() {
            match self.stepper.roots(number) {
                Ok(roots) => all_roots.push(roots),
                Err(halt) => return self.halt(halt, (number, Vec::new())),
            }
        }
        let roots = all_roots.iter().enumerate();
        let roots =
            Vec::from_iter(roots.flat_map(|(number, roots)| roots.iter().map(move |root| (number, root))));

        if let Extent::Dives(series) = self.extent {
            match dive::sample(&mut self.stepper, &roots, series) {
                Ok(sample) => self.sample = Some(sample),
                Err((halt, at)) => return self.halt(halt, at),
            }
        }

        for (number, Step { to, moves, .. }) in roots {
            if self.add(to, NONE) as usize == self.roots.len() {
                self.roots.push((number, moves.to_vec()));
            }
        }

        let mut level = self.states();
        while !level.is_empty() {
            let depth = self.stepper.engine.stats.depth;
            self.stepper.debts.looks_ahead = is_expanded(depth + 1);
            if !is_expanded(depth) {
                self.classify(level.clone(), Status::Open)?;
                if level.any(|state| self.is(state, Status::Open)) {
                    self.verdict = Verdict::BudgetSpent(Budget::Depth);
                }
                break;
            }
            self.expand_level(level.clone())?;
            level = level.end..self.states().end;
            self.levels.push(level.start);
            if self.verdict != Verdict::Exhausted {
                return self.classify(self.ends.len() as u32..level.end, Status::Open);
            }
            self.stepper.engine.stats.depth += u32::from(!level.is_empty());
        }

        if self.sample.is_some() {
            self.is_partial = true;
            self.verdict = Verdict::BudgetSpent(Budget::States);
        }
        Ok(())
    }

    /// Expands some states, unless a limit changes the verdict.
    fn expand_level(&mut self, mut level: Range<u32>) -> Result<(), Ending> {
        let mut steps = Steps::default();
        while !level.is_empty() {
            if let Some(verdict) =
                self.budget_spent().or_else(|| self.look_at_queues()).or_else(|| self.end_beginning())
            {
                self.verdict = verdict;
                break;
            }
            let locals = self.space().state_ref(self.ids(level.start));
            let is_large = (0..locals.len())
                .any(|node| locals.local(node).encode().is_ok_and(|bytes| bytes.len() > GROWTH_BYTES));
            let batch = level.start..level.end.min(level.start + if is_large { 1 } else { BATCH });
            level.start = batch.end;
            self.classify(batch.clone(), Status::Expanded)?;
            self.learn(batch.clone())?;
            for state in batch {
                let edges = self.edges.len();
                if let Err(halt) = self.expand(state, &mut steps) {
                    self.stepper.has_limits = false;
                    let at = self.moves_to(state);
                    return self.halt(halt, at);
                }

                // The rest of a batch of such states could overrun every limit.
                let is_wide = self.edges.len() - edges > WIDE;
                if let Some(verdict) = is_wide.then(|| self.budget_spent()).flatten() {
                    self.verdict = verdict;
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Returns the verdict if the graph is only a beginning, and has its states.
    fn end_beginning(&mut self) -> Option<Verdict> {
        self.is_partial = self.extent == Extent::Beginning && self.status.len() as u64 > BEGINNING_STATES;
        self.is_partial.then_some(Verdict::BudgetSpent(Budget::States))
    }

    /// Returns the verdict if queues grow without end, so that the rest of the budget could not complete the graph.
    fn look_at_queues(&mut self) -> Option<Verdict> {
        let states = self.status.len() as u64;
        if states < self.next_look || self.sample.is_some() {
            return None;
        }
        self.next_look = if states < ENDLESS_STATES { ENDLESS_STATES.min(states * 2) } else { states * 2 };

        // A prune or an assumption may bound them.
        let engine = &self.stepper.engine;
        let mut cuts = engine.pruned.iter().enumerate().filter(|(prune, _)| Some(*prune) != self.done);
        let is_bounded = engine.properties.network_reader().is_some() || cuts.any(|(_, states)| *states > 0);
        if is_bounded {
            return None;
        }

        let pile = Pile::of_outboxes(&engine.space);
        let is_endless = (states >= ENDLESS_STATES || pile.is_long()) && pile.is_endless(&engine.space);
        self.has_stopped_early = is_endless;
        is_endless.then_some(Verdict::BudgetSpent(Budget::States))
    }

    /// Applies the prunes to some states. Those that none cuts get the status `others`.
    fn classify(&mut self, states: Range<u32>, others: Status) -> Result<(), Ending> {
        let engine = &self.stepper.engine;
        let findings = self.findings(&engine.properties, states.clone());
        let assumptions = engine.settings.assumptions.len();
        for (state, finding) in states.zip(findings) {
            let is_discharge = |part: &Move| matches!(part, Move::Discharge(_));
            let is_start = !self.space().has_used_faults(self.ids(state))
                && self.roots.get(state as usize).is_some_and(|(_, moves)| moves.iter().all(is_discharge));
            let is_excluded = matches!(finding, Some(Finding::Pruned(prune)) if prune < assumptions);
            if !is_excluded && self.overfull_node(state).is_some() {
                self.status[state as usize] = Status::Overfull;
                continue;
            }

            let (prune, status) = match finding {
                Some(Finding::Panics(predicate, panic)) => return Err(self.panicked(state, predicate, panic)),
                Some(Finding::Pruned(prune)) if prune < assumptions => (prune, Status::Excluded),
                Some(Finding::Pruned(prune)) if Some(prune) == self.done => (prune, Status::Done),
                Some(Finding::Pruned(prune)) if !is_start => (prune, Status::Pruned),
                _ => {
                    let is_chosen = |sample: &AHashSet<u64>| sample.contains(&hash_words(self.words(state)));
                    let status =
                        if self.sample.as_ref().is_none_or(is_chosen) { others } else { Status::Open };
                    self.status[state as usize] = status;
                    continue;
                }
            };
            self.status[state as usize] = status;
            self.stepper.engine.pruned[prune] += 1;
        }
        Ok(())
    }

    /// Returns a node that has more messages on one of its links than the capacity allows.
    pub(super) fn overfull_node(&self, state: u32) -> Option<usize> {
        let space = self.space();
        space.capacity?;
        (0..space.len()).find(|node| space.is_overfull(self.ids(state), *node))
    }

    /// Returns whether no run through a state is checked.
    pub(super) fn is_outside(&self, state: u32) -> bool {
        self.is(state, Status::Excluded) || self.is(state, Status::Overfull)
    }

    fn findings(&self, properties: &Properties<'_>, states: Range<u32>) -> Vec<Option<Finding>> {
        properties.with_evaluator(|evaluator| {
            let mut check =
                |ids| evaluator.check(properties, self.space(), ids, Changed::Everything, Role::Reached);
            states.map(|state| check(self.ids(state))).collect()
        })
    }

    /// Returns for each state whether a predicate holds in it. Those [outside](Self::is_outside) count as `false`. An error is its panic.
    pub(super) fn truth(&mut self, predicate: &Predicate) -> Result<Vec<bool>, Ending> {
        let supervision = self.stepper.engine.settings.supervision;
        let config =
            Config::new(&Settings { supervision, ..Settings::default() }.goal(predicate.clone()), &[], &[]);
        let properties = Properties::new(&config, self.space(), &self.stepper.engine.starts[0]);
        let mut truth = Vec::with_capacity(self.status.len());
        for first in self.states().step_by(1 << 14) {
            supervision.still_works();
            let states = first..self.states().end.min(first + (1 << 14));
            for (state, finding) in (first..).zip(self.findings(&properties, states)) {
                truth.push(match finding {
                    _ if self.is_outside(state) => false,
                    Some(Finding::Panics(predicate, panic)) => {
                        return Err(self.panicked(state, predicate, panic));
                    }
                    finding => finding.is_some(),
                });
            }
        }
        Ok(truth)
    }

    pub(super) fn panicked(&mut self, state: u32, predicate: String, panic: String) -> Ending {
        let (start, moves) = self.moves_to(state);
        Ending::Found(Found::PredicatePanic { predicate, panic, at: (start, events(&moves)) })
    }

    /// Runs the handlers of the expanded ones among some states.
    fn learn(&mut self, states: Range<u32>) -> Result<(), Ending> {
        let expanded: Vec<u32> = states.filter(|state| self.is(*state, Status::Expanded)).collect();
        let words = expanded.iter().map(|state| &self.words[*state as usize * self.width..][..self.width]);
        let Err((fault, place)) = self.stepper.learn(words) else { return Ok(()) };
        Err(found(fault, self.moves_to(expanded[place])))
    }

    /// Adds the edges of the next state. `steps` is memory to reuse.
    fn expand(&mut self, state: u32, steps: &mut Steps) -> Result<(), Halt> {
        let mut faults = Vec::new();
        if self.is(state, Status::Expanded) {
            self.stepper.steps(&self.words[state as usize * self.width..][..self.width], steps)?;
            for Step { to, fair, .. } in steps.iter() {
                let to = self.add(to, state);
                let Some(place) = fair else {
                    faults.push(Edge { label: FAULT, to });
                    continue;
                };
                let mark = if self.stepper.is_duplicate(self.words(state), place) { DUPLICATE } else { 0 };
                let label = self.label(place) | mark;
                self.edges.push(Edge { label, to });
            }
        }
        let fair_end = self.edges.len() as u32;
        self.edges.append(&mut faults);
        self.ends.push([fair_end, self.edges.len() as u32]);
        self.stepper.engine.stats.generated = self.edges.len() as u64;
        Ok(())
    }

    fn label(&mut self, place @ (node, event): Place) -> u32 {
        let labels = &mut self.labels[node][event.group()];
        if labels.len() <= event.bit() {
            labels.resize(event.bit() + 1, FAULT);
        }
        if labels[event.bit()] == FAULT {
            labels[event.bit()] = self.places.len() as u32;
            self.places.push(place);
        }
        labels[event.bit()]
    }

    /// Returns the number of a state, which is open if it is new.
    fn add(&mut self, new: &[ComponentId], parent: u32) -> u32 {
        let Self { words, index, width, .. } = self;
        let of = |state: &u32| &words[*state as usize * *width..][..*width];
        let next = self.status.len() as u32;
        let state = *index
            .entry(hash_words(new), |state| of(state) == new, |state| hash_words(of(state)))
            .or_insert(next)
            .get();
        if state == next {
            words.extend_from_slice(new);
            self.parents.push(parent);
            self.status.push(Status::Open);
            if self.stepper.has_debts() {
                self.systems.insert(self.stepper.engine.space.hash_of(ids_of(new)));
            }
        }
        state
    }

    pub(super) fn bytes(&self) -> u64 {
        let graph = self.status.len() * 24 + size_of_val(&self.words[..]) + size_of_val(&self.edges[..]);
        self.space().bytes() + (self.stepper.bytes() + 16 * self.systems.len() + graph) as u64
    }

    /// Returns the bytes that the analyses will need.
    fn reserve(&self) -> u64 {
        self.status.len() as u64 * (components::BYTES + 16)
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
        if engine.settings.max_states.is_some_and(|max| self.exceeds(max)) {
            Some(Verdict::BudgetSpent(Budget::States))
        } else if engine.memory.room(bytes) < self.reserve() || self.edges.len() >= 1 << 31 {
            Some(Verdict::BudgetSpent(Budget::Memory))
        } else {
            engine.budget_spent(&[], false)
        }
    }

    /// Returns whether the graph has more states than a limit allows. Dives keep to that limit themselves.
    fn exceeds(&self, limit: u64) -> bool {
        let states = self.status.len() as u64;
        let has_room_for_debts = self.stepper.has_debts()
            && self.systems.len() as u64 <= limit
            && states <= limit.saturating_mul(DEBTS_PER_STATE).min(STATES_WITH_DEBTS);
        states > limit && !has_room_for_debts && self.sample.is_none()
    }

    fn halt(&mut self, halt: Halt, (start, mut before): (usize, Vec<Move>)) -> Result<(), Ending> {
        match halt {
            Halt::Endless => {
                self.verdict = Verdict::BudgetSpent(Budget::Depth);
                Ok(())
            }
            Halt::Spent(verdict) => {
                self.verdict = *verdict;
                Ok(())
            }
            Halt::Fault(fault, moves) => {
                before.extend(moves);
                Err(found(fault, (start, before)))
            }
            Halt::History((predicate, panic), mut moves) => {
                before.append(&mut moves);
                Err(Ending::Found(Found::PredicatePanic { predicate, panic, at: (start, events(&before)) }))
            }
        }
    }

    /// Returns the one of some sorted states that is nearest to a root. Ties go to the start of least depth, and then by content.
    pub(super) fn least(&self, starts: &[State], states: &[u32]) -> Option<u32> {
        let first = states.first()?;
        let end = self.levels.iter().find(|begin| *begin > first).unwrap_or(&NONE);
        let level = states.iter().copied().take_while(|state| state < end);
        let start = |state: u32| &starts[self.roots[self.path_to(state)[0] as usize].0];
        level.min_by_key(|state| (start(*state).depth(), self.space().hash_of(self.ids(*state))))
    }

    /// Returns the states on a shortest path from a root to a state.
    pub(super) fn path_to(&self, state: u32) -> Vec<u32> {
        path_by(&self.parents, state)
    }

    /// Returns the number of a start, and the moves of a shortest path from there to a state.
    pub(super) fn moves_to(&mut self, state: u32) -> (usize, Vec<Move>) {
        self.moves_along(&self.path_to(state))
    }

    /// Returns the number of the start of a path from a root, and all moves from there.
    pub(super) fn moves_along(&mut self, path: &[u32]) -> (usize, Vec<Move>) {
        let (start, mut moves) = self.roots[path[0] as usize].clone();
        for pair in path.windows(2) {
            // The debts of a state that is never expanded may come out differently now, so steps are matched by their order.
            let steps = self.steps_again(pair[0]);
            let (fair, faults): (Vec<Step<'_>>, Vec<_>) = steps.iter().partition(|step| step.fair.is_some());
            let there = fair.into_iter().chain(faults).zip(self.edges(pair[0]));
            let there = there.filter(|(_, edge)| edge.to == pair[1]).map(|(step, _)| step);

            let step = there.min_by_key(|step| (step.fair.is_none(), step.moves.len()));
            moves.extend_from_slice(step.expect("a state has the same steps as before").moves);
        }
        (start, moves)
    }

    /// Returns the steps of an expanded state, with their moves.
    pub(super) fn steps_again(&mut self, state: u32) -> Steps {
        let mut steps = Steps::default();
        let known = self.stepper.steps(&self.words[state as usize * self.width..][..self.width], &mut steps);
        assert!(known.is_ok(), "the state was expanded before");
        steps
    }
}

/// Returns the states from a root of a tree down to one of its states.
pub(super) fn path_by(parents: &[u32], state: u32) -> Vec<u32> {
    let parent = |state: &u32| Some(parents[*state as usize]).filter(|parent| *parent != NONE);
    let mut path: Vec<u32> = std::iter::successors(Some(state), parent).collect();
    path.reverse();
    path
}

/// Returns the events among some moves. Without the losses they are a trace, in which the lost messages never arrive.
pub(super) fn events(moves: &[Move]) -> Vec<Place> {
    moves.iter().filter_map(Move::call).map(|(place, _)| place).collect()
}

fn found(Fault { miss, kind, problem }: Fault, (start, moves): (usize, Vec<Move>)) -> Ending {
    let (node, event) = (miss.node as usize, miss.event);
    let at = (start, events(&moves).into_iter().chain([(node, event)]).collect());
    Ending::Found(Found::Fault { kind, problem, node, event, at })
}
