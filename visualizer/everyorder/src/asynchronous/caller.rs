//! A client of async nodes, for workloads and the linearizability monitor.

use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::foreign::Packed;
use framework::{Address, Client, Context, Data, Node};
use serde::{Deserialize, Serialize};

use crate::asynchronous::clock::millis;
use crate::asynchronous::service::Service;
use crate::asynchronous::wire::{Event, RpcId, Wire};

const BACKOFF: RangeInclusive<Duration> = millis(200, 1_000);

type ContextOf<S> =
    Context<Wire<<S as Service>::Request, <S as Service>::Response>, Event<<S as Service>::Call>>;

/// A client that sends each command `C` as an RPC, and takes the reply as its result `R`.
///
/// A reply that does not convert to `R` is a refusal, such as "not the leader". It must mean that the command had no effect, because
/// the client then asks its next server.
#[derive(Serialize, Deserialize)]
#[serde(bound = "C: Data, R: Data")]
#[must_use]
pub struct Caller<S: Service, C = <S as Service>::Request, R = <S as Service>::Response> {
    /// The first is the one that is asked.
    servers: Vec<Address>,
    resends: bool,
    commands: u32,
    pending: Option<C>,
    result: Option<R>,
    service: PhantomData<S>,
}

impl<S: Service, C: Data + Into<S::Request>, R> Caller<S, C, R> {
    /// Returns a client that asks these servers in turn.
    ///
    /// # Panics
    ///
    /// Without a server.
    #[track_caller]
    pub fn new(servers: impl IntoIterator<Item = Address>) -> Self {
        let servers: Vec<Address> = servers.into_iter().collect();
        assert!(!servers.is_empty(), "a caller needs a server");
        Self { servers, resends: false, commands: 0, pending: None, result: None, service: PhantomData }
    }

    /// Makes it also ask the next server when no reply comes, as healing needs. The service must then detect duplicates.
    pub fn resending(mut self) -> Self {
        self.resends = true;
        self
    }

    fn ask(&self, ctx: &mut ContextOf<S>) {
        let Some(command) = self.pending.clone() else { return };
        ctx.send(self.servers[0], Wire::Request(RpcId(0, self.commands), Packed::new(&command.into())));
        if self.resends {
            ctx.set_timer(Event::Tick, BACKOFF);
        }
    }
}

impl<S: Service, C: Data + Into<S::Request>, R: Data + TryFrom<S::Response>> Node for Caller<S, C, R> {
    type Message = Wire<S::Request, S::Response>;
    type Timer = Event<S::Call>;

    fn on_message(&mut self, from: Address, wire: Self::Message, ctx: &mut ContextOf<S>) {
        let Wire::Reply(id, body) = wire else { return };
        if id != RpcId(0, self.commands) || self.pending.is_none() {
            return;
        }
        if let Ok(result) = R::try_from(body.unpack()) {
            (self.pending, self.result) = (None, Some(result));
            ctx.cancel_timer(Event::Tick);
        } else if from == self.servers[0] {
            ctx.reset_timer(Event::Tick, BACKOFF);
        }
    }

    fn on_timer(&mut self, _: Self::Timer, ctx: &mut ContextOf<S>) {
        self.servers.rotate_left(1);
        self.ask(ctx);
    }
}

impl<S: Service, C: Data + Into<S::Request>, R: Data + TryFrom<S::Response>> Client for Caller<S, C, R> {
    type Command = C;
    type Response = R;

    fn send_command(&mut self, command: C, ctx: &mut ContextOf<S>) {
        (self.pending, self.result) = (Some(command), None);
        self.commands += 1;
        self.ask(ctx);
    }

    fn response(&self) -> Option<R> {
        self.result.clone()
    }
}

impl<S: Service, C: Clone, R: Clone> Clone for Caller<S, C, R> {
    fn clone(&self) -> Self {
        Self {
            servers: self.servers.clone(),
            pending: self.pending.clone(),
            result: self.result.clone(),
            ..*self
        }
    }
}

impl<S: Service, C: fmt::Debug, R: fmt::Debug> fmt::Debug for Caller<S, C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { servers, pending, result, .. } = self;
        f.debug_struct("Caller")
            .field("servers", servers)
            .field("pending", pending)
            .field("result", result)
            .finish()
    }
}
