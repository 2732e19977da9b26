//! A server of the shard master: your server of lab 3 with the shard master of step 1 inside. It is an example of a node in a node.

use framework::testing::Embedding;
use framework::{Address, Application, Durable, Node};
use serde::{Deserialize, Serialize};
use shardmaster::{Configuration, MasterCommand, MasterResponse};
use shardmaster_replica::{Replica, replica, store};

use crate::Context;
use crate::message::Message;
use crate::timer::Timer;

/// One server of the shard master.
///
/// Commands that change something are in its log. Reads of clients and groups are not: a configuration never changes, so
/// any server that knows it may answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MasterServer {
    replica: Replica,
}

impl MasterServer {
    /// Creates a server that has never run. `servers` are all servers of the shard master, this one included.
    pub fn new(servers: Vec<Address>) -> Self {
        Self { replica: replica(servers) }
    }

    /// Lets the replica handle an event. Its messages and timers become those of this node, and so does its durable state.
    fn embed(
        &mut self,
        ctx: &mut Context,
        run: impl FnOnce(&mut Replica, &mut shardmaster_replica::Context),
    ) {
        ctx.embed(Embedding::new(Message::Master, Timer::Master), |ctx| run(&mut self.replica, ctx));
    }

    /// Returns a configuration that the server knows: the one with this number, or the latest.
    pub(crate) fn configuration(&self, number: Option<u64>) -> Option<Configuration> {
        // Reading changes nothing, so a copy will do.
        let response = store(&self.replica).clone().execute(&MasterCommand::Get { number });
        let MasterResponse::Configuration(found) = response else { return None };
        number.is_none_or(|number| number == found.number).then_some(found)
    }
}

impl Node for MasterServer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.embed(ctx, Replica::init);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Master(message) => {
                self.embed(ctx, |replica, ctx| replica.on_message(from, message, ctx))
            }
            Message::GetConfiguration { number } => {
                if let Some(configuration) = self.configuration(number) {
                    ctx.send(from, Message::Configuration(configuration));
                }
            }
            // All others are for groups and clients.
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        if let Timer::Master(timer) = timer {
            self.embed(ctx, |replica, ctx| replica.on_timer(timer, ctx));
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        self.embed(ctx, |replica, ctx| replica.recover(durable, ctx));
    }
}
