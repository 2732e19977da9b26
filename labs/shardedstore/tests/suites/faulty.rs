// INSTRUCTOR ONLY
//! The reference with one mistake, for each explaining rule.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use framework::{Address, Client, Durable, Node};
use serde::{Deserialize, Serialize};
use shardedstore::{
    Context, Design, Handout, Inspect, MasterServer, Message, Operator, SHARDS, StoreClient, StoreCommand,
    StoreResponse, StoreServer, Timer,
};
use shardgroup::{GroupCommand, Shard};
use testkit::Part;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    /// A server counts its configurations modulo 2, and keeps its shards so that a test fails.
    CountsAgain,
    KeepsShards,
    DropsData,
    /// A server shows only the last character of a value.
    CutsValues,
    TakesAnyReply,
}

/// The mistake of this process.
static MISTAKE: OnceLock<Mistake> = OnceLock::new();

fn has(mistake: Mistake) -> bool {
    MISTAKE.get() == Some(&mistake)
}

/// Returns the suite for a design with this mistake.
pub(crate) fn part(mistake: Mistake) -> Part {
    MISTAKE.get_or_init(|| mistake);
    crate::movement::part::<Faulty>()
}

#[derive(Default)]
struct Faulty;

impl Design for Faulty {
    type Master = MasterServer;
    type Operator = Operator;
    type Server = Server;
    type Client = Asker;

    fn master(&self, masters: &[Address]) -> MasterServer {
        Handout.master(masters)
    }
    fn operator(&self, masters: &[Address]) -> Operator {
        Handout.operator(masters)
    }
    fn server(&self, group: u16, servers: &[Address], masters: &[Address]) -> Server {
        Server { server: Handout.server(group, servers, masters), kept: BTreeSet::new() }
    }
    fn client(&self, masters: &[Address]) -> Asker {
        Asker { client: Handout.client(masters), sequence: 0 }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    server: StoreServer,
    /// The shards that it claims to serve in any case.
    kept: BTreeSet<u16>,
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.server.init(ctx);
    }

    fn on_message(&mut self, from: Address, mut message: Message, ctx: &mut Context) {
        let keeps = has(Mistake::KeepsShards) || has(Mistake::CountsAgain);
        self.kept.extend((1..=SHARDS).filter(|shard| keeps && self.server.serves(*shard)));
        if let Message::Order(GroupCommand::Install { shards, .. }) = &mut message
            && has(Mistake::DropsData)
        {
            *shards = shards.keys().map(|shard| (*shard, Shard::default())).collect();
        }
        self.server.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        self.server.on_timer(timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        self.server.recover(durable, ctx);
    }
}

impl Inspect for Server {
    fn configuration(&self) -> u64 {
        self.server.configuration() % if has(Mistake::CountsAgain) { 2 } else { u64::MAX }
    }
    fn serves(&self, shard: u16) -> bool {
        self.server.serves(shard) || self.kept.contains(&shard)
    }
    fn value(&self, key: &str) -> Option<String> {
        let value = self.server.value(key)?;
        Some(if has(Mistake::CutsValues) { value.chars().last().into_iter().collect() } else { value })
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Asker {
    client: StoreClient,
    sequence: u64,
}

impl Node for Asker {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.client.init(ctx);
    }

    fn on_message(&mut self, from: Address, mut message: Message, ctx: &mut Context) {
        if let Message::Reply(reply) = &mut message
            && has(Mistake::TakesAnyReply)
        {
            reply.sequence = self.sequence;
        }
        self.client.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        self.client.on_timer(timer, ctx);
    }
}

impl Client for Asker {
    type Command = StoreCommand;
    type Response = StoreResponse;

    fn send_command(&mut self, command: StoreCommand, ctx: &mut Context) {
        self.sequence += 1;
        self.client.send_command(command, ctx);
    }

    fn response(&self) -> Option<StoreResponse> {
        self.client.response()
    }
}
