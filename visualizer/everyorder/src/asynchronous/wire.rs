//! The messages and the timers of async nodes, as the engine sees them.

use std::time::Duration;

use crate::foreign::{Body, Packed};
use framework::Address;
use serde::{Deserialize, Serialize};

/// The name of an RPC among those from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RpcId(
    /// The caller's restarts so far, so that an old reply never matches a call after a crash.
    pub(crate) u32,
    /// Its calls to this peer since then. One counter for all peers would make equal exchanges differ.
    pub(crate) u32,
);

/// A message between async nodes whose requests are `Q` and whose responses are `R`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(bound = "")]
#[non_exhaustive]
pub enum Wire<Q: Body, R: Body> {
    /// A one-way message.
    Message(Packed<Q>),
    /// A request that awaits a reply.
    Request(RpcId, Packed<Q>),
    /// A reply.
    Reply(RpcId, Packed<R>),
}

impl<Q: Body, R: Body> Clone for Wire<Q, R> {
    fn clone(&self) -> Self {
        match self {
            Self::Message(body) => Self::Message(body.clone()),
            Self::Request(id, body) => Self::Request(*id, body.clone()),
            Self::Reply(id, body) => Self::Reply(*id, body.clone()),
        }
    }
}

/// A timer or an action of an async node whose calls are `C`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event<C> {
    /// An action: the application makes a [call](crate::asynchronous::Service::call).
    Call(C),
    /// An action: the node's outstanding RPCs to a peer fail, and its handlers of that peer's RPCs are dropped.
    Disconnect(Address),
    /// The node's clock advances to its next timer. A [`Caller`](crate::asynchronous::Caller) tries its next server.
    Tick,
    /// The clock advances until the node has an output: several ticks in one event.
    Skip,
    /// An [`Io::pause`](crate::asynchronous::Io::pause) or an [`Io::write`](crate::asynchronous::Io::write) ends.
    Resume(u32),
    /// The oldest closure of `spawn_blocking` runs to its end.
    Blocking,
    /// The tasks get the inputs that have [queued](crate::asynchronous::Async::with_queueing).
    Poll,
    /// One of the [idle times](crate::asynchronous::Async::with_idle_times) passes at a node without timers.
    Idle(Duration),
    /// An action: this time passes, so that the clock can stop between two timers. It ends early after 64 ticks.
    Elapse(Duration),
}
