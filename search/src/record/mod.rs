//! Turns a finding of a search into a trace file: replays the trace and records the effects of every step.

mod earlier;
mod fields;
mod handler_log;
mod observed;
mod picture;
mod times;

use std::collections::BTreeMap;

use framework::Address;
use framework::linearizability::Monitor;
use framework::testing::{
    Delivery, EncodeError, Envelope, Event, Local, Outcome, PendingTimer, Predicate, StepPredicate, System,
    View, guard,
};
use host::supervisor::{Activity, Supervision};
use tracefile::file::{
    BlamedField, Disabled, Encoded, Fault, Finding, Happening, Interrupted, Message, MessageId, Network,
    NodeInfo, NodeState, Origin, Pictures, PredicateInfo, PredicateKind, Search, Sites, Stage, Step, Timer,
    TraceFile, Truth,
};

pub use self::handler_log::{Recording, is_recording, unrecorded};
use self::times::{Paused, Timeline};
use engine::counterexample::cursor::{Answer, PathCursor, answer};
pub use engine::counterexample::replay::new_messages;
use engine::model::state::State;
use engine::results::why_never;
use engine::results::{HandlerFault, Results, Trace, Verdict};
use engine::settings::Settings;

/// Returns the trace of a finding, with every value in it, or `None` if the search found no trace.
///
/// `strategy` is the name of the search strategy, such as `bfs`.
pub fn record(results: &Results, settings: &Settings, origin: Origin, strategy: &str) -> Option<TraceFile> {
    record_with_goals(results, settings, &[], origin, strategy)
}

/// Like [`record`], but also records for every step whether `goals` hold, which the search did not look for.
pub fn record_with_goals(
    results: &Results,
    settings: &Settings,
    goals: &[Predicate],
    origin: Origin,
    strategy: &str,
) -> Option<TraceFile> {
    let trace = results.trace.as_ref()?;
    let asked = Asked::of(settings, goals);
    let mut recorder = Recorder::new(&asked);
    recorder.file.origin = origin;
    recorder.file.network = network(&settings.delivery, trace.start.addresses());
    recorder.file.search = Search {
        strategy: strategy.to_owned(),
        states: results.stats.states,
        depth: results.stats.depth,
        invariants: settings.invariants.iter().map(|invariant| invariant.name().to_owned()).collect(),
        prunes: settings.prunes.iter().map(|prune| prune.name().to_owned()).collect(),
        found_len: trace.found_len,
    };
    recorder.file.verdict = finding(&results.verdict);
    recorder.start(&trace.start);
    recorder.steps(trace, &results.verdict, &settings.delivery);
    let earlier = recorder.earlier(&trace.start);
    recorder.file.set_earlier(earlier.as_ref());
    Some(recorder.finish())
}

/// The predicates whose truth is recorded for every step.
#[derive(Clone, Debug)]
pub struct Asked {
    /// The supervision of the process that evaluates them.
    pub supervision: &'static Supervision,
    /// The invariants of states.
    pub invariants: Vec<Predicate>,
    /// The invariants of steps.
    pub step_invariants: Vec<StepPredicate>,
    /// The monitors, which are invariants of the whole way.
    pub monitors: Vec<Monitor>,
    /// The goals.
    pub goals: Vec<Predicate>,
    /// The prunes.
    pub prunes: Vec<Predicate>,
}

impl Asked {
    /// Returns the predicates of a search, with more goals.
    pub fn of(settings: &Settings, goals: &[Predicate]) -> Self {
        let known = |goal: &&Predicate| settings.goals.iter().any(|known| known.name() == goal.name());
        let more = goals.iter().filter(|goal| !known(goal));
        Self {
            supervision: settings.supervision,
            invariants: settings.invariants.clone(),
            step_invariants: settings.step_invariants.clone(),
            monitors: settings.monitors.clone(),
            goals: settings.goals.iter().chain(more).cloned().collect(),
            prunes: settings.prunes.clone(),
        }
    }

    /// Returns a cursor that follows the monitors. The recorder asks it for the other predicates one by one.
    fn cursor(&self, start: &State) -> PathCursor {
        PathCursor::new(Settings { monitors: self.monitors.clone(), ..Settings::default() }, start)
    }

    /// Returns the names, in the order in which [`truth`](Recorder::truth) evaluates the predicates. A monitor counts
    /// as an invariant of the whole way.
    fn infos(&self) -> Vec<PredicateInfo> {
        let mut infos = Vec::new();
        let mut add = |kind, name: &str| infos.push(PredicateInfo { kind, name: name.to_owned() });
        self.invariants.iter().for_each(|p| add(PredicateKind::Invariant, p.name()));
        self.step_invariants.iter().for_each(|p| add(PredicateKind::StepInvariant, p.name()));
        self.monitors.iter().for_each(|p| add(PredicateKind::Invariant, p.name()));
        self.goals.iter().for_each(|p| add(PredicateKind::Goal, p.name()));
        self.prunes.iter().for_each(|p| add(PredicateKind::Prune, p.name()));
        infos
    }
}

/// Builds a file, step by step. Remembers the numbers of messages, and the states of monitors.
pub struct Recorder<'a> {
    /// The file so far.
    pub file: TraceFile,
    asked: &'a Asked,
    messages: BTreeMap<Envelope, MessageId>,
    /// `None` until a state is recorded.
    cursor: Option<PathCursor>,
    /// The source locations of the effects of each step.
    sites: Vec<Sites>,
    /// Those of the events of earlier stages, if they were repeated.
    earlier_sites: Vec<Sites>,
    disabled: Vec<Disabled>,
    /// `None` if the trace gets no times.
    timeline: Option<Timeline>,
    /// `None` if the system has no picture.
    pictures: Option<Pictures>,
}

impl<'a> Recorder<'a> {
    /// Starts an empty file.
    pub fn new(asked: &'a Asked) -> Self {
        let file = TraceFile { predicates: asked.infos(), ..TraceFile::default() };
        Self {
            file,
            asked,
            messages: BTreeMap::new(),
            cursor: None,
            sites: Vec::new(),
            earlier_sites: Vec::new(),
            disabled: Vec::new(),
            timeline: None,
            pictures: None,
        }
    }

    /// Returns the file.
    pub fn finish(mut self) -> TraceFile {
        self.file.set_clocks(self.timeline.as_ref().and_then(Timeline::solve).as_ref());
        self.file.set_pictures(self.pictures.as_ref());
        self.file.set_disabled(self.disabled);
        self.earlier_sites.resize(self.file.history.len(), Sites::default());
        self.file.set_sites(&[self.earlier_sites, self.sites].concat());
        self.file
    }

    /// Whether the process is supervised. Only then does recording redirect its output.
    fn owns_process(&self) -> bool {
        self.asked.supervision.journal.is_some()
    }

    /// Records the state in which the trace starts, with the events that led there.
    pub fn start(&mut self, start: &State) {
        for (i, address) in start.addresses().iter().enumerate() {
            let local = start.local(i);
            let type_name = local.node.type_name().to_owned();
            self.file.nodes.push(NodeInfo { address: address.to_string(), type_name });
            let state = self.node_state(local);
            self.file.start.nodes.push(state);
        }
        self.file.set_links(start.links());
        for event in start.history() {
            let event = self.happening(&event);
            self.file.history.push(event);
        }
        for envelope in start.network() {
            let id = self.message(envelope);
            self.file.start.network.push(id);
        }
        if !start.ended_stages().is_empty() {
            let ends = start.ended_stages().iter().map(|(depth, _)| *depth as usize);
            let names = start.ended_stages().iter().map(|(_, name)| name.as_str()).chain([""]);
            let all = [0].into_iter().chain(ends).zip(names).map(|(after, name)| Stage::new(after, name));
            // A stage whose goal held at its start has no events.
            let stages = Vec::from_iter(all);
            let stages = stages.chunk_by(|a, b| a.after == b.after).filter_map(|equal| equal.last().cloned());
            let stages = Vec::from_iter(stages);
            self.file.set_stages(&stages);
        }
        self.file.start.truth = self.begin(start);
        self.timeline = guard::catch(|| Timeline::to(start)).ok().flatten();
        self.pictures = self.pictures_at(start);
        if let Some(layers) = start.picture().and_then(|picture| picture.layers()) {
            self.file.set_layers(layers, start.addresses());
        }
    }

    /// Adds the bytes of the recorded start, so that the lab's code can continue from a state that the lab does not build.
    ///
    /// # Errors
    ///
    /// When a node has no canonical bytes.
    pub fn encode_start(&mut self, start: &State) -> Result<(), EncodeError> {
        let node = |i: usize| start.local(i).encode().map(|bytes| Encoded::digits(&bytes));
        let nodes = (0..start.addresses().len()).map(node).collect::<Result<_, _>>()?;
        let network = start.network().iter().map(|e| Encoded::digits(e.message.bytes())).collect();
        self.file.start.encoded = Some(Encoded { nodes, network });
        Ok(())
    }

    /// Records the steps of a trace, with the event at which a handler failed.
    pub fn steps(&mut self, trace: &Trace, verdict: &Verdict, delivery: &Delivery) {
        // The event at which a handler failed is not tried again: the handler might not return.
        let (fine, failing) = match (fault(verdict), trace.events.split_last()) {
            (Some(fault), Some((last, before)))
                if last.node() == fault.node && last.handler() == fault.handler =>
            {
                (before, Some((last, Fault { kind: verdict.kind(), problem: fault.problem.clone() })))
            }
            _ => (&trace.events[..], None),
        };
        let (states, stuck) = replay(&trace.start, fine, delivery);
        for (pair, event) in states.windows(2).zip(fine) {
            self.step(&pair[0], event, &pair[1]);
        }
        let panics = stuck.is_none() && matches!(verdict, Verdict::HandlerPanicked(_));
        for (event, fault) in stuck.into_iter().chain(failing) {
            match states.last().filter(|_| panics) {
                Some(before) => self.panic(before, event, fault),
                None => self.fail(event, fault),
            }
        }
    }

    /// Records an event and its effects.
    pub fn step(&mut self, before: &State, event: &Event, after: &State) {
        let node = event.node();
        let Some(i) = before.addresses().iter().position(|address| *address == node) else { return };
        let (step, sites) = self.effects(before, event, after, i);
        self.sites.push(sites);
        let row = self.row(after, i);
        self.pictures.iter_mut().for_each(|pictures| pictures.steps.push(row.clone()));
        let truth = self.advance(before, event, after);
        self.timeline = self.timeline.take().filter(|_| after.drift().is_some()).map(|mut timeline| {
            timeline.step(event, before.local(i), Some(after.local(i)));
            timeline.ends_in_time = self.is_excused_by_a_pause(before, event, after, &truth);
            timeline
        });
        self.file.steps.push(Step { truth, ..step });
    }

    /// Starts the monitors at a state, and returns the truth of the predicates there.
    fn begin(&mut self, start: &State) -> Vec<Truth> {
        self.cursor = Some(self.asked.cursor(start));
        self.note_disabled(start);
        self.truth()
    }

    /// Shows a step to the monitors, and returns the truth of the predicates after it.
    fn advance(&mut self, before: &State, event: &Event, after: &State) -> Vec<Truth> {
        self.cursor.get_or_insert_with(|| self.asked.cursor(before)).follow(before, event, after);
        self.note_disabled(after);
        self.truth()
    }

    fn note_disabled(&mut self, state: &State) {
        let entry = |(node, timer, reason)| Disabled::new(state.depth() as usize, node, timer, reason);
        self.disabled.extend(guard::catch(|| state.disabled()).into_iter().flatten().map(entry));
    }

    /// Returns the step of an event at node `i` without the truth of predicates, and its source locations.
    fn effects(&mut self, before: &State, event: &Event, after: &State, i: usize) -> (Step, Sites) {
        let node = event.node();
        let observed::Observed { sent, log, sites } =
            observed::observe(before.local(i), event, self.owns_process());
        let sent = sent.unwrap_or_else(|| new_messages(before, after, node));
        let sent = sent
            .into_iter()
            .map(|(to, message)| self.message(Envelope { from: node, to, message }))
            .collect();
        let step = Step::of(self.happening(event));
        (Step { after: Some(self.node_state(after.local(i))), sent, log, ..step }, sites)
    }

    /// Returns whether a step, or the state after it, violates an invariant that only applies
    /// [while leases hold](Predicate::while_leases_hold).
    fn is_excused_by_a_pause(&self, before: &State, event: &Event, after: &State, truth: &[Truth]) -> bool {
        let (before, paused) = (before.view(), Paused(after));
        let step = framework::testing::Step { before: &before, event, after: &View::new(&paused) };
        let is_excused = |truth: &Truth, name: &str, check: &dyn Fn() -> Outcome| {
            truth.holds == Some(false) && self.ask(name, || Some(answer(check))).holds == Some(true)
        };
        let mut of_states = self.asked.invariants.iter().zip(truth);
        let mut of_steps = self.asked.step_invariants.iter().zip(&truth[self.asked.invariants.len()..]);
        of_states.any(|(it, truth)| is_excused(truth, it.name(), &|| it.check(step.after)))
            || of_steps.any(|(it, truth)| is_excused(truth, it.name(), &|| it.check(&step)))
    }

    /// Records an event whose handler failed.
    pub fn fail(&mut self, event: &Event, fault: Fault) {
        self.timeline.iter_mut().for_each(Timeline::skip);
        let event = self.happening(event);
        self.sites.push(Sites::default());
        self.file.steps.push(Step { fault: Some(fault), ..Step::of(event) });
    }

    /// Records an event whose handler panics, with what it printed and where it got to.
    pub fn panic(&mut self, before: &State, event: &Event, fault: Fault) {
        let Some(i) = before.addresses().iter().position(|address| *address == event.node()) else { return };
        let observed::Observed { log, sites, .. } =
            observed::observe(before.local(i), event, self.owns_process());
        self.timeline.iter_mut().for_each(|timeline| timeline.step(event, before.local(i), None));
        let event = self.happening(event);
        self.sites.push(sites);
        self.file.steps.push(Step { fault: Some(fault), log, ..Step::of(event) });
    }

    /// Returns the outcome of every predicate for a state, and for the step that leads there.
    fn truth(&self) -> Vec<Truth> {
        let Some(cursor) = &self.cursor else { return Vec::new() };
        let asked = self.asked;
        let of_state = |it: &Predicate| self.ask(it.name(), || Some(cursor.ask(it)));

        let mut truth = Vec::from_iter(asked.invariants.iter().map(of_state));
        truth.extend(asked.step_invariants.iter().map(|it| self.ask(it.name(), || cursor.ask_step(it))));
        truth.extend(cursor.ask_monitors().map(|answer| match answer {
            Ok(outcome) => to_truth(&outcome),
            Err(reason) => Truth { reason, ..Truth::default() },
        }));
        truth.extend(asked.goals.iter().chain(&asked.prunes).map(of_state));
        truth
    }

    /// Returns the answer of one predicate. It is empty if the predicate does not apply, panics, or is known to end the
    /// process.
    fn ask(&self, name: &str, ask: impl FnOnce() -> Option<Answer>) -> Truth {
        let supervision = self.asked.supervision;
        if let Some(fatal) = supervision.fate_of(Activity::Predicate, name) {
            return Truth { reason: fatal.problem.clone(), ..Truth::default() };
        }
        let _noted = supervision.note_text(Activity::Predicate, name);
        match ask() {
            Some(Ok(outcome)) => to_truth(&outcome),
            Some(Err(panic)) => Truth { reason: format!("it panicked: {panic}"), ..Truth::default() },
            None => Truth::default(),
        }
    }

    fn node_state(&mut self, local: &Local) -> NodeState {
        let fields = self.file.pool.add(&fields::of(&*local.node));
        let timers = local.timers.as_slice().iter().map(|timer| self.timer(timer)).collect();
        let durable = local.durable.as_ref().map(|durable| self.file.pool.add(&durable.value()));
        NodeState { fields, timers, durable, up: local.up }
    }

    fn happening(&mut self, event: &Event) -> Happening {
        match event {
            Event::Deliver(envelope) => Happening::Deliver { message: self.message(envelope.clone()) },
            Event::Fire { node, timer } => {
                Happening::Timer { node: node.to_string(), timer: self.timer(timer) }
            }
            Event::Crash { node, during } => Happening::Crash {
                node: node.to_string(),
                during: during.as_ref().map(|interrupted| Interrupted {
                    event: Box::new(self.happening(&interrupted.event)),
                    before: interrupted.before.into(),
                }),
            },
            Event::Restart { node } => Happening::Restart { node: node.to_string() },
        }
    }

    fn message(&mut self, envelope: Envelope) -> MessageId {
        if let Some(id) = self.messages.get(&envelope) {
            return *id;
        }
        let id = MessageId::try_from(self.messages.len()).expect("a trace has fewer than 2^32 messages");
        self.file.messages.push(Message {
            from: envelope.from.to_string(),
            to: envelope.to.to_string(),
            value: self.file.pool.add(&envelope.message.value()),
            kind: envelope.message.kind(),
        });
        self.messages.insert(envelope, id);
        id
    }

    fn timer(&mut self, pending: &PendingTimer) -> Timer {
        let value = self.file.pool.add(&pending.timer.value());
        Timer::of(pending, value)
    }
}

/// Returns a state as a file without steps, for expressions over recorded values.
pub fn snapshot(view: &View<'_>) -> TraceFile {
    let mut file = TraceFile::default();
    for address in view.addresses() {
        let Some(node) = view.any_node(address) else { continue };
        file.nodes.push(NodeInfo { address: address.to_string(), type_name: node.type_name().to_owned() });
        let fields = file.pool.add(&node.value());
        let timers = view.timers(address).iter().map(|pending| {
            let value = file.pool.add(&pending.timer.value());
            Timer::of(pending, value)
        });
        let timers = timers.collect();
        let durable = view.durable(address).map(|durable| file.pool.add(&durable.value()));
        file.start.nodes.push(NodeState { fields, timers, durable, up: view.is_up(address) });
    }
    for envelope in view.envelopes() {
        let id = MessageId::try_from(file.messages.len()).expect("a state has fewer than 2^32 messages");
        file.messages.push(Message {
            from: envelope.from.to_string(),
            to: envelope.to.to_string(),
            value: file.pool.add(&envelope.message.value()),
            kind: envelope.message.kind(),
        });
        file.start.network.push(id);
    }
    file
}

/// Returns the states of a trace as far as it replays, and the event at which it gets stuck, with the reason. It
/// replays to its end unless handlers are not deterministic.
fn replay<'a>(
    start: &State,
    events: &'a [Event],
    delivery: &Delivery,
) -> (Vec<State>, Option<(&'a Event, Fault)>) {
    let mut states = vec![start.clone()];
    for (i, event) in events.iter().enumerate() {
        match states[i].step(event, delivery) {
            Ok(state) => states.push(state),
            Err(error) => {
                return (states, Some((event, Fault::other(format!("cannot be replayed: {error}")))));
            }
        }
    }
    (states, None)
}

/// Returns the system to which a state belongs, with its nodes as they were first made.
pub fn system_of(state: &State) -> System {
    let mut system = System::new();
    system.set_links(state.links());
    state.drift().into_iter().for_each(|drift| system.set_drift(drift));
    state.picture().into_iter().for_each(|picture| system.set_picture(picture.clone()));
    for (address, initial) in state.addresses().iter().zip(state.initial_locals()) {
        let add = if initial.up { System::add_any } else { System::add_down };
        add(&mut system, *address, initial.unstarted().node).expect("the nodes were in a system before");
    }
    system
}

fn to_truth(outcome: &Outcome) -> Truth {
    Truth { holds: Some(outcome.is_ok()), reason: outcome.reason().to_owned(), blame: blame(outcome) }
}

/// Returns the fields that an outcome blames, as a trace file has them.
pub fn blame(outcome: &Outcome) -> Vec<BlamedField> {
    let blame = outcome.blame().iter();
    blame.map(|b| BlamedField { node: b.node.to_string(), field: b.field.clone() }).collect()
}

/// Returns the fault of a handler after a short description, if the verdict is about a handler.
pub fn fault(verdict: &Verdict) -> Option<&HandlerFault> {
    match verdict {
        Verdict::HandlerPanicked(fault)
        | Verdict::HandlerHung(fault)
        | Verdict::HandlerDied(fault)
        | Verdict::Nondeterministic(fault) => Some(fault),
        _ => None,
    }
}

fn finding(verdict: &Verdict) -> Finding {
    let kind = verdict.kind();
    let round = if let Verdict::Livelock { round, .. } = verdict { *round } else { 0 };
    let (name, reason, blame) = match verdict {
        Verdict::GoalFound { goal } => (goal.clone(), String::new(), Vec::new()),
        Verdict::Violated { invariant, outcome } => {
            (invariant.clone(), outcome.reason().to_owned(), blame(outcome))
        }
        Verdict::Stuck { outcome } => {
            let name = "no event can change the state any more".to_owned();
            (name, outcome.reason().to_owned(), blame(outcome))
        }
        Verdict::Livelock { goal, outcome, round } => {
            (goal.clone(), why_never(outcome, *round), blame(outcome))
        }
        Verdict::PredicatePanicked { predicate, panic: problem }
        | Verdict::PredicateDied { predicate, problem } => (predicate.clone(), problem.clone(), Vec::new()),
        Verdict::Refused { reason } => (reason.clone(), String::new(), Vec::new()),
        other => match fault(other) {
            Some(fault) => (
                format!("{} of {} ({})", fault.handler, fault.node, fault.node_type),
                fault.problem.clone(),
                Vec::new(),
            ),
            None => (other.to_string(), String::new(), Vec::new()),
        },
    };
    Finding { kind, name, reason, blame, round }
}

/// Returns the links and timers that are off, between these nodes.
pub fn network(delivery: &Delivery, nodes: &[Address]) -> Network {
    let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (*from, *to)));
    let links_off = pairs.filter(|(from, to)| !delivery.may_deliver(*from, *to));
    let timers_off = nodes.iter().filter(|node| !delivery.may_fire(**node));
    Network {
        links_off: links_off.map(|(from, to)| (from.to_string(), to.to_string())).collect(),
        timers_off: timers_off.map(Address::to_string).collect(),
    }
}
