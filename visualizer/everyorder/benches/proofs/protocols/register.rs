//! The clients of a register, and its properties. Each client writes its own number at one server, and then reads at the next.

use std::marker::PhantomData;

use everyorder::linearizability::{Monitor, Specification};
use everyorder::{Address, Client, Context, Data, Model, Node, Predicate, Workload};
use serde::{Deserialize, Serialize};

use super::RETRY;

/// The response to a write.
pub(super) const WRITTEN: u8 = 0;

/// `P` is the type of the messages between servers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message<P> {
    Request { number: u8, write: Option<u8> },
    Reply { number: u8, value: u8 },
    Peer(P),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller<P> {
    writes_at: Address,
    reads_at: Address,
    retries: bool,
    number: u8,
    write: Option<u8>,
    answer: Option<u8>,
    peers: PhantomData<P>,
}

impl<P: Data> Caller<P> {
    fn ask(&self, ctx: &mut Context<Message<P>, ()>) {
        let server = if self.write.is_some() { self.writes_at } else { self.reads_at };
        ctx.send(server, Message::Request { number: self.number, write: self.write });
        if self.retries {
            ctx.set_timer((), RETRY);
        }
    }
}

impl<P: Data> Node for Caller<P> {
    type Message = Message<P>;
    type Timer = ();

    fn on_message(&mut self, _: Address, message: Message<P>, ctx: &mut Context<Message<P>, ()>) {
        if let Message::Reply { number, value } = message
            && number == self.number
            && self.answer.is_none()
        {
            self.answer = Some(value);
            ctx.cancel_timer(());
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<Message<P>, ()>) {
        self.ask(ctx);
    }
}

impl<P: Data> Client for Caller<P> {
    type Command = Option<u8>;
    type Response = u8;

    fn send_command(&mut self, write: Option<u8>, ctx: &mut Context<Message<P>, ()>) {
        self.number += 1;
        self.write = write;
        self.answer = None;
        self.ask(ctx);
    }

    fn response(&self) -> Option<u8> {
        self.answer
    }
}

pub(crate) struct Register;

impl Specification for Register {
    type State = u8;
    type Command = Option<u8>;
    type Response = u8;

    fn initial(&self) -> u8 {
        0
    }

    fn apply(&self, state: &mut u8, write: &Option<u8>) -> u8 {
        let Some(value) = write else { return *state };
        *state = *value;
        WRITTEN
    }
}

/// The clients of a model.
pub(super) struct Clients<'a> {
    pub(super) count: u8,
    pub(super) servers: &'a [Address],
    pub(super) retries: bool,
}

impl Clients<'_> {
    /// Adds them to a model, with linearizability and a goal.
    pub(super) fn join<P: Data>(self, mut model: Model) -> Model {
        let server = |place: u8| self.servers[usize::from(place) % self.servers.len()];
        for number in 1..=self.count {
            let caller = Caller::<P> {
                writes_at: server(number - 1),
                reads_at: server(number),
                retries: self.retries,
                number: 0,
                write: None,
                answer: None,
                peers: PhantomData,
            };
            model = model.client(
                Address::client(number.into()),
                caller,
                Workload::commands([Some(number), None]),
            );
        }

        let has_read =
            Predicate::holds("a value is read", |view| view.workers().any(|client| client.is_done()));
        model.monitor(Monitor::linearizable(Register)).goal(has_read)
    }
}
