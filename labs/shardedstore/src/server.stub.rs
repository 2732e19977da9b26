//! A server of a group: the replica inside decides what happens, and this node talks to the shard master and to other groups.
#![allow(unused)] // Remove this line when you start.

use clientserver::AmoCommand;
use framework::testing::Embedding;
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};
use shardgroup::{GroupCommand, GroupStore, StoreCommand};
use shardgroup_replica::{Replica, last_executed, leads, replica, store};
use shardmaster::Configuration;

use crate::Context;
use crate::inspect::Inspect;
use crate::message::Message;
use crate::timer::Timer;

/// One server of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoreServer {
    /// The number of the group. Never changes.
    group: u16,
    /// The servers of the shard master. Never changes.
    masters: Vec<Address>,
    /// Your server of lab 3.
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

    /// Lets the replica handle an event.
    fn embed(&mut self, ctx: &mut Context, run: impl FnOnce(&mut Replica, &mut shardgroup_replica::Context)) {
        let wrap = |message| match message {
            shardgroup_replica::Message::Reply(response) => Message::Reply(response),
            message => Message::Group(message),
        };
        ctx.embed(Embedding::new(wrap, Timer::Group), |ctx| run(&mut self.replica, ctx));
    }

    fn on_request(&mut self, command: AmoCommand<StoreCommand>, ctx: &mut Context) {
        todo!("step 2: put it into the log of the group (docs/shardedstore.md, \"Commands\")")
    }

    fn on_configuration(&mut self, configuration: Configuration, ctx: &mut Context) {
        todo!("step 2: put it into the log of the group (docs/shardedstore.md, \"Configurations\")")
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
            Message::Request(command) => self.on_request(command, ctx),
            Message::Configuration(configuration) => self.on_configuration(configuration, ctx),
            // All others are for the shard master and clients.
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        if let Timer::Group(timer) = timer {
            self.embed(ctx, |replica, ctx| replica.on_timer(timer, ctx));
            todo!("step 2: ask for the next configuration (docs/shardedstore.md, \"Configurations\")")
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
        None // Step 2, optional: failures then show it.
    }

    fn awaits(&self, shard: u16) -> bool {
        false // Step 2, optional.
    }

    fn lock_holders(&self, shard: u16) -> Vec<(Address, u64)> {
        Vec::new() // Step 3, optional.
    }
}
