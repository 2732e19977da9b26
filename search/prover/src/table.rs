//! Runs each handler once for each input, remembers its effect, and checks the properties that need only that node.

use std::rc::Rc;
use std::sync::Arc;

use ahash::{AHashMap, AHashSet};
use fixedbitset::FixedBitSet;
use framework::model::{CrashPoint, CrashPoints, Stimulus, Transition};
use framework::testing::{Envelope, Event, Interrupted, Links, Parts, View, guard, ignored_fields};
use search::{State, TrialEffect as Effect, TrialSubject as Subject};

use crate::events::{EventId, Events, Mail, NOTHING};
use crate::history::History;
use crate::intern::Interner;
use crate::nodes::{Marks, Nodes, StateId};
use crate::problem::{NODES_MAX, Problem, Stop, Suspicion};
use crate::tuple::{evaluate, evaluate_step, fails, take_reads};

/// The units of work between two calls of the caller's callback: some milliseconds.
const TICK: usize = 4096;

/// A handler takes longer on a larger state, so it counts once more for each such number of bytes.
const BYTES_PER_WORK: usize = 512;

/// The number of inputs on which every handler runs twice. An exhaustive search of Raft gets to about a tenth as many.
const ALWAYS_TWICE: usize = 200_000;

const UNREADABLE: &str = "inspecting a server panics";

/// One way in which an event ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Branch {
    pub(crate) to: StateId,
    pub(crate) sent: Mail,
    /// The call of persist before which the node crashes, if it does.
    pub(crate) crash: Option<usize>,
}

/// A step between two views.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ViewStep {
    pub(crate) from: StateId,
    pub(crate) event: EventId,
    pub(crate) to: StateId,
}

pub(crate) struct Table<'a> {
    pub(crate) problem: &'a Problem,
    pub(crate) nodes: Nodes,
    pub(crate) events: Events,
    /// The messages of the initial state.
    pub(crate) network: Mail,
    /// For each step invariant, the steps at which it looks at other nodes.
    pub(crate) deferred: Vec<Vec<ViewStep>>,
    /// For each state, the step invariants that any of its steps has deferred, as bits.
    pub(crate) deferring: Vec<u64>,
    history: History,
    /// For each state, the number of each event's branches.
    effects: Vec<AHashMap<EventId, u32>>,
    branches: Interner<Rc<[Branch]>>,
    /// A digest of each view, event and result on which two runs have agreed.
    results: AHashSet<u64>,
    /// The step invariants that each step has deferred, as bits.
    pub(crate) checked: AHashMap<ViewStep, u64>,
    may_continue: &'a mut dyn FnMut(usize) -> bool,
    work: usize,
    /// The number of inputs on which handlers have run.
    inputs: usize,
}

impl<'a> Table<'a> {
    pub(crate) fn new(problem: &'a Problem, may_continue: &'a mut dyn FnMut(usize) -> bool) -> Self {
        let addresses = Vec::from_iter(problem.scenario.system.nodes().map(|(address, _)| address));
        Self {
            problem,
            nodes: Nodes::new(problem, &addresses),
            events: Events::new(&addresses),
            history: History::default(),
            network: NOTHING,
            deferred: vec![Vec::new(); problem.scenario.step_invariants.len()],
            effects: Vec::new(),
            branches: Interner::default(),
            results: AHashSet::new(),
            checked: AHashMap::new(),
            deferring: Vec::new(),
            may_continue,
            work: 0,
            inputs: 0,
        }
    }

    /// Adds and checks the initial state.
    pub(crate) fn start(&mut self) -> Result<(), Stop> {
        let system = &self.problem.scenario.system;
        require(system.len() <= NODES_MAX, &format!("more than {NODES_MAX} nodes"))?;
        require(system.links() == Links::Duplicating, &format!("{} links", system.links()))?;
        require(self.deferred.len() <= 64, "more than 64 step invariants")?;

        let suspect =
            |problem| Suspicion { problem, is_nondeterminism: false, states: Vec::new(), event: None };
        let start = State::initial(system).map_err(|error| suspect(error.to_string()))?;
        for node in 0..system.len() {
            let local = start.local(node);
            self.nodes.add_initial(local).ok_or_else(|| suspect(UNREADABLE.to_owned()))?;
            require(local.up, "nodes that start later")?;
            require(local.actions().is_empty(), "actions")?;
            require(self.crash_in_init(node) != Some(InitCrash::Other), "a crash inside `init`")?;
        }

        require((0..system.len()).any(|node| !self.nodes.is_client(node)), "a system without servers")?;

        self.network = self.events.post(start.network());
        for state in self.nodes.initial() {
            let is_own = |message: &EventId| self.events.sender(*message) == Some(state as usize);
            self.history.add(state, state, self.events.messages(self.network).filter(is_own));
            if let Some(problem) = self.admit(state)? {
                return Err(suspect(problem).into());
            }
        }
        Ok(())
    }

    fn may_crash(&self, node: usize) -> bool {
        self.problem.has_crashes && self.nodes[node as StateId].local.node.as_worker().is_none()
    }

    /// Returns the way in which a node can crash inside its `init`, if that differs from a crash after it.
    fn crash_in_init(&self, node: usize) -> Option<InitCrash> {
        let local = &self.nodes[node as StateId].local;
        let apply = |transition| {
            let init = || {
                local.unstarted().apply_among(self.nodes.addresses[node], transition, CrashPoints::BeyondLoss)
            };
            guard::catch(init).ok()?.ok()
        };
        let first = Transition::CrashIn { input: Stimulus::Init, before: CrashPoint::Persist(0) };

        match self.may_crash(node).then(|| apply(Transition::Handle(Stimulus::Init)))? {
            Some(init) if init.crash_points == 0 => None,
            Some(init) if init.crash_points == 1 && apply(first).is_some_and(|it| it.sent.is_empty()) => {
                Some(InitCrash::BeforeAnyEffect)
            }
            _ => Some(InitCrash::Other),
        }
    }

    /// Counts work, and now and then asks the caller whether to continue.
    #[inline]
    pub(crate) fn tick(&mut self, work: usize) -> Result<(), Stop> {
        self.work += work;
        if self.work < TICK {
            return Ok(());
        }

        self.work = 0;
        if (self.may_continue)(self.effects.len()) { Ok(()) } else { Err(Stop::Interrupted) }
    }

    /// Returns the messages that may have been sent on the way to any of these states.
    pub(crate) fn sent_before(&mut self, states: impl IntoIterator<Item = StateId>) -> FixedBitSet {
        self.history.of(states.into_iter().map(|state| self.nodes[state].class))
    }

    /// Returns the events of a state that need no message.
    pub(crate) fn own_events(&mut self, state: StateId) -> Vec<EventId> {
        let is_initial = state as usize == self.nodes[state].node;
        let state = &self.nodes[state];
        let node = self.nodes.addresses[state.node];

        let timers = state.local.timers.fireable().into_iter();
        let mut events = Vec::from_iter(timers.map(|timer| Event::Fire { node, timer: timer.clone() }));
        if !state.local.up {
            events.push(Event::Restart { node });
        } else if self.may_crash(state.node) {
            events.push(Event::Crash { node, during: None });
        }

        // As a step from the initial state, it leaves the messages of `init` in the network. That only enlarges the superset.
        if is_initial && self.crash_in_init(state.node).is_some() {
            let during =
                Interrupted { event: Box::new(Event::Restart { node }), before: CrashPoint::Persist(0) };
            events.push(Event::Crash { node, during: Some(during) });
        }
        events.into_iter().map(|event| self.events.add(event)).collect()
    }

    /// Returns the branches of an event. It has none if it changes nothing, or was not [tried](Self::try_events).
    pub(crate) fn branches(&self, state: StateId, event: EventId) -> &[Branch] {
        self.effects[state as usize].get(&event).map_or(&[], |number| &self.branches[*number])
    }

    /// Returns the states to which any tried event leads, in no particular order.
    pub(crate) fn successors(&self, state: StateId) -> impl Iterator<Item = StateId> {
        let numbers = self.effects[state as usize].values();
        numbers.flat_map(|number| self.branches[*number].iter().map(|branch| branch.to))
    }

    /// Returns an event, or the crash inside its handler.
    pub(crate) fn event_of(&self, event: EventId, crash: Option<usize>) -> Event {
        let event = self.events.get(event).clone();
        match crash {
            None => event,
            Some(persist) => Event::Crash {
                node: event.node(),
                during: Some(Interrupted { event: Box::new(event), before: CrashPoint::Persist(persist) }),
            },
        }
    }

    /// Runs the handlers of those events that are new for a state, with the engine's checks of determinism.
    pub(crate) fn try_events(&mut self, from: StateId, events: &[EventId]) -> Result<(), Stop> {
        let state = &self.nodes[from];
        let receives = state.local.up && !state.local.is_choosing();
        let is_new = |event: &EventId| {
            (receives || self.events.sender(*event).is_none())
                && !self.effects[from as usize].contains_key(event)
        };
        let new = Vec::from_iter(events.iter().copied().filter(is_new));
        if new.is_empty() || state.is_pruned {
            return Ok(());
        }

        let effects = self.run(from, &new);
        for (&event, effect) in new.iter().zip(effects) {
            let branches = self.add_branches(from, event, effect)?;
            let number = self.branches.add(branches.into());
            self.effects[from as usize].insert(event, number);
        }
        self.tick(new.len() * (1 + self.nodes[from].bytes.len() / BYTES_PER_WORK))
    }

    /// Runs each handler twice. In a large proof, one run is enough if it ends exactly as two have on another state with the same view.
    fn run(&mut self, from: StateId, events: &[EventId]) -> Vec<Effect> {
        self.inputs += events.len();

        let state = &self.nodes[from];
        let subject = Subject {
            address: self.nodes.addresses[state.node],
            local: Arc::clone(&state.local),
            bytes: Arc::clone(&state.bytes),
            crash_points: CrashPoints::BeyondLoss,
        };

        // The second run also checks that the state can be copied through its bytes.
        let mut is_copied = !self.effects[from as usize].is_empty();
        let inputs = Vec::from_iter(events.iter().map(|event| self.events.get(*event).clone()));
        subject.try_sparingly(&inputs, &mut |number, changed, sent| {
            let digest = self.results.hasher().hash_one((state.view, events[number], changed, sent));
            let is_familiar = !self.results.insert(digest) && is_copied && self.inputs > ALWAYS_TWICE;
            is_copied = true;
            is_familiar
        })
    }

    fn add_branches(&mut self, from: StateId, event: EventId, effect: Effect) -> Result<Vec<Branch>, Stop> {
        let crash_points = match effect {
            Effect::Change { interruptions, .. } if self.may_crash(self.nodes[from].node) => interruptions,
            _ => 0,
        };
        let Some(whole) = self.add_step(from, event, effect, self.nodes[from].marks)? else {
            return Ok(Vec::new());
        };

        let mut branches = vec![whole];
        for persist in 0..crash_points {
            let crash = self.events.add(self.event_of(event, Some(persist)));
            let effect = self.run(from, &[crash]).remove(0);
            let marks = self.marks_of_crash(from, whole.to, &effect);
            let branch = self.add_step(from, crash, effect, marks)?;
            branches.extend(branch.map(|branch| Branch { crash: Some(persist), ..branch }));
        }
        Ok(branches)
    }

    /// Returns the marks after a crash inside a handler that would have led to `whole`. A node that is down shows no round, so it gets
    /// that of the whole handler.
    fn marks_of_crash(&self, from: StateId, whole: StateId, effect: &Effect) -> Marks {
        let node = self.nodes[from].node;
        let mut marks = self.nodes[whole].marks;
        let silent = match effect {
            Effect::Change { local: Some((local, _)), sent, .. } if sent.is_empty() => Some(local),
            _ => None,
        };

        // Nobody has seen what the handler decided. The node must not pass for one that has told a client.
        if silent.is_some() {
            marks.decided = self.nodes[from].marks.decided;
        }

        // No message arrives beyond the last round, so only a node that has no more to say may be there. It would otherwise have
        // forgotten its vote within the last round, and so have voted for everybody.
        let is_out = silent.is_some_and(|local| self.nodes.restarts_beyond_last_round(node, local));
        if !self.nodes.is_client(node) && !is_out {
            marks.round = marks.round.min(self.problem.max_round);
        }
        marks
    }

    /// Records and checks a step, unless it changes nothing.
    fn add_step(
        &mut self,
        from: StateId,
        event: EventId,
        effect: Effect,
        mut marks: Marks,
    ) -> Result<Option<Branch>, Stop> {
        let is_nondeterminism = matches!(effect, Effect::Unsound(_));
        let (local, sent) = match effect {
            Effect::None => return Ok(None),
            Effect::Change { local, sent, .. } => (local, sent),
            Effect::Panicked(text) | Effect::Unsound(text) => {
                let problem = format!("{} fails ({text})", self.events.get(event).handler());
                return Err(Suspicion { is_nondeterminism, ..self.suspicion(problem, from, event) }.into());
            }
        };

        let node = self.nodes[from].node;
        let sender = self.nodes.addresses[node];
        let sent =
            self.events.post(sent.into_iter().map(|(to, message)| Envelope { from: sender, to, message }));
        if sent != NOTHING && matches!(self.events.get(event), Event::Crash { .. }) {
            marks.unsaved = sent;
        }

        let to = local.map_or(Some(from), |(local, bytes)| self.nodes.add(node, marks, local, bytes));
        let to = to.ok_or_else(|| self.suspicion(UNREADABLE.to_owned(), from, event))?;
        if to as usize == self.effects.len()
            && let Some(problem) = self.admit(to)?
        {
            return Err(self.suspicion(problem, from, event).into());
        }
        self.deferring[from as usize] |= self.check_step(from, event, to)?;

        let sent = if self.nodes[to].is_pruned { NOTHING } else { sent };
        self.history.add(self.nodes[from].class, self.nodes[to].class, self.events.messages(sent));
        Ok(Some(Branch { to, sent, crash: None }))
    }

    fn suspicion(&self, problem: String, from: StateId, event: EventId) -> Suspicion {
        let event = Some(self.event_of(event, None));
        Suspicion { problem, is_nondeterminism: false, states: vec![vec![from]], event }
    }

    /// Returns the initial tuple with one other state.
    fn alone(&self, state: StateId) -> Vec<StateId> {
        let mut tuple = self.nodes.initial();
        tuple[self.nodes[state].node] = state;
        tuple
    }

    /// Makes room for a new state, and returns the problem if it violates an invariant of single nodes.
    fn admit(&mut self, state: StateId) -> Result<Option<String>, Stop> {
        self.effects.push(AHashMap::new());
        self.deferring.push(0);
        require(self.nodes[state].local.timers.timed().next().is_none(), "leases and waits")?;
        if self.nodes[state].view == state {
            let node = &self.nodes[state].local.node;
            let skipped = guard::catch(|| ignored_fields(&node.value(), &node.debug())).unwrap_or_default();
            require(skipped.is_empty(), &format!("fields that serde skips: {}", skipped.join(", ")))?;
        }

        let tuple = self.alone(state);
        let address = self.nodes.addresses[self.nodes[state].node];
        for invariant in &self.problem.scenario.invariants {
            let Parts::EachNode(check) = invariant.parts() else { continue };
            let holds = |view: &View<'_>| check(view, address).is_none_or(|outcome| outcome.is_ok());
            if !evaluate(&self.nodes, &tuple, invariant.name(), holds)?.holds {
                return Ok(Some(fails(invariant.name())));
            }
        }
        Ok(None)
    }

    /// Checks the step invariants that look at no other node here, and defers the others. Returns those, as bits.
    fn check_step(&mut self, from: StateId, event: EventId, to: StateId) -> Result<u64, Stop> {
        let step = ViewStep { from: self.nodes[from].view, event, to: self.nodes[to].view };
        if let Some(deferred) = self.checked.get(&step) {
            return Ok(*deferred);
        }

        take_reads(&self.nodes, from);
        take_reads(&self.nodes, to);
        let node = self.nodes[from].node;
        let in_views = self.nodes[from].known_facets() & self.nodes[to].known_facets();
        let tuple = self.alone(from);

        let mut deferred = 0;
        for (number, invariant) in self.problem.scenario.step_invariants.iter().enumerate() {
            let result = evaluate_step(&self.nodes, &tuple, (self.events.get(event), to), invariant)?;
            if result.nodes & !(1 << node) != 0 {
                self.deferred[number].push(step);
                deferred |= 1 << number;
            } else if !result.holds {
                return Err(self.suspicion(fails(invariant.name()), from, event).into());
            } else if result.facets[node] & !in_views != 0 {
                return Err(Stop::ReadsTooMuch(invariant.name().to_owned()));
            }
        }

        self.checked.insert(step, deferred);
        Ok(deferred)
    }
}

/// The crashes inside an `init`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum InitCrash {
    /// The only one comes before it has sent or saved anything.
    BeforeAnyEffect,
    Other,
}

fn require(condition: bool, otherwise: &str) -> Result<(), Stop> {
    if condition { Ok(()) } else { Err(Stop::Unsupported(otherwise.to_owned())) }
}
