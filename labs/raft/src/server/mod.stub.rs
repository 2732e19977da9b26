//! The server: its state, and the handler of each message and each timer.
#![allow(unused)] // Remove this line when you start.

use clientserver::{AmoApplication, KvStore};
use framework::{Address, Application, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::Context;
use crate::configuration::Configuration;
use crate::inspect::{EntryView, Inspect, Role, SnapshotView};
use crate::message::Message;
use crate::options::Options;
use crate::timer::Timer;

/// One server of a group that replicates a key-value store.
///
/// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", Figure 2, which names the fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RaftServer {
    /// All servers of the group, this one included; empty if the server waits until it is added to a group (part 8).
    /// Never changes.
    pub(crate) servers: Vec<Address>,
    /// The optional features of parts 5 to 8. Never changes.
    pub(crate) options: Options,
    /// The store, with the data that is needed to execute every command once.
    pub(crate) application: AmoApplication<KvStore>,
    // Your fields: Figure 2, State. `Role` cannot be one of them: define an enum of your own, and derive `Serialize` and `Deserialize`.
}

impl RaftServer {
    /// Creates a server of the group `servers`, which includes it, that has never run; or, if `servers` is empty, one that
    /// will be added to a group (part 8). It ignores those `options` that it does not support yet.
    pub fn new(servers: Vec<Address>, options: Options) -> Self {
        Self { servers, options, application: AmoApplication::new(KvStore::default()) }
    }
}

impl Node for RaftServer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        // In part 1 the only server needs no election. From part 2 on every server has a timer, and this condition goes.
        if self.servers.len() > 1 || self.options != Options::default() {
            todo!("part 2: set the election timer (docs/part2.md; Figure 2, Rules for Servers, Followers)");
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Request(command) => {
                todo!("part 1: execute the command and reply (docs/part1.md, \"The server\")")
            }
            Message::AdminRequest(request) => {
                todo!("part 7: transfer leadership (docs/part7.md; dissertation, section 3.10)")
            }
            // Only servers send these.
            Message::Reply(_) | Message::AdminReply(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        match timer {
            // Part 2: your timers.
            // Only clients set these.
            Timer::Retry { .. } => {}
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        todo!("part 4: restore the persisted state (docs/part4.md; Figure 2, State; section 5.5)");
        self.init(ctx);
    }
}

/// The view that the tests of parts 2 and later have of the server. It must tell the truth: tests compare it with the
/// clients' results, with the log, and with the state of a restarted server.
impl Inspect for RaftServer {
    fn current_term(&self) -> u64 {
        0 // Part 2.
    }

    fn voted_for(&self) -> Option<Address> {
        None // Part 2.
    }

    fn role(&self) -> Role {
        Role::Follower // Part 2.
    }

    fn commit_index(&self) -> u64 {
        0 // Part 3.
    }

    fn last_applied(&self) -> u64 {
        0 // Part 3.
    }

    fn last_index(&self) -> u64 {
        0 // Part 3.
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        None // Part 3.
    }

    fn store(&self) -> &KvStore {
        self.application.application()
    }

    fn first_index(&self) -> u64 {
        1 // Part 5.
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        None // Part 5.
    }

    fn configuration(&self) -> Option<&Configuration> {
        None // Part 8.
    }
}

/// Your own methods of a configuration, such as whether some servers are a majority of it. That type belongs to the course's crate, so
/// `impl Configuration` does not compile. Declare them in this trait, and write them in the `impl` below.
#[expect(dead_code, reason = "part 8: remove this line once you use the trait")]
pub(crate) trait ConfigurationExt {}

impl ConfigurationExt for Configuration {}
