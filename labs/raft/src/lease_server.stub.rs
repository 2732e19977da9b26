//! Part 9: a server that answers reads from a lease. It wraps the server of parts 1 to 8.
#![allow(unused)] // Remove this line when you start.

use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::leased::{CLOCK_DRIFT, LeaseContext, with_raft_context};
use crate::message::Message;
use crate::server::RaftServer;
use crate::timer::Timer;

/// The messages of part 9.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeaseMessage {
    /// A message of the earlier parts.
    Raft(Message),
    // Your messages.
}

/// The timers of part 9.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeaseTimer {
    /// A timer of the earlier parts.
    Raft(Timer),
    // Your timers.
}

/// A server whose leader answers reads without a round trip while it holds a lease.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeaseServer {
    /// The server of the earlier parts. Tests inspect it.
    pub(crate) raft: RaftServer,
    // Your fields.
}

impl LeaseServer {
    /// Wraps a server that has never run.
    pub fn new(raft: RaftServer) -> Self {
        Self { raft }
    }
}

impl Node for LeaseServer {
    type Message = LeaseMessage;
    type Timer = LeaseTimer;

    const CHOOSES: bool = <RaftServer as Node>::CHOOSES;

    fn init(&mut self, ctx: &mut LeaseContext) {
        todo!("part 9: start the wrapped server through `with_raft_context` (docs/part9.md, \"The wrapper\")")
    }

    fn on_message(&mut self, from: Address, message: LeaseMessage, ctx: &mut LeaseContext) {
        todo!("part 9: handle a message, or pass it on (docs/part9.md; dissertation, section 6.4.1)")
    }

    fn on_timer(&mut self, timer: LeaseTimer, ctx: &mut LeaseContext) {
        todo!("part 9: handle a timer, or pass it on (docs/part9.md, \"Timers with a guarantee\")")
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut LeaseContext) {
        todo!("part 9: restart the wrapped server (docs/part9.md, \"Questions\")")
    }
}
