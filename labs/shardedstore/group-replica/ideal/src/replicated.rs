//! A stand-in for the replicated log of lab 3, which `cargo lab choose ideal` builds this lab on.
//!
//! It has no consensus: the first server of a group leads forever, and executes each command at once. So it works only as long as that
//! server is reachable, which the tests grant it. It exports the same names as `labs/raft/src/replicated.rs`.

use std::time::Duration;

use clientserver::{AmoApplication, AmoCommand, AmoResponse, KvCommand, KvResponse, KvStore};
use framework::{Address, Application, Client, Durable, Node};
use serde::{Deserialize, Serialize};

/// Whether this is the stand-in, whose first server must not be cut off.
pub const IS_IDEAL: bool = true;

/// The interval of every node's timer.
const TICK: Duration = Duration::from_millis(50);

/// The context of these nodes' handlers.
pub type Context = framework::Context<Message, Timer>;

/// The messages of a group and its clients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Message {
    /// A command for the leader.
    Request(AmoCommand<KvCommand>),
    /// Its response.
    Reply(AmoResponse<KvResponse>),
    /// The leader's store, for the other servers.
    Copy(Box<Contents>),
}

/// The only timer, which every node has all the time.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// It repeats what may have been lost.
    Tick,
}

/// A store, after some commands.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Contents {
    executed: u64,
    application: AmoApplication<KvStore>,
}

/// A server of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Replica {
    servers: Vec<Address>,
    leads: bool,
    contents: Contents,
}

/// Creates a server of the group `servers`, which includes it, that has never run.
pub fn replica(servers: Vec<Address>) -> Replica {
    let contents = Contents { executed: 0, application: AmoApplication::new(KvStore::default()) };
    Replica { servers, leads: false, contents }
}

/// Returns whether a server leads. The others ignore commands.
pub fn leads(replica: &Replica) -> bool {
    replica.leads
}

/// Returns the number of commands that a server's store reflects.
pub fn last_executed(replica: &Replica) -> u64 {
    replica.contents.executed
}

/// Returns whether a server has commands that it has not executed. This one saves only what it has executed.
pub fn is_behind(_: &Replica) -> bool {
    false
}

/// Returns whether a leader needs a new command to finish the log of its predecessor. Only Raft's does.
pub fn awaits_command(_: &Replica) -> bool {
    false
}

/// Returns the store of a server, as of that command.
pub fn store(replica: &Replica) -> &KvStore {
    replica.contents.application.application()
}

impl Replica {
    fn send_copies(&self, ctx: &mut Context) {
        for follower in self.servers.iter().skip(1) {
            ctx.send(*follower, Message::Copy(Box::new(self.contents.clone())));
        }
    }
}

impl Node for Replica {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.leads = self.servers.first() == Some(&ctx.address());
        ctx.set_timer(Timer::Tick, TICK);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Request(command) if self.leads => {
                let is_new = !self.contents.application.already_executed(&command);
                let response = self.contents.application.execute(&command);
                if is_new {
                    self.contents.executed += 1;
                    ctx.persist(self.contents.clone());
                }
                if let Some(response) = response {
                    ctx.send(command.client, Message::Reply(response));
                }
            }
            Message::Copy(contents) if contents.executed > self.contents.executed => {
                self.contents = *contents
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, _: Timer, ctx: &mut Context) {
        ctx.set_timer(Timer::Tick, TICK);
        if self.leads {
            self.send_copies(ctx);
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        if let Some(durable) = durable {
            self.contents = durable.to().expect("it persists nothing else");
        }
        self.init(ctx);
    }
}

/// A client of a group. It polls the leader until it has a response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplicaClient {
    leader: Option<Address>,
    command: Option<AmoCommand<KvCommand>>,
    reply: Option<AmoResponse<KvResponse>>,
}

impl ReplicaClient {
    /// Creates a client of these servers.
    pub fn new(servers: Vec<Address>) -> Self {
        Self { leader: servers.first().copied(), command: None, reply: None }
    }

    fn poll(&self, ctx: &mut Context) {
        if let (Some(leader), Some(command), None) = (self.leader, &self.command, self.response()) {
            ctx.send(leader, Message::Request(command.clone()));
        }
    }
}

impl Client for ReplicaClient {
    type Command = KvCommand;
    type Response = KvResponse;

    fn send_command(&mut self, command: KvCommand, ctx: &mut Context) {
        let sequence = self.command.as_ref().map_or(1, |last| last.sequence + 1);
        self.command = Some(AmoCommand { client: ctx.address(), sequence, command });
        self.poll(ctx);
    }

    fn response(&self) -> Option<KvResponse> {
        let (command, reply) = self.command.as_ref().zip(self.reply.as_ref())?;
        (reply.sequence == command.sequence).then(|| reply.response.clone())
    }
}

impl Node for ReplicaClient {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        ctx.set_timer(Timer::Tick, TICK);
    }

    fn on_message(&mut self, _: Address, message: Message, _: &mut Context) {
        if let Message::Reply(reply) = message {
            self.reply = self.reply.take().into_iter().chain([reply]).max_by_key(|reply| reply.sequence);
        }
    }

    fn on_timer(&mut self, _: Timer, ctx: &mut Context) {
        ctx.set_timer(Timer::Tick, TICK);
        self.poll(ctx);
    }
}
