//! A complete state of a system: searches start from it, and traces are replayed on it.
//!
//! This is the obvious form, with one object per node. The engine has a more compact form for millions of states
//! (`space`).

pub mod all_up;
mod crashes;
pub(crate) mod events;
pub(crate) mod init_crashes;
mod network;
mod past;
mod time;

use std::fmt;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use framework::Address;
use framework::model::{CrashPoint, CrashPoints, Outbox, Stimulus, Transition};
use framework::testing::{
    Delivery, EncodeError, Envelope, Event, HandlerFault, Links, Local, Locals, Payload, System, View,
};
use host::supervisor::{Activity, FatalInput, Noted, Stopwatch, Supervision};
use xxhash_rust::xxh3::xxh3_128;

use crate::model::channel::{self, RecvTimeoutError};
use crate::model::digest::{self, HandlerName};
use crate::model::handler::{REPEATS, causes, try_debug};
use crate::model::zone::{TIMED, Zone};
use events::FaultLimits;
use framework::testing::guard::{self, Panic};
use framework::testing::picture::Picture;

/// A state of a system: for every node its fields, its pending timers, its durable state, and the messages that it has
/// sent and that are still in the network; with the way that led there.
///
/// Two states are equal in a search if these parts have the same bytes. Depth, history and dropped messages do not
/// count.
///
/// Source: DSLabs `SearchState`.
#[derive(Clone)]
pub struct State {
    /// The nodes in the initial state; the same for all states of one system.
    initial: Arc<Vec<Arc<Local>>>,
    pub(crate) addresses: Arc<[Address]>,
    /// The state of each node, in the order of the addresses.
    pub locals: Vec<Arc<Local>>,
    /// The distinct messages in the network, by sender.
    pub(crate) sent: Vec<Sent>,
    links: Links,
    /// The same with their order and repetitions, if links consume messages; else empty.
    outboxes: Vec<Arc<Outbox<Address, Payload>>>,
    /// The constraints of the path so far on leases and waits, if the system states a drift.
    pub(crate) zone: Option<Arc<Zone>>,
    pub(crate) picture: Option<Picture>,
    dropped: Arc<Vec<Envelope>>,
    pub(crate) past: Arc<Past>,
    history: Option<Arc<Link>>,
    depth: u32,
    /// Whether it continues a [recorded run](Self::of_run), and not the nodes' `init`s.
    pub(crate) is_recorded: bool,
    /// The number of crashes in `init`, which are the first events of its history.
    pub(crate) interrupted_inits: u32,
    /// The initial state, if this one is a [further start](Self::with_crashes_in_init) of a search from there.
    origin: Option<Arc<State>>,
    /// The supervision of every handler that runs in steps from here.
    supervision: &'static Supervision,
}

/// Messages with their receivers. A long way has many states, which share most of them.
pub(crate) type Sent = im::OrdSet<(Address, Payload)>;

/// The time after which an `init` that has not returned is given up.
const INIT_TIME: Duration = Duration::from_secs(5);

/// The actions of a test between the events that led to a state, each with the depth at that time. Only traces show them.
#[derive(Clone, Default)]
pub(crate) struct Past {
    /// The stages that have ended.
    pub(crate) stages: Vec<(u32, String)>,
    /// The messages that were dropped, and not put back.
    pub(crate) drops: Vec<(u32, Envelope)>,
}

/// One event of a state's past; states share their common past.
struct Link {
    event: Event,
    before: Option<Arc<Link>>,
}

impl Drop for Link {
    fn drop(&mut self) {
        // Long histories would overflow the stack if every link dropped the one before.
        let mut before = self.before.take();
        while let Some(link) = before {
            before = Arc::into_inner(link).and_then(|mut link| link.before.take());
        }
    }
}

/// The reason why an event cannot happen, or the problem that occurred when it did.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StepError {
    /// The system has no such node.
    #[error("there is no node `{0}` in this system")]
    NoSuchNode(Address),
    /// The message is not in the network.
    #[error("`{message}` from {from} to {to} is not in the network: it was not sent, or it was dropped")]
    NotSent {
        /// The sender.
        from: Address,
        /// The receiver.
        to: Address,
        /// The message.
        message: String,
    },
    /// The settings do not let the message through.
    #[error("the settings let no message from {from} to {to} through")]
    Blocked {
        /// The sender.
        from: Address,
        /// The receiver.
        to: Address,
    },
    /// A reliable FIFO link has an earlier message.
    #[error("`{first}` from {from} to {to} was sent earlier and must arrive first")]
    OutOfOrder {
        /// The sender.
        from: Address,
        /// The receiver.
        to: Address,
        /// The earlier message.
        first: String,
    },
    /// A handler of the node waits for a choice.
    #[error("{0} is in the middle of a handler and must choose first")]
    Choosing(Address),
    /// The budget of an action is spent.
    #[error("the budget of the action `{0}` is spent")]
    OverBudget(String),
    /// The timer was not set.
    #[error("the timer `{timer}` is not pending at {node}")]
    NotPending {
        /// The node.
        node: Address,
        /// The timer.
        timer: String,
    },
    /// An earlier timer is certain to fire first.
    #[error(
        "the timer `{timer}` of {node} cannot fire yet: `{first}`, set earlier, is certain to fire before it"
    )]
    NotYet {
        /// The node.
        node: Address,
        /// The timer.
        timer: String,
        /// The one before it.
        first: String,
    },
    /// No timing allows the event while a lease is pending.
    #[error("the lease `{lease}` of {node} is overdue by then, so it has to expire first")]
    Untimely {
        /// The node that has the lease.
        node: Address,
        /// The lease.
        lease: String,
    },
    /// A node that is down handles nothing.
    #[error("{0} is down; it has to restart first")]
    Down(Address),
    /// A node that is up cannot restart.
    #[error("{0} is up, so it cannot restart")]
    Up(Address),
    /// A handler does not have the point of a crash.
    #[error("{node} cannot crash in {handler} just before it {before}: the handler does not do that here")]
    NoInterruption {
        /// The node.
        node: Address,
        /// The handler.
        handler: String,
        /// The point.
        before: CrashPoint,
    },
    /// The settings let no timer of the node fire.
    #[error("the settings let no timer of {0} fire")]
    TimersOff(Address),
    /// The handler panicked.
    #[error("{0}")]
    Panicked(HandlerFault),
    /// An `init` is not a function of the node's fields.
    #[error("{0}")]
    Nondeterministic(HandlerFault),
    /// A handler did not return.
    #[error("{0}")]
    Hung(HandlerFault),
    /// The handler is known to end the process, so it was not run.
    #[error("{0}")]
    Died(HandlerFault),
    /// The handler produced something that cannot be serialized.
    #[error("{0}")]
    NotSerializable(HandlerFault),
}

impl StepError {
    /// Returns whether the event could happen, and its handler is at fault.
    pub(crate) fn is_fault(&self) -> bool {
        matches!(
            self,
            Self::Panicked(_)
                | Self::Nondeterministic(_)
                | Self::Hung(_)
                | Self::Died(_)
                | Self::NotSerializable(_)
        )
    }
}

impl State {
    /// Returns the state in which every node has run its `init`, in the order in which they were added, and nothing
    /// else has happened.
    ///
    /// # Errors
    ///
    /// When an `init` panics or does not return within five seconds, or a node has no canonical bytes.
    pub fn initial(system: &System) -> Result<Self, StepError> {
        Self::supervised(system, Supervision::none())
    }

    /// Returns the [initial](Self::initial) state in a process that has a supervisor: all code that steps from here run
    /// is noted.
    ///
    /// # Errors
    ///
    /// As [`initial`](Self::initial), and when an `init` is known to end the process.
    pub fn supervised(system: &System, supervision: &'static Supervision) -> Result<Self, StepError> {
        for (address, node) in system.nodes() {
            if let Some(fatal) =
                supervision.fate(host::supervisor::digest_of_text(Activity::Init, &address.to_string()))
            {
                return Err(fatal_step(fatal, address, node.type_name(), "init"));
            }
        }
        // On a separate thread, which is lost if an `init` does not return.
        let (done, result) = channel::unbounded();
        let started = Arc::new(AtomicUsize::new(0));
        let at = Arc::clone(&started);
        let nodes = copied(system, supervision);
        std::thread::spawn(move || {
            // The receiver is gone if this took too long.
            let _ = done.send(Self::run_checked_inits(&nodes, &at, supervision));
        });
        let poll = |pause| {
            Some(result.recv_timeout(pause))
                .filter(|got| !got.as_ref().is_err_and(RecvTimeoutError::is_timeout))
        };
        Stopwatch::wait(INIT_TIME, poll).unwrap_or(Err(RecvTimeoutError::Timeout)).unwrap_or_else(|error| {
            let i = started.load(Ordering::Relaxed);
            let (address, node) = system.nodes().nth(i).expect("some node was being started");
            if error == RecvTimeoutError::Disconnected {
                let problem = "its Clone, Debug or Serialize panicked".to_owned();
                return Err(StepError::Panicked(HandlerFault::new(
                    address,
                    node.type_name(),
                    "init",
                    problem,
                )));
            }
            Err(StepError::Hung(HandlerFault::new(
                address,
                node.type_name(),
                "init",
                format!(
                    "it has not returned for {INIT_TIME:?}; {}",
                    node.causes_of_hang().unwrap_or("look for an infinite loop")
                ),
            )))
        })
    }

    /// Runs every `init` several times: like any handler, it must be a function of the node.
    fn run_checked_inits(
        system: &System,
        started: &AtomicUsize,
        supervision: &'static Supervision,
    ) -> Result<Self, StepError> {
        let begun = Instant::now();
        let state = Self::run_inits(system, started, supervision)?;
        for _ in 0..2 * REPEATS {
            state.compare_inits(&Self::run_inits(system, started, supervision)?)?;
            if begun.elapsed() > INIT_TIME / 20 {
                break;
            }
        }
        Ok(state)
    }

    fn compare_inits(&self, again: &Self) -> Result<(), StepError> {
        let (state, supervision) = (self, self.supervision);
        for (i, (local, other)) in state.locals.iter().zip(&again.locals).enumerate() {
            let _noted = note_init(supervision, state.addresses[i]);
            if supervision.try_debug {
                let sent: Vec<_> = state.sent[i].iter().cloned().collect();
                try_debug(local, &sent);
            }
            let fault = |problem: String| {
                HandlerFault::new(state.addresses[i], local.node.type_name(), "init", problem)
            };
            let encode = |local: &Local| {
                guard::catch(|| local.encode())
                    .map_err(|panic| fault(panic.text))
                    .and_then(|bytes| bytes.map_err(|error| fault(error.to_string())))
                    .map_err(StepError::NotSerializable)
            };
            if encode(local)? != encode(other)? || state.in_flight(i).ne(again.in_flight(i)) {
                let change = local.node.value().changes(&other.node.value()).into_iter().next();
                let field = change.map_or_else(String::new, |change| format!(": `{change}`"));
                return Err(StepError::Nondeterministic(fault(format!(
                    "two runs on the same node differ{field}; {}",
                    causes(local)
                ))));
            }
        }
        Ok(())
    }

    /// Returns a state in the middle of a recorded run, which has no past. The messages of each link are in the order of sending.
    pub fn of_run(
        links: Links,
        nodes: Vec<(Address, Local)>,
        network: impl IntoIterator<Item = Envelope>,
        supervision: &'static Supervision,
    ) -> Self {
        let (addresses, locals): (Vec<Address>, Vec<Arc<Local>>) =
            nodes.into_iter().map(|(address, local)| (address, Arc::new(local))).unzip();
        let mut state = Self {
            initial: Arc::new(locals.clone()),
            locals,
            is_recorded: true,
            ..Self::empty(addresses.into(), links, supervision)
        };
        for Envelope { from, to, message } in network {
            if let Some(i) = state.addresses.iter().position(|address| *address == from) {
                state.send(i, vec![(to, message)]);
            }
        }
        state
    }

    /// Returns a state that has no locals and no messages yet.
    fn empty(addresses: Arc<[Address]>, links: Links, supervision: &'static Supervision) -> Self {
        Self {
            initial: Arc::default(),
            locals: Vec::new(),
            sent: vec![Sent::default(); addresses.len()],
            links,
            outboxes: addresses.iter().filter(|_| links.consume()).map(|_| Arc::default()).collect(),
            zone: None,
            picture: None,
            dropped: Arc::default(),
            past: Arc::default(),
            history: None,
            depth: 0,
            is_recorded: false,
            interrupted_inits: 0,
            origin: None,
            supervision,
            addresses,
        }
    }

    fn run_inits(
        system: &System,
        started: &AtomicUsize,
        supervision: &'static Supervision,
    ) -> Result<Self, StepError> {
        let addresses: Arc<[Address]> = system.nodes().map(|(address, _)| address).collect();
        let mut state = Self::empty(addresses, system.links(), supervision);
        state.picture = system.picture().cloned();
        for (i, (address, node)) in system.nodes().enumerate() {
            started.store(i, Ordering::Relaxed);
            let _noted = note_init(supervision, address);
            if system.is_down(address) {
                state.locals.push(Arc::new(Local::new_down(node.boxed())));
            } else {
                state.locals.push(Arc::new(Local::new(node.boxed())));
                state.run(i, Transition::Handle(Stimulus::Init))?;
            }
        }
        state.initial = Arc::new(state.locals.clone());
        state.zone = system.drift().and_then(|drift| Zone::initial(drift, &state.locals)).map(Arc::new);
        Ok(state)
    }

    /// Returns whether both come from one call of [`initial`](Self::initial). A search does not mix systems, because
    /// they may differ in things that are not part of a state, such as a workload.
    pub(crate) fn is_of_same_system(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.initial, &other.initial)
    }

    /// Returns the nodes in the initial state.
    #[doc(hidden)]
    pub fn initial_locals(&self) -> &[Arc<Local>] {
        &self.initial
    }

    /// Repeats all events that led here, and calls `visit` with each step: the address of the node, its local before,
    /// the event, and its local after it.
    #[doc(hidden)]
    pub fn for_each_past_step(
        &self,
        mut visit: impl FnMut(Address, (&Local, &Event, &Local)) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut locals: Vec<Local> = self.initial.iter().map(|local| Local::clone(local)).collect();
        for event in self.history() {
            let address = event.node();
            let Some(i) = self.addresses.iter().position(|a| *a == address) else { continue };
            let mut after = locals[i].clone();
            let handled = guard::catch(|| after.apply(address, event.transition()));
            handled.map_err(|panic| panic.text)?.map_err(|error| error.to_string())?;
            visit(address, (&locals[i], &event, &after))?;
            locals[i] = after;
        }
        Ok(())
    }

    /// Returns the addresses of the nodes, in the order in which they were added.
    pub fn addresses(&self) -> &[Address] {
        &self.addresses
    }

    /// Returns whether some node is [only a view](framework::testing::AnyNode::is_view) of an object.
    pub(crate) fn has_views(&self) -> bool {
        self.locals.iter().any(|local| local.node.is_view())
    }

    /// Returns everything that belongs to node `i` itself: fields, timers, durable state.
    ///
    /// # Panics
    ///
    /// Panics if `i` is not the number of a node.
    pub fn local(&self, i: usize) -> &Local {
        &self.locals[i]
    }

    /// Returns a key of everything that belongs to node `i`. Along a way, two are equal if the node has the same fields,
    /// timers and durable state, and has sent the same messages; different ones practically never are.
    pub(crate) fn component(&self, i: usize) -> (u128, usize) {
        // A node without canonical bytes ends a way, so this is only asked of others.
        let bytes = self.locals[i].encode().unwrap_or_default();
        // Sent messages only become more.
        (xxh3_128(&bytes), self.sent[i].len())
    }

    /// Returns the number of events since the initial state.
    pub fn depth(&self) -> u32 {
        self.depth
    }

    /// Returns the events that led here from the initial state.
    pub fn history(&self) -> Vec<Event> {
        let mut events = Vec::with_capacity(self.depth as usize);
        let mut link = self.history.as_ref();
        while let Some(here) = link {
            events.push(here.event.clone());
            link = here.before.as_ref();
        }
        events.reverse();
        events
    }

    /// Notes that a stage with this name has led here. The traces of later stages show it as a chapter.
    pub fn end_stage(&mut self, name: &str) {
        Arc::make_mut(&mut self.past).stages.push((self.depth, name.to_owned()));
    }

    /// Returns a view for predicates.
    pub fn view(&self) -> View<'_> {
        View::new(self)
    }

    /// Returns the reason why the steps of one node depend on more than its component and the messages sent to it, if they do.
    /// Commutation assumes that they do not.
    pub(crate) fn coupling(&self) -> Option<&'static str> {
        if self.links.consume() {
            Some("a delivery takes its message out of the network")
        } else {
            self.coupling_of_nodes()
        }
    }

    /// Returns such a reason other than the links. Any such reason rules out symmetry.
    pub(crate) fn coupling_of_nodes(&self) -> Option<&'static str> {
        let of_time = self.zone.as_ref().map(|_| TIMED);
        of_time.or(self.shares_budget().then_some("nodes share the budget of an action"))
    }

    pub(crate) fn shares_budget(&self) -> bool {
        self.locals.iter().any(|local| local.shares_budget())
    }

    /// Returns the [crash points](framework::model::Applied::crash_points) of the handler of `event`.
    fn interruptions(&self, i: usize, event: &Event) -> Result<usize, StepError> {
        let mut local = Local::clone(&self.locals[i]);
        let fault = |problem: String| {
            HandlerFault::new(self.addresses[i], self.locals[i].node.type_name(), event.handler(), problem)
        };
        match guard::catch(|| local.apply(self.addresses[i], event.transition())) {
            Ok(Ok(applied)) => Ok(applied.crash_points),
            Ok(Err(error)) => Err(StepError::NotSerializable(fault(error.to_string()))),
            Err(Panic { text }) => Err(StepError::Panicked(fault(text))),
        }
    }

    /// Returns the state after an event.
    ///
    /// # Errors
    ///
    /// When the event cannot happen here under these settings, or its handler panics.
    pub fn step(&self, event: &Event, delivery: &Delivery) -> Result<Self, StepError> {
        let i = self.can_happen(event, delivery, FaultLimits::NONE)?;
        let mut next = Self { origin: None, ..self.clone() };
        next.consume(event);
        if self.locals[i].up
            && matches!(event.transition(), Transition::CrashIn { input: Stimulus::Restart, .. })
        {
            next.unsend(i);
            next.interrupted_inits += 1;
        }
        let _noted = self.note_step(i, event)?;
        let crashed = next.run(i, event.transition())?;
        if let Event::Crash { node, during: Some(interrupted) } = event
            && !crashed
        {
            let (handler, before) = (interrupted.event.handler(), interrupted.before);
            return Err(StepError::NoInterruption { node: *node, handler, before });
        }
        next.depth += 1;
        next.history = Some(Arc::new(Link { event: event.clone(), before: self.history.clone() }));
        Ok(next)
    }

    /// Repeats, in place, an event whose handler has returned before. Returns the messages that it sends.
    ///
    /// Unlike [`step`](Self::step), it encodes nothing for a supervisor and decodes no durable state, so its time does not grow with a
    /// node's log. If the event is impossible or its handler fails, it returns `None` and changes nothing.
    pub fn repeat(&mut self, event: &Event) -> Option<Vec<(Address, Payload)>> {
        let delivery = Delivery::default();
        if matches!(event, Event::Crash { .. }) {
            let before = std::mem::replace(self, self.step(event, &delivery).ok()?);
            let i = self.addresses.iter().position(|address| *address == event.node())?;
            return Some(
                self.sent[i].iter().filter(|sent| !before.sent[i].contains(*sent)).cloned().collect(),
            );
        }

        let i = self.can_happen(event, &delivery, FaultLimits::NONE).ok()?;
        let mut local = Local::clone(&self.locals[i]);
        let applied = guard::catch(|| local.apply_lazily(event.node(), event.transition(), CrashPoints::All))
            .ok()?
            .ok()?;

        self.consume(event);
        self.send(i, applied.sent.clone());
        self.pass_time(i, event.transition().input(), &local);
        self.locals[i] = Arc::new(local);
        self.origin = None;
        self.depth += 1;
        self.history = Some(Arc::new(Link { event: event.clone(), before: self.history.take() }));
        Some(applied.sent)
    }

    /// Notes the handler of a step at node `i`, unless it is known to end the process.
    fn note_step(&self, i: usize, event: &Event) -> Result<Option<Noted<'static>>, StepError> {
        let supervision = self.supervision;
        if supervision.is_off() {
            return Ok(None);
        }
        let (address, local) = (self.addresses[i], &self.locals[i]);
        // A node without canonical bytes is reported when the step is taken.
        let bytes = guard::catch(|| local.encode().unwrap_or_default()).unwrap_or_default();
        let digest = digest::of_input(digest::of_local(address, &bytes), event.transition());
        if let Some(fatal) = supervision.fate(digest) {
            return Err(fatal_step(fatal, address, local.node.type_name(), &event.handler()));
        }
        Ok(supervision.note(Activity::Replay, &address, &HandlerName::of(event.transition()), digest))
    }

    /// Runs a handler of node `i`, in place. Returns whether a crash interrupted it.
    fn run(&mut self, i: usize, transition: Transition<'_>) -> Result<bool, StepError> {
        let address = self.addresses[i];
        let fault = |local: &Local, problem: String| {
            let handler = transition.input().map_or_else(|| "crash".to_owned(), Stimulus::handler);
            HandlerFault::new(address, local.node.type_name(), handler, problem)
        };
        let mut local = Local::clone(&self.locals[i]);
        let applied = match guard::catch(|| local.apply(address, transition)) {
            Ok(Ok(applied)) => applied,
            Ok(Err(error)) => return Err(StepError::NotSerializable(fault(&local, error.to_string()))),
            Err(Panic { text }) => return Err(StepError::Panicked(fault(&self.locals[i], text))),
        };
        self.send(i, applied.sent);
        self.pass_time(i, transition.input(), &local);
        self.locals[i] = Arc::new(local);
        Ok(applied.is_interrupted)
    }

    /// Returns the canonical bytes: two states are the same exactly if these are equal.
    ///
    /// # Errors
    ///
    /// When a node has no canonical bytes.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let mut out = Vec::new();
        if self.links.consume() {
            framed(&mut out, self.links.name().as_bytes());
        }
        for (i, local) in self.locals.iter().enumerate() {
            framed(&mut out, &local.encode()?);
            out.extend_from_slice(&(self.in_flight(i).count() as u64).to_le_bytes());
            for (to, message) in self.in_flight(i) {
                framed(&mut out, to.to_string().as_bytes());
                framed(&mut out, message.bytes());
                message.beyond_bytes().into_iter().for_each(|text| framed(&mut out, text.as_bytes()));
            }
        }
        self.zone.iter().for_each(|zone| framed(&mut out, &zone.encode()));
        Ok(out)
    }

    /// Returns whether both are the same state: whether their [canonical bytes](Self::encode) are equal, apart from the ages
    /// of leases and waits. Nodes that both states share are not compared, so this is cheap for a step, which changes one node.
    pub fn is_same_state(&self, other: &Self) -> bool {
        let same_local = |(a, b): (&Arc<Local>, &Arc<Local>)| Arc::ptr_eq(a, b) || a.encode() == b.encode();
        let same_sent = |(a, b): (&Sent, &Sent)| a.ptr_eq(b) || (a.len() == b.len() && a.iter().eq(b.iter()));
        self.locals.len() == other.locals.len()
            && self.outboxes == other.outboxes
            && self.sent.iter().zip(&other.sent).all(same_sent)
            && self.locals.iter().zip(&other.locals).all(same_local)
    }

    /// Returns a state of the same system with these nodes and messages, reached from this one by `events`.
    pub(crate) fn assemble(
        &self,
        locals: Vec<Arc<Local>>,
        sent: Vec<Vec<(Address, Payload)>>,
        events: &[Event],
    ) -> Self {
        let history = events.iter().fold(self.history.clone(), |before, event| {
            Some(Arc::new(Link { event: event.clone(), before }))
        });
        let depth = self.depth + u32::try_from(events.len()).expect("a depth fits 32 bits");
        let mut state = Self { locals, history, depth, origin: None, ..self.clone() };
        state.clear_network();
        sent.into_iter().enumerate().for_each(|(i, sent)| state.send(i, sent));
        state
    }
}

/// Notes the code that starts a node.
fn note_init(supervision: &Supervision, address: Address) -> Option<Noted<'_>> {
    let name = address.to_string();
    supervision.note(Activity::Init, &name, &"init", host::supervisor::digest_of_text(Activity::Init, &name))
}

/// Copies a system, node by node, so that a `Clone` that ends the process is attributed to its node.
fn copied(system: &System, supervision: &Supervision) -> System {
    let mut copy = System::new();
    copy.set_links(system.links());
    system.drift().into_iter().for_each(|drift| copy.set_drift(drift));
    system.picture().into_iter().for_each(|picture| copy.set_picture(picture.clone()));
    for (address, node) in system.nodes() {
        let _noted = note_init(supervision, address);
        let copy_of_node = node.boxed();
        let added = if system.is_down(address) {
            copy.add_down(address, copy_of_node)
        } else {
            copy.add_any(address, copy_of_node)
        };
        added.expect("the nodes were in a system before");
    }
    copy
}

fn fatal_step(fatal: &FatalInput, node: Address, node_type: &str, handler: &str) -> StepError {
    let fault = HandlerFault::new(node, node_type, handler, fatal.problem.clone());
    if fatal.hangs { StepError::Hung(fault) } else { StepError::Died(fault) }
}

/// Appends bytes after their length.
fn framed(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend_from_slice(&(bytes.len() as u64).to_le_bytes());
    out.extend_from_slice(bytes);
}

impl Locals for State {
    fn has_overdue_lease(&self) -> bool {
        self.zone.as_deref().is_some_and(Zone::has_overdue_lease)
    }
    fn consumes_messages(&self) -> bool {
        self.links.consume()
    }
    fn len(&self) -> usize {
        self.addresses.len()
    }
    fn address(&self, i: usize) -> Address {
        self.addresses[i]
    }
    fn local(&self, i: usize) -> &Local {
        &self.locals[i]
    }
    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        for (i, from) in self.addresses.iter().enumerate() {
            for (to, message) in self.in_flight(i) {
                let envelope = Envelope { from: *from, to: *to, message: message.clone() };
                if visit(&envelope).is_break() {
                    return;
                }
            }
        }
    }
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("State")
            .field("depth", &self.depth)
            .field("nodes", &self.view())
            .field("network", &self.network())
            .finish_non_exhaustive()
    }
}
