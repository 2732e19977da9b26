// INSTRUCTOR ONLY
//! The reference with one mistake, for each explaining rule.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use clientserver::{AmoResponse, KvCommand, KvResponse};
use framework::testing::Embedding;
use framework::{Address, Client, Durable, Node};
use serde::{Deserialize, Serialize};
use serde_json::json;
use shardedstore::{
    Configuration, Context, Design, Handout, Inspect, MasterServer, Message, Operator, SHARDS, StoreClient,
    StoreCommand, StoreResponse, StoreServer, Timer,
};
use shardgroup::{GroupCommand, Shard};
use testkit::Part;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    /// A server counts its configurations modulo 2, and keeps its shards so that a test fails.
    CountsAgain,
    KeepsShards,
    DropsData,
    /// The same, in a server that says how much it has executed.
    DropsValues,
    /// A server asks for the latest configuration, and takes it for all that it has missed.
    SkipsConfigurations,
    /// With some shards, a server takes all others.
    TakesAllShards,
    /// A server shows only the last character of a value.
    CutsValues,
    TakesAnyReply,
    /// A client repeats only its first command.
    GivesUp,
    IgnoresShards,
    /// The same, and shards are repeated as requests of lab 3.
    IgnoresRequests,
    /// A server confirms shards that it does not take.
    ConfirmsEarly,
    /// Shards arrive without the responses to clients.
    DropsResponses,
    DropsLocks,
    /// Any server answers a `Get` from its own store.
    ReadsAlone,
    /// A leader answers a `MultiGet` from its own store.
    ReadsLocked,
    /// A leader votes for a transaction before it has replicated the lock.
    VotesEarly,
    IgnoresCommits,
    CommitsNothing,
    /// A repeated outcome locks its shard again.
    LocksAgain,
    /// A `MultiPut` has a lock on arrival, which blocks no write. Later commands get no answer, so that a test fails.
    WritesLocked,
}

/// Added to the number of a transaction, so that the reference takes it for a new one.
const DISGUISE: u64 = 1_000;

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

/// The same for the suite of transactions.
pub(crate) fn transactions(mistake: Mistake) -> Part {
    MISTAKE.get_or_init(|| mistake);
    crate::transactions::part::<Faulty>()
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
        Server {
            server: Handout.server(group, servers, masters),
            kept: BTreeSet::new(),
            ignored_locks: BTreeMap::new(),
        }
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
    /// The locks that it claims to have in any case, by shard.
    ignored_locks: BTreeMap<u16, (Address, u64)>,
}

impl Server {
    fn values(&self, keys: &BTreeSet<String>) -> BTreeMap<String, String> {
        keys.iter().filter_map(|key| Some((key.clone(), self.value(key)?))).collect()
    }

    fn wrong_response(&self, command: &StoreCommand) -> Option<StoreResponse> {
        match command {
            StoreCommand::Single(KvCommand::Get { key }) if has(Mistake::ReadsAlone) => {
                let found = self.value(key).map(|value| KvResponse::GetResult { value });
                Some(StoreResponse::Single(found.unwrap_or(KvResponse::KeyNotFound)))
            }
            StoreCommand::MultiGet { keys } if has(Mistake::ReadsLocked) && self.is_leader()? => {
                Some(StoreResponse::Values { values: self.values(keys) })
            }
            _ => None,
        }
    }

    /// Makes the mistake with a message of another group. Returns whether the reference then gets it.
    fn mishandle(&self, from: Address, order: &mut GroupCommand, ctx: &mut Context) -> bool {
        match (MISTAKE.get(), &mut *order) {
            (Some(Mistake::IgnoresShards | Mistake::IgnoresRequests), GroupCommand::Install { .. })
            | (Some(Mistake::IgnoresCommits), GroupCommand::Commit { .. }) => return false,
            (Some(Mistake::ConfirmsEarly), GroupCommand::Install { number, .. }) => {
                ctx.send(from, Message::Order(GroupCommand::Installed { number: *number, by: 2 }));
                return false;
            }
            (Some(Mistake::TakesAllShards), GroupCommand::Install { shards, .. }) => {
                for shard in 1..=SHARDS {
                    shards.entry(shard).or_default();
                }
            }
            (_, GroupCommand::Install { shards, .. }) => {
                *shards = shards.iter().map(|(number, shard)| (*number, damaged(shard))).collect();
            }
            (Some(Mistake::VotesEarly), GroupCommand::Prepare { transaction, shard, keys })
                if self.is_leader() == Some(true)
                    && !self.server.is_behind()
                    && self.serves(*shard)
                    && self.lock_holders(*shard).is_empty() =>
            {
                let values = self.values(keys);
                ctx.send(
                    from,
                    Message::Order(GroupCommand::Prepared {
                        transaction: *transaction,
                        shard: *shard,
                        values,
                    }),
                );
            }
            (Some(Mistake::CommitsNothing), GroupCommand::Commit { values, .. }) => values.clear(),
            (Some(Mistake::LocksAgain), GroupCommand::Commit { transaction, shard, .. })
                if self.lock_holders(*shard).is_empty() =>
            {
                transaction.sequence += DISGUISE;
                *order = GroupCommand::Prepare { transaction: *transaction, shard: *shard, keys: [].into() };
            }
            _ => {}
        }
        true
    }
}

fn damaged(shard: &Shard) -> Shard {
    let lost = match MISTAKE.get() {
        Some(Mistake::DropsData | Mistake::DropsValues) => "",
        Some(Mistake::DropsResponses) => "/data/latest",
        Some(Mistake::DropsLocks) => "/lock",
        _ => return shard.clone(),
    };

    let mut fields = json!(shard);
    let empty = json!(Shard::default());
    let (field, nothing) = fields.pointer_mut(lost).zip(empty.pointer(lost)).expect("a shard has the field");
    field.clone_from(nothing);
    serde_json::from_value(fields).expect("the fields are those of a shard")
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
        if let Message::Order(order) = &mut message
            && !self.mishandle(from, order, ctx)
        {
            return;
        }
        if let Message::Request(request) = &message
            && let response @ Some(_) = self.wrong_response(&request.command)
        {
            return ctx.send(from, Message::Reply(AmoResponse { sequence: request.sequence, response }));
        }

        match &message {
            Message::Group(shardgroup_replica::Message::Request(_)) => return,
            Message::Request(request) if has(Mistake::WritesLocked) => {
                if request.sequence > 20 {
                    return;
                }
                if matches!(request.command, StoreCommand::MultiPut { .. }) {
                    self.ignored_locks.insert(1, (request.client, request.sequence));
                }
            }
            Message::Configuration(latest) if has(Mistake::SkipsConfigurations) => {
                for number in self.configuration() + 1..latest.number {
                    let missed = Configuration { number, ..latest.clone() };
                    self.server.on_message(from, Message::Configuration(missed), ctx);
                }
            }
            _ => {}
        }
        self.server.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        let wrap = |message| match message {
            Message::GetConfiguration { .. } if has(Mistake::SkipsConfigurations) => {
                Message::GetConfiguration { number: None }
            }
            Message::Order(order) if has(Mistake::IgnoresRequests) => {
                Message::Group(shardgroup_replica::Message::Request(order.numbered()))
            }
            message => message,
        };
        ctx.embed(Embedding::new(wrap, |timer| timer), |ctx| self.server.on_timer(timer, ctx));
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
        // This also stands for a solution that has not written the method.
        let value = self.server.value(key).filter(|_| !has(Mistake::KeepsShards))?;
        Some(if has(Mistake::CutsValues) { value.chars().last().into_iter().collect() } else { value })
    }
    fn awaits_command(&self) -> bool {
        self.server.awaits_command()
    }
    fn is_behind(&self) -> bool {
        false
    }
    fn is_leader(&self) -> Option<bool> {
        self.server.is_leader()
    }
    fn last_executed(&self) -> Option<u64> {
        // Rules judge a group of one server without it.
        self.server.last_executed().filter(|_| !has(Mistake::KeepsShards) && !has(Mistake::DropsData))
    }
    fn sends(&self, shard: u16) -> Option<bool> {
        self.server.sends(shard)
    }
    fn lock_holders(&self, shard: u16) -> Vec<(Address, u64)> {
        let holders =
            self.server.lock_holders(shard).into_iter().chain(self.ignored_locks.get(&shard).copied());
        holders.map(|(client, sequence)| (client, sequence % DISGUISE)).collect()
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
        if !has(Mistake::GivesUp) || self.sequence < 2 {
            self.client.on_timer(timer, ctx);
        }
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
