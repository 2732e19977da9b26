//! The design of part 9: servers with leases, and the clients and administrators of the earlier parts.

use clientserver::KvStore;
use framework::testing::{ContextOf, Embedding};
use framework::{Address, Client, Node};
use serde::{Deserialize, Serialize};

use crate::client::RaftClient;
use crate::configuration::Configuration;
use crate::course::{AdminClient, Handout};
use crate::inspect::{EntryView, Inspect, Role, SnapshotView};
use crate::lease_server::{LeaseMessage, LeaseServer, LeaseTimer};
use crate::message::Message;
use crate::options::Options;
use crate::timer::Timer;
use crate::{Design, Reconfigurable, Timeouts};

pub use raft_course::CLOCK_DRIFT;

/// The context of a [`LeaseServer`]'s handlers.
pub type LeaseContext = ContextOf<LeaseServer>;

/// Runs handlers of the earlier parts, and wraps the messages that they send and the timers that they set.
pub fn with_raft_context<R>(ctx: &mut LeaseContext, handlers: impl FnOnce(&mut crate::Context) -> R) -> R {
    ctx.embed(Embedding::new(LeaseMessage::Raft, LeaseTimer::Raft), handlers)
}

/// The solution of part 9 in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Leased;

impl Design for Leased {
    type Server = LeaseServer;
    type Client = LeaseClient<RaftClient>;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> LeaseServer {
        LeaseServer::new(Handout.server(own, members, options))
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        LeaseClient { client: Handout.client(servers) }
    }

    fn timeouts(&self) -> Timeouts {
        Handout.timeouts()
    }
}

impl Reconfigurable for Leased {
    type Admin = LeaseClient<AdminClient>;

    fn admin(&self, servers: &[Address]) -> Self::Admin {
        LeaseClient { client: Handout.admin(servers) }
    }
}

/// A client or administrator of the earlier parts, with the message and timer types of part 9.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeaseClient<C> {
    client: C,
}

#[expect(clippy::allow_attributes, reason = "the lint fires for some solutions only")]
#[allow(irrefutable_let_patterns, reason = "the skeleton has no other variants")]
impl<C: Node<Message = Message, Timer = Timer>> Node for LeaseClient<C> {
    type Message = LeaseMessage;
    type Timer = LeaseTimer;

    const CHOOSES: bool = C::CHOOSES;

    fn init(&mut self, ctx: &mut LeaseContext) {
        with_raft_context(ctx, |ctx| self.client.init(ctx));
    }

    fn on_message(&mut self, from: Address, message: LeaseMessage, ctx: &mut LeaseContext) {
        if let LeaseMessage::Raft(message) = message {
            with_raft_context(ctx, |ctx| self.client.on_message(from, message, ctx));
        }
    }

    fn on_timer(&mut self, timer: LeaseTimer, ctx: &mut LeaseContext) {
        if let LeaseTimer::Raft(timer) = timer {
            with_raft_context(ctx, |ctx| self.client.on_timer(timer, ctx));
        }
    }
}

impl<C: Client<Message = Message, Timer = Timer>> Client for LeaseClient<C> {
    type Command = C::Command;
    type Response = C::Response;

    fn send_command(&mut self, command: C::Command, ctx: &mut LeaseContext) {
        with_raft_context(ctx, |ctx| self.client.send_command(command, ctx));
    }

    fn response(&self) -> Option<C::Response> {
        self.client.response()
    }
}

// By path, since a solution may have inherent methods with these names.
impl Inspect for LeaseServer {
    fn current_term(&self) -> u64 {
        Inspect::current_term(&self.raft)
    }

    fn voted_for(&self) -> Option<Address> {
        Inspect::voted_for(&self.raft)
    }

    fn role(&self) -> Role {
        Inspect::role(&self.raft)
    }

    fn commit_index(&self) -> u64 {
        Inspect::commit_index(&self.raft)
    }

    fn last_applied(&self) -> u64 {
        Inspect::last_applied(&self.raft)
    }

    fn first_index(&self) -> u64 {
        Inspect::first_index(&self.raft)
    }

    fn last_index(&self) -> u64 {
        Inspect::last_index(&self.raft)
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        Inspect::entry(&self.raft, index)
    }

    fn store(&self) -> &KvStore {
        Inspect::store(&self.raft)
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        Inspect::snapshot(&self.raft)
    }

    fn configuration(&self) -> Option<&Configuration> {
        Inspect::configuration(&self.raft)
    }
}
