//! A random system as the engine sees it: nodes that interpret its program, and their events and states as the enumerator's plain data.

use std::time::Duration;

use framework::linearizability::Specification;
use framework::testing::{
    self, Action, AnyNode, Envelope, HistoryVariable, Observed, Pace, Payload, PendingTimer, System, View,
    Workload,
};
use framework::{Address, Client, Context, Drift, Durable, Node};
use search::Settings;
use serde::{Deserialize, Serialize};

use super::claims::Observable;
use super::enumerator::{Cut, Event, Input, Message};
use super::generator::{Feature, Setup};
use super::program::{Body, Call, Effect, FIRST_CLIENT, Fields, Kind, NODES, Options, Program, Shown, Timer};

pub(super) fn address(node: u8) -> Address {
    match (FIRST_CLIENT..NODES as u8).contains(&node) {
        true => Address::client((node - FIRST_CLIENT + 1).into()),
        false => Address::server((node + 1).into()),
    }
}

pub(super) fn number(wanted: Address) -> u8 {
    (0..).find(|node| address(*node) == wanted).unwrap()
}

/// A message or a durable state.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Wire {
    Plain(Body),
    Skipping {
        even: u8,
        #[serde(skip)]
        odd: u8,
    },
    Untagged(Parity),
}

/// The numbers 0 and 1 have the same bytes, which do not decode.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Parity {
    Even(u8),
    Odd(u8),
}

impl Wire {
    fn new(program: Program, body: Body) -> Self {
        match body {
            Body::Note(value) if program.skips_a_bit() => Self::Skipping { even: value & !1, odd: value & 1 },
            Body::Note(value) if program.has(Feature::Attributes) => {
                Self::Untagged(if value & 1 == 0 { Parity::Even(value) } else { Parity::Odd(value - 1) })
            }
            _ => Self::Plain(body),
        }
    }

    pub(super) fn body(self) -> Body {
        match self {
            Self::Plain(body) => body,
            Self::Skipping { even, odd } => Body::Note(even + odd),
            Self::Untagged(Parity::Even(value)) => Body::Note(value),
            Self::Untagged(Parity::Odd(even)) => Body::Note(even + 1),
        }
    }
}

/// Returns a durable state as a disk would, since walks decode it only at a crash.
fn saved(durable: &Payload) -> u8 {
    match *durable.get::<Wire>().unwrap() {
        Wire::Skipping { even, .. } => even,
        wire => match wire.body() {
            Body::Note(value) => value,
            other => panic!("{other:?} is never persisted"),
        },
    }
}

/// A node. `TYPE` only makes different types: two of servers, and one of clients.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Machine<const TYPE: u8> {
    program: Program,
    is_fragile: bool,
    pub(super) fields: Fields,
}

type Ctx = Context<Wire, u8>;

impl<const TYPE: u8> Machine<TYPE> {
    fn new(program: Program, is_fragile: bool) -> Self {
        Self { program, is_fragile, fields: Fields::default() }
    }

    fn handle(&mut self, call: Call, ctx: &mut Ctx) {
        let node = number(ctx.address());
        assert!(!self.is_fragile || !self.program.panics(node, self.fields, call), "the rule is fragile");
        let effects = self.program.handle(node, &mut self.fields, call, &mut |options| match options {
            Options::Numbers(numbers) => Some(ctx.choose(numbers)),
            Options::Nodes(nodes) => Some(number(ctx.choose(nodes.into_iter().map(address)))),
        });
        let millis = |count: u8| Duration::from_millis(count.into());
        for effect in effects.unwrap() {
            match effect {
                Effect::Send(to, body) => ctx.send(address(to), Wire::new(self.program, body)),
                Effect::Persist(value) => ctx.persist(Wire::new(self.program, Body::Note(value))),
                Effect::Cancel(value) => ctx.cancel_timer(value),
                Effect::Set(Timer { value, kind, min, max }) => match kind {
                    Kind::Plain => ctx.set_timer(value, millis(min)..=millis(max)),
                    Kind::Lease => ctx.set_lease(value, millis(max)),
                    Kind::Wait => ctx.set_wait(value, millis(min)),
                },
            }
        }
    }
}

impl<const TYPE: u8> Node for Machine<TYPE> {
    type Message = Wire;
    type Timer = u8;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Ctx) {
        self.handle(Call::Init, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Ctx) {
        self.handle(Call::Recover(durable.as_ref().map(saved)), ctx);
    }

    fn on_message(&mut self, from: Address, message: Wire, ctx: &mut Ctx) {
        self.handle(Call::Message(number(from), message.body()), ctx);
    }

    fn on_timer(&mut self, value: u8, ctx: &mut Ctx) {
        self.handle(Call::Timer(value), ctx);
    }
}

impl Client for Machine<2> {
    type Command = bool;
    type Response = bool;

    fn send_command(&mut self, _: bool, ctx: &mut Ctx) {
        self.handle(Call::Command, ctx);
    }

    fn response(&self) -> Option<bool> {
        self.fields.results[usize::from(self.fields.mode.checked_sub(1)?)]
    }
}

/// The command `true` sets it, and every command returns it.
pub(super) struct Flag;

impl Specification for Flag {
    type State = bool;
    type Command = bool;
    type Response = bool;

    fn initial(&self) -> bool {
        false
    }

    fn apply(&self, flag: &mut bool, is_write: &bool) -> bool {
        *flag |= *is_write;
        *flag
    }
}

impl Setup {
    /// Returns the system for the engine. In the fragile variant, some handlers panic.
    pub(super) fn system(&self, is_fragile: bool) -> System {
        let program = self.program;
        let mut system = System::new();
        system.set_links(self.links);
        if program.is_timed() {
            system.set_drift(Drift::percent(if program.drifts { 20 } else { 0 }));
        }
        for server in 0..program.servers {
            let node: Box<dyn AnyNode> = match program.is_first_type(server) {
                true => Box::new(Machine::<0>::new(program, is_fragile)),
                false => Box::new(Machine::<1>::new(program, is_fragile)),
            };
            let add = if self.asleep == Some(server) { System::add_down } else { System::add_any };
            add(&mut system, address(server), node).unwrap();
        }
        for client in program.clients() {
            let workload = Workload::commands(program.workload(client).to_vec());
            system.add_client(address(client), Machine::<2>::new(program, false), workload).unwrap();
        }
        system.set_pace(if self.is_lazy { Pace::Lazy } else { Pace::Adaptive });
        self.add_actions(&mut system);
        system
    }

    pub(super) fn add_actions(&self, system: &mut System) {
        for &drawn in &self.actions {
            let nodes = self.program.nodes().filter(|node| self.has_action(*node, &drawn)).map(address);
            let guard = move |server: &Machine<0>| server.fields.mode != drawn.unless;
            let mut action = Action::new(drawn.value).at(nodes).when(guard);
            if let Some(times) = drawn.budget_per_node {
                action = action.budget_per_node(times.into());
            }
            if let Some(times) = drawn.budget {
                action = action.budget(times.into());
            }
            system.add_action(if drawn.is_optional { action.optional() } else { action }).unwrap();
        }
    }

    /// Returns the faults and the switches, for one thread.
    pub(super) fn settings(&self) -> Settings {
        let mut settings =
            Settings::default().threads(1).crashes(self.crashes.into()).restarts(self.restarts.into());
        if let Some(server) = self.immune {
            settings.faults.node(address(server), false);
        }
        for (&(from, to), &is_on) in &self.link_switches {
            match (from.map(address), to.map(address)) {
                (Some(from), Some(to)) => settings.delivery.link(from, to, is_on),
                (Some(from), None) => settings.delivery.sender(from, is_on),
                (None, Some(to)) => settings.delivery.receiver(to, is_on),
                (None, None) => settings.delivery.network(is_on),
            };
        }
        for (node, &is_on) in &self.timer_switches {
            match node {
                Some(node) => settings.delivery.node_timers(address(*node), is_on),
                None => settings.delivery.timers(is_on),
            };
        }
        settings
    }

    /// Returns a history variable over the steps of servers.
    pub(super) fn history(&self) -> HistoryVariable<u8> {
        let program = self.program;
        HistoryVariable::new(0, move |history, step| {
            let node = number(step.node());
            let modes = modes::<0>(step).or(modes::<1>(step));
            let received = step.received::<Wire>();
            let received =
                received.map(|(from, wire)| Message { from: number(from), to: node, body: wire.body() });
            if node < FIRST_CLIENT {
                let shown = Shown {
                    node,
                    modes,
                    received,
                    fired: step.fired::<u8>().copied(),
                    sent: step.sent::<Wire>().len(),
                };
                *history = program.remember(*history, shown);
            }
        })
    }
}

/// Returns the modes before and after a step, unless it is a crash.
fn modes<const TYPE: u8>(step: &Observed<'_>) -> Option<(Option<u8>, u8)> {
    Some((
        step.before::<Machine<TYPE>>().map(|it| it.fields.mode),
        step.after::<Machine<TYPE>>()?.fields.mode,
    ))
}

fn message(envelope: &Envelope) -> Message {
    let body = envelope.message.get::<Wire>().unwrap().body();
    Message { from: number(envelope.from), to: number(envelope.to), body }
}

fn timer(pending: &PendingTimer) -> Timer {
    let PendingTimer { timer, length } = pending;
    let millis = |duration: Duration| u8::try_from(duration.as_millis()).unwrap_or(u8::MAX);
    let kind = match length.timed() {
        None => Kind::Plain,
        Some(_) if length.is_lease() => Kind::Lease,
        Some(_) => Kind::Wait,
    };
    Timer {
        value: *timer.get().unwrap(),
        kind,
        min: millis(length.at_least()),
        max: millis(length.at_most()),
    }
}

impl Event {
    /// Converts an event of the engine.
    pub(super) fn of(event: &testing::Event) -> Self {
        let input = match event {
            testing::Event::Deliver(envelope) => Input::Message(message(envelope)),
            testing::Event::Restart { .. } => Input::Restart,
            testing::Event::Crash { during: None, .. } => Input::Crash,
            testing::Event::Crash { during: Some(during), .. } => {
                let cut = match during.before {
                    testing::CrashPoint::Persist(number) => Cut::Persist(number),
                    testing::CrashPoint::Send(number) => Cut::Send(number),
                };
                return Self { cut: Some(cut), ..Self::of(&during.event) };
            }
            testing::Event::Fire { timer: entry, .. } => match entry.timer.get::<u8>() {
                Some(value) if entry.is_choice() => Input::Choice(*value),
                Some(value) if entry.is_action() => Input::Action(*value),
                Some(_) => Input::Timer(timer(entry)),
                None if entry.is_choice() => Input::Choice(number(*entry.timer.get().unwrap())),
                None => Input::Invoke,
            },
        };
        Self::new(number(event.node()), input)
    }
}

impl Observable for View<'_> {
    fn fields(&self, node: u8) -> Option<Fields> {
        let node = address(node);
        let first = self.node::<Machine<0>>(node).map(|it| it.fields);
        let second = self.node::<Machine<1>>(node).map(|it| it.fields);
        first.or(second).or(self.node::<Machine<2>>(node).map(|it| it.fields))
    }

    fn timers(&self, server: u8) -> Vec<Timer> {
        View::timers(self, address(server)).iter().map(timer).collect()
    }

    fn durable(&self, server: u8) -> Option<u8> {
        View::durable(self, address(server)).map(saved)
    }

    fn network(&self) -> Vec<Message> {
        let mut messages: Vec<Message> = self.envelopes().iter().map(message).collect();
        messages.sort_unstable();
        messages
    }
}
