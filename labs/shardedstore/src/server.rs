// SOLUTION FILE
//! A server of a group: the replica inside decides what happens, and this node talks to the shard master and to other groups.

use framework::testing::Embedding;
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};
use shardgroup::{GroupCommand, GroupStore};
use shardgroup_replica::{Replica, last_executed, leads, replica, store};

use crate::Context;
use crate::inspect::Inspect;
use crate::message::Message;
use crate::timer::Timer;

/// One server of a group.
///
/// All that the group knows is in the store that is replicated, also the state of the protocols between groups. So a new leader
/// continues where the old one stopped, and this node has no state of its own.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoreServer {
    /// The number of the group. Never changes.
    group: u16,
    /// The servers of the shard master. Never changes.
    masters: Vec<Address>,
    replica: Replica,
}

impl StoreServer {
    /// Creates a server that has never run. `servers` are all servers of the group, this one included.
    pub fn new(group: u16, servers: Vec<Address>, masters: Vec<Address>) -> Self {
        Self { group, masters, replica: replica(servers) }
    }

    fn store(&self) -> &GroupStore {
        store(&self.replica)
    }

    /// Lets the replica handle an event. If the group has decided something, other groups may have to know.
    fn embed(&mut self, ctx: &mut Context, run: impl FnOnce(&mut Replica, &mut shardgroup_replica::Context)) {
        let wrap = |message| match message {
            shardgroup_replica::Message::Reply(response) => Message::Reply(response),
            message => Message::Group(message),
        };
        let before = last_executed(&self.replica);
        ctx.embed(Embedding::new(wrap, Timer::Group), |ctx| run(&mut self.replica, ctx));
        if last_executed(&self.replica) != before {
            self.send_owed(ctx);
        }
    }

    /// Puts a command into the log of the group. Only a leader does so.
    fn propose(&mut self, command: GroupCommand, ctx: &mut Context) {
        let request = shardgroup_replica::Message::Request(command.numbered());
        self.embed(ctx, |replica, ctx| replica.on_message(ctx.address(), request, ctx));
    }

    /// Sends other groups the commands that they have to execute.
    fn send_owed(&self, ctx: &mut Context) {
        if leads(&self.replica) {
            for (servers, command) in self.store().owed() {
                ctx.broadcast(servers, &Message::Order(command));
            }
        }
    }

    fn on_order(&mut self, from: Address, command: GroupCommand, ctx: &mut Context) {
        self.propose(command.clone(), ctx);
        if let Some(receipt) = self.store().receipt(&command) {
            ctx.send(from, Message::Order(receipt));
        }
    }
}

impl Node for StoreServer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.embed(ctx, Replica::init);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Group(message) => self.embed(ctx, |replica, ctx| replica.on_message(from, message, ctx)),
            Message::Request(command) => self.propose(GroupCommand::of_client(command), ctx),
            Message::Configuration(configuration) => {
                self.propose(GroupCommand::Configure { group: self.group, configuration }, ctx);
            }
            Message::Order(command) => self.on_order(from, command, ctx),
            // All others are for the shard master and clients.
            _ => {}
        }
    }

    /// Whenever a timer of the replica fires, the leader also repeats what may have been lost, and asks for the next configuration.
    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        let Timer::Group(timer) = timer else { return };
        self.embed(ctx, |replica, ctx| replica.on_timer(timer, ctx));
        if leads(&self.replica) {
            let number = Some(self.store().configuration() + 1);
            ctx.broadcast(&self.masters, &Message::GetConfiguration { number });
            self.send_owed(ctx);
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        self.embed(ctx, |replica, ctx| replica.recover(durable, ctx));
    }
}

impl Inspect for StoreServer {
    fn configuration(&self) -> u64 {
        self.store().configuration()
    }

    fn serves(&self, shard: u16) -> bool {
        self.store().serves(shard)
    }

    fn value(&self, key: &str) -> Option<String> {
        self.store().value(key)
    }

    fn awaits_command(&self) -> bool {
        shardgroup_replica::awaits_command(&self.replica)
    }

    fn is_behind(&self) -> bool {
        shardgroup_replica::is_behind(&self.replica)
    }

    fn is_leader(&self) -> Option<bool> {
        Some(leads(&self.replica))
    }

    fn last_executed(&self) -> Option<u64> {
        Some(last_executed(&self.replica))
    }

    fn sends(&self, shard: u16) -> Option<bool> {
        Some(self.store().sends(shard))
    }

    fn awaits(&self, shard: u16) -> bool {
        self.store().awaits(shard)
    }

    fn lock_holders(&self, shard: u16) -> Vec<(Address, u64)> {
        Vec::from_iter(self.store().lock_holder(shard))
    }
}
