//! The single-writer register of Attiya, Bar-Noy and Dolev (ABD). It shows clients and linearizability.
//!
//! A reader must write its value back to a majority. Otherwise a later reader can still see the older value.

use everyorder::linearizability::{Monitor, Specification};
use everyorder::predicate::clients_done;
use everyorder::{Address, Check, Client, Context, Model, Node, Workload};
use serde::{Deserialize, Serialize};

use crate::SERVERS;

/// The writer's values increase, so each is its own timestamp.
type Value = u8;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Command {
    Read,
    Write(Value),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Get,
    Got(Value),
    Set(Value),
    Stored,
}

type Ctx = Context<Message, ()>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Replica {
    value: Value,
}

impl Node for Replica {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        if let Message::Set(value) = message {
            self.value = self.value.max(value);
            ctx.send(from, Message::Stored);
        } else {
            ctx.send(from, Message::Got(self.value));
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Phase {
    Getting,
    Setting,
    Done,
}

/// A client with one command, so its messages need no sequence numbers.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    writes_back: bool,
    phase: Phase,
    value: Value,
    /// The first reply of this phase. One more is a majority.
    first: Option<Address>,
}

impl Caller {
    fn set(&mut self, ctx: &mut Ctx) {
        self.phase = Phase::Setting;
        ctx.broadcast(&SERVERS, &Message::Set(self.value));
    }
}

impl Node for Caller {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match (self.phase, message) {
            (Phase::Getting, Message::Got(value)) => self.value = self.value.max(value),
            (Phase::Setting, Message::Stored) => {}
            _ => return,
        }
        if *self.first.get_or_insert(from) == from {
            return;
        }
        self.first = None;
        if self.phase == Phase::Getting && self.writes_back {
            self.set(ctx);
        } else {
            self.phase = Phase::Done;
        }
    }
}

impl Client for Caller {
    type Command = Command;
    type Response = Value;

    fn send_command(&mut self, command: Command, ctx: &mut Ctx) {
        match command {
            Command::Read => ctx.broadcast(&SERVERS, &Message::Get),
            Command::Write(value) => {
                self.value = value;
                self.set(ctx);
            }
        }
    }

    fn response(&self) -> Option<Value> {
        (self.phase == Phase::Done).then_some(self.value)
    }
}

struct Atomic;

impl Specification for Atomic {
    type State = Value;
    type Command = Command;
    type Response = Value;

    fn initial(&self) -> Value {
        0
    }

    fn apply(&self, state: &mut Value, command: &Command) -> Value {
        if let Command::Write(value) = command {
            *state = *value;
        }
        *state
    }
}

/// Three replicas, one writer and two readers.
pub(crate) fn check(writes_back: bool) -> Check {
    let mut model = Model::new().monitor(Monitor::linearizable(Atomic)).goal(clients_done());
    for ((number, server), command) in
        (1..).zip(SERVERS).zip([Command::Write(1), Command::Read, Command::Read])
    {
        let caller = Caller { writes_back, phase: Phase::Getting, value: 0, first: None };
        model = model.node(server, Replica::default()).client(
            Address::client(number),
            caller,
            Workload::commands([command]),
        );
    }
    Check::new(model)
}

#[test]
fn readers_must_write_back() {
    check(false).reduce().assert_violates("results are linearizable");
    check(true).reduce().symmetry().assert_ok();
}
