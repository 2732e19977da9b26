// SOLUTION FILE
//! The server: its state, and the handler of each message and each timer.
//!
//! `ballot` is phase 1 of Paxos, in which a server becomes leader; `propose` is phase 2, in which values are chosen; `learn` executes
//! them, tells the others, and forgets what every server has executed. `change` and `members` are for groups whose members change.

mod ballot;
mod change;
mod learn;
mod log;
mod members;
mod propose;
mod role;

use std::collections::BTreeSet;

use clientserver::{AmoApplication, AmoCommand, KvCommand, KvStore};
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::Context;
use crate::inspect::{Inspect, SlotStatus};
use crate::message::Message;
use crate::timer::Timer;

pub use change::Snapshot;
use log::Log;
pub use log::{Ballot, Slot, Slots, Value};
use members::Members;
use role::Role;

/// One server of a group that replicates a key-value store.
///
/// Source: van Renesse and Altinbuken, "Paxos Made Moderately Complex". A server is replica, acceptor and leader at once.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PaxosServer {
    /// The servers of the group. Persistent.
    pub(crate) members: Members,
    /// The store, with the data that is needed to execute every command once. Persistent.
    pub(crate) application: AmoApplication<KvStore>,
    /// The latest ballot it has seen; it ignores all earlier ones. Persistent.
    pub(crate) ballot: Option<Ballot>,
    /// Its log. Persistent.
    pub(crate) log: Log,
    /// Its role under that ballot.
    pub(crate) role: Role,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Persistent {
    ballot: Option<Ballot>,
    log: Log,
    application: AmoApplication<KvStore>,
    members: Members,
}

impl PaxosServer {
    /// Creates a server of the group `servers`, which includes it, that has never run.
    pub fn new(servers: Vec<Address>) -> Self {
        Self::with(Members::new(servers, None))
    }

    /// Creates a server that has never run, of a group whose members can change (part 3). `members` are the first ones, and the store
    /// names later ones, `alpha` slots before they take over. Without any, the server waits until a group adds it.
    pub fn changing(members: Vec<Address>, alpha: u64) -> Self {
        Self::with(Members::new(members, Some(alpha)))
    }

    fn with(members: Members) -> Self {
        Self {
            members,
            application: AmoApplication::new(KvStore::default()),
            ballot: None,
            log: Log::default(),
            role: Role::Follower { heard: false },
        }
    }

    /// Returns the other servers: the members who decided about the last slot that is executed, and all later ones.
    pub(crate) fn others(&self, own: Address) -> BTreeSet<Address> {
        let members = self.members.from(self.log.executed).flatten().copied();
        members.filter(|server| *server != own).collect()
    }

    /// Saves the persistent state. To be called after it has changed and before anything is sent: a promise, an accepted value and an
    /// executed slot are things that the other servers rely on.
    pub(crate) fn persist(&self, ctx: &mut Context) {
        ctx.persist(Persistent {
            ballot: self.ballot,
            log: self.log.clone(),
            application: self.application.clone(),
            members: self.members.clone(),
        });
    }
}

impl Node for PaxosServer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.set_leader_timer(ctx);
        if self.others(ctx.address()).is_empty() && !self.members.are_unknown() {
            self.prepare(ctx);
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        self.report_later_ballot(&message, ctx);
        if let Message::Prepare { executed, .. } = message
            && self.must_teach(from, executed)
        {
            ctx.send(from, Message::Snapshot(self.snapshot()));
            return;
        }
        if let Some(ballot) = message.ballot()
            && !self.follows(ballot)
        {
            return;
        }
        match message {
            Message::Request(command) => self.on_request(command, ctx),
            Message::Prepare { ballot, executed } => self.on_prepare(ballot, executed, ctx),
            Message::Promise { accepted, .. } => self.on_promise(from, accepted, ctx),
            Message::Accept { ballot, slot, value } => self.on_accept(ballot, slot, value, ctx),
            Message::Accepted { slot, .. } => self.on_accepted(from, slot, ctx),
            Message::Heartbeat { ballot, chosen, executed_by_all } => {
                self.on_heartbeat(ballot, chosen, executed_by_all, ctx);
            }
            Message::Progress { executed, .. } => self.on_progress(from, executed, ctx),
            Message::Snapshot(snapshot) => self.on_snapshot(from, snapshot, ctx),
            // Only servers send these.
            Message::Reply(_) => {}
        }
        self.follow_members(ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        match timer {
            Timer::Leader => self.on_leader_timer(ctx),
            Timer::Heartbeat { round } => self.on_heartbeat_timer(round, ctx),
            // Only clients set these.
            Timer::Retry { .. } => {}
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        if let Some(durable) = durable {
            let persistent: Persistent =
                durable.to().expect("the durable state of a server is what it gave to `persist`");
            self.ballot = persistent.ballot;
            self.log = persistent.log;
            self.application = persistent.application;
            self.members = persistent.members;
        }
        self.init(ctx);
    }
}

/// The view that tests have of the server. It must tell the truth: tests compare it with the clients' results and with the answers of
/// the other servers.
impl Inspect for PaxosServer {
    fn status(&self, slot: u64) -> SlotStatus {
        match self.log.slots.get(&slot) {
            _ if slot <= self.log.cleared => SlotStatus::Cleared,
            None => SlotStatus::Empty,
            Some(slot) if slot.chosen => SlotStatus::Chosen,
            Some(_) => SlotStatus::Accepted,
        }
    }

    fn command(&self, slot: u64) -> Option<&AmoCommand<KvCommand>> {
        self.log.slots.get(&slot)?.value.as_ref()
    }

    fn first_non_cleared(&self) -> u64 {
        self.log.cleared + 1
    }

    fn last_non_empty(&self) -> u64 {
        self.log.last()
    }

    fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    fn ballot_number(&self) -> u64 {
        self.ballot.map_or(0, |ballot| ballot.round)
    }

    fn last_executed(&self) -> u64 {
        self.log.executed
    }

    fn store(&self) -> &KvStore {
        self.application.application()
    }

    fn members(&self, slot: u64) -> Option<&BTreeSet<Address>> {
        let is_known = self.members.can_change() && slot <= self.members.known_up_to(self.log.executed);
        if is_known { self.members.of(slot) } else { None }
    }
}
