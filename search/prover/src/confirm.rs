//! Looks for a real execution that confirms a suspicion.
//!
//! Random walks with a real network run on the table, and take only steps after which each node can still reach its suspected state. They
//! merely propose events: the verdict comes from the engine's replay.

use ahash::AHashMap;
use fixedbitset::FixedBitSet;
use framework::testing::Event;
use search::{PathCursor, Random, Results, Settings, State, StepOutcome, Trace};

use crate::events::{EventId, Mail};
use crate::nodes::{CLIENTS, StateId};
use crate::problem::Suspicion;
use crate::table::{Branch, Table};

const WALKS: usize = 2000;
const WALK_LENGTH: usize = 300;
/// The number of proposals after which the engine is taken to disagree.
const REPLAYS: usize = 20;
/// A walk begins a new round once in so many steps, or when nothing else is left.
const PATIENCES: [usize; 3] = [10, 40, 150];

pub(crate) fn confirm(
    table: &mut Table<'_>,
    suspicion: &Suspicion,
    start: &State,
    settings: &Settings,
) -> Option<Results> {
    if suspicion.states.is_empty() && suspicion.event.is_none() {
        return replay(Vec::new(), start, settings);
    }

    let mut walker = Walker::new(table, suspicion, settings.faults.max_crashes());
    let mut replays = 0;
    for _ in 0..WALKS {
        walker.table.tick(WALK_LENGTH).ok()?;
        let Some(steps) = walker.walk() else { continue };

        let steps = walker.shorten(steps);
        let events = steps.iter().map(|step| walker.table.event_of(step.event, step.crash));
        let results = replay(events.chain(suspicion.event.clone()).collect(), start, settings);
        replays += 1;
        if results.is_some() || replays == REPLAYS {
            return results;
        }
    }
    None
}

/// Returns the first failure on a path, as a search would report it.
fn replay(mut events: Vec<Event>, start: &State, settings: &Settings) -> Option<Results> {
    let mut cursor = PathCursor::new(settings.clone(), start);
    let mut outcome = cursor.check();
    let mut taken = 0;
    while outcome == StepOutcome::Passed {
        outcome = cursor.step(events.get(taken)?);
        taken += 1;
    }
    let (StepOutcome::Failed(verdict) | StepOutcome::HandlerFailed(verdict)) = outcome else { return None };

    events.truncate(taken);
    let trace = Trace { start: start.clone(), found_len: taken, events };
    let (verdict, trace) = search::shorten(verdict, trace, settings);
    Some(Results { trace: Some(trace), ..verdict.into() })
}

#[derive(Clone, Copy)]
struct Step {
    event: EventId,
    crash: Option<usize>,
}

/// A real state.
struct Position {
    tuple: Vec<StateId>,
    network: Mail,
}

struct Walker<'t, 'a> {
    table: &'t mut Table<'a>,
    /// The states in which a walk may end.
    targets: FixedBitSet,
    /// The states from which a target can be reached.
    leading: FixedBitSet,
    /// The event that must be enabled at the end.
    last: Option<EventId>,
    max_crashes: u16,
    own_events: AHashMap<StateId, Vec<EventId>>,
    random: Random,
}

impl<'t, 'a> Walker<'t, 'a> {
    fn new(table: &'t mut Table<'a>, suspicion: &Suspicion, mut max_crashes: u16) -> Self {
        let mut last = suspicion.event.as_ref();
        if let Some(Event::Crash { during, .. }) = last {
            max_crashes = max_crashes.saturating_sub(1);
            last = during.as_ref().map(|during| &*during.event).or(last);
        }
        let last = last.map(|event| table.events.add(event.clone()));

        let targets = targets(table, suspicion, last);
        let leading = ancestors(table, &targets);

        Self {
            table,
            targets,
            leading,
            last,
            max_crashes,
            own_events: AHashMap::new(),
            random: Random::new(0),
        }
    }

    fn start(&self) -> Position {
        Position { tuple: self.table.nodes.initial(), network: self.table.network }
    }

    fn enabled(&mut self, position: &Position, node: usize) -> Vec<EventId> {
        let state = position.tuple[node];
        let own = self.own_events.entry(state).or_insert_with(|| self.table.own_events(state));
        [own, &self.table.events.list(self.table.events.to(node, position.network))[..]].concat()
    }

    fn is_enabled(&mut self, position: &Position, event: EventId) -> bool {
        self.enabled(position, self.table.events.node(event)).contains(&event)
    }

    fn has_arrived(&mut self, position: &Position) -> bool {
        position.tuple.iter().all(|state| self.targets.contains(*state as usize))
            && self.last.is_none_or(|event| self.is_enabled(position, event))
    }

    fn take(&mut self, position: &mut Position, branch: Branch) {
        position.tuple[self.table.nodes[branch.to].node] = branch.to;
        position.network = self.table.events.join(position.network, branch.sent);
    }

    fn walk(&mut self) -> Option<Vec<Step>> {
        let patience = self.random.pick(&PATIENCES);
        let mut position = self.start();
        let mut steps = Vec::new();
        let mut crashes = 0;

        while !self.has_arrived(&position) {
            let mut options = self.options(&position);
            let nodes = &self.table.nodes;
            options.retain(|(_, branch)| nodes[branch.to].local.up || crashes < self.max_crashes);
            if options.is_empty() || steps.len() == WALK_LENGTH {
                return None;
            }

            // Most of a protocol needs a stable leader.
            let round = |state: StateId| nodes[state].marks.round % CLIENTS;
            let now = position.tuple.iter().map(|state| round(*state)).max();
            let is_calm = |branch: &Branch| Some(round(branch.to)) <= now && nodes[branch.to].local.up;
            let wants_calm = self.random.below(patience) > 0;
            if options.iter().any(|(_, branch)| is_calm(branch) == wants_calm) {
                options.retain(|(_, branch)| is_calm(branch) == wants_calm);
            }

            let (event, branch) = self.random.pick(&options);
            crashes += u16::from(!nodes[branch.to].local.up);
            self.take(&mut position, branch);
            steps.push(Step { event, crash: branch.crash });
        }
        Some(steps)
    }

    /// Returns the steps that change something and keep the targets within reach, one for each effect.
    fn options(&mut self, position: &Position) -> Vec<(EventId, Branch)> {
        let misses = |state: &&StateId| !self.targets.contains(**state as usize);
        let missing = Vec::from_iter(position.tuple.iter().filter(misses).copied());

        let mut options: Vec<(EventId, Branch)> = Vec::new();
        for (node, &state) in position.tuple.iter().enumerate() {
            // A pruned state ends an execution.
            let may_end = self.last.is_none() && missing == [state];
            for event in self.enabled(position, node) {
                for &branch in self.table.branches(state, event) {
                    let is_new =
                        branch.to != state || !self.table.events.includes(position.network, branch.sent);
                    let is_allowed = may_end || !self.table.nodes[branch.to].is_pruned;
                    let is_useful = is_new && is_allowed && self.leading.contains(branch.to as usize);
                    if is_useful && options.iter().all(|(_, other)| *other != branch) {
                        options.push((event, branch));
                    }
                }
            }
        }
        options
    }

    /// Leaves out the steps that are not needed to arrive. The engine would take far longer for that.
    fn shorten(&mut self, mut steps: Vec<Step>) -> Vec<Step> {
        for place in (0..steps.len()).rev() {
            let removed = steps.remove(place);
            if !self.arrives(&steps) {
                steps.insert(place, removed);
            }
        }
        steps
    }

    fn arrives(&mut self, steps: &[Step]) -> bool {
        let mut position = self.start();
        for step in steps {
            let state = position.tuple[self.table.events.node(step.event)];
            let branch = self.table.branches(state, step.event).iter().find(|it| it.crash == step.crash);
            match branch.copied() {
                Some(branch) if self.is_enabled(&position, step.event) => self.take(&mut position, branch),
                _ => return false,
            }
        }
        self.has_arrived(&position)
    }
}

/// Returns the suspected states, and all states of the other nodes. The sender of a last message must be able to have sent it.
fn targets(table: &mut Table<'_>, suspicion: &Suspicion, last: Option<EventId>) -> FixedBitSet {
    let mut targets = FixedBitSet::new();
    for state in table.nodes.ids() {
        let node = table.nodes[state].node;
        let suspected = suspicion.states.iter().find(|states| table.nodes[states[0]].node == node);
        let message = last.filter(|event| table.events.sender(*event) == Some(node));

        if suspected.is_none_or(|states| states.binary_search(&state).is_ok())
            && message.is_none_or(|message| table.sent_before([state]).contains(message as usize))
        {
            targets.grow_and_insert(state as usize);
        }
    }
    targets
}

/// Returns the targets, and the states from which one of them can be reached.
fn ancestors(table: &Table<'_>, targets: &FixedBitSet) -> FixedBitSet {
    let mut predecessors = vec![Vec::new(); table.nodes.ids().len()];
    for state in table.nodes.ids() {
        for next in table.successors(state) {
            if predecessors[next as usize].last() != Some(&state) {
                predecessors[next as usize].push(state);
            }
        }
    }

    let mut found = FixedBitSet::with_capacity(predecessors.len());
    let mut open = Vec::from_iter(targets.ones());
    while let Some(state) = open.pop() {
        if !found.put(state) {
            open.extend(predecessors[state].iter().map(|earlier| *earlier as usize));
        }
    }
    found
}
