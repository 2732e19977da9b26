// SOLUTION FILE
//! The server: its state, and the handler of each message and each timer.
//!
//! `election`, `replication`, `commit` and `log` are Figure 2 of the Raft paper, and `persistence` says what of it survives a
//! crash (parts 2 to 4). Each later part has a file of its own: `snapshot` (5), `read` (6), `pre_vote`, `check_quorum` and
//! `transfer` (7), `membership` (8). `pipelining` is for servers that run as processes.

mod check_quorum;
mod commit;
mod election;
mod limits;
mod log;
mod membership;
mod persistence;
mod pipelining;
mod pre_vote;
mod read;
mod replication;
mod role;
mod snapshot;
mod transfer;

use clientserver::{AmoApplication, KvStore};
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::Context;
use crate::configuration::Configuration;
use crate::inspect::{EntryKind, EntryView, Inspect, Role, SnapshotView};
use crate::message::Message;
use crate::options::Options;
use crate::timer::Timer;

use log::Log;
pub use log::{Entry, Payload, Snapshot};
pub use membership::Membership;
use role::RoleData;

/// One server of a group that replicates a key-value store.
///
/// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", Figure 2, which names the fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RaftServer {
    /// All servers of the group, this one included; empty if the server waits until it is added to a group (part 8).
    /// Never changes.
    pub(crate) bootstrap: Configuration,
    /// The optional features of parts 5 to 8. Never changes.
    pub(crate) options: Options,
    /// The store, with the data that is needed to execute every command once.
    pub(crate) application: AmoApplication<KvStore>,
    /// The latest term it has seen. Persistent.
    pub(crate) current_term: u64,
    /// The candidate that has its vote in that term. Persistent.
    pub(crate) voted_for: Option<Address>,
    /// Its log. Persistent.
    pub(crate) log: Log,
    /// The highest index known to be committed.
    // Invariant: last_included_index <= last_applied == commit_index <= log.last_index() between events.
    pub(crate) commit_index: u64,
    /// The highest index applied to the store.
    pub(crate) last_applied: u64,
    /// Its role in that term, with the state that only this role needs.
    pub(crate) role: RoleData,
}

impl RaftServer {
    /// Creates a server of the group `servers`, which includes it, that has never run; or, if `servers` is empty, one that
    /// will be added to a group (part 8). It ignores those `options` that it does not support yet.
    pub fn new(servers: Vec<Address>, options: Options) -> Self {
        Self {
            bootstrap: Configuration::of(servers),
            options,
            application: AmoApplication::new(KvStore::default()),
            current_term: 0,
            voted_for: None,
            log: Log::default(),
            commit_index: 0,
            last_applied: 0,
            role: RoleData::Follower { timeouts_since_contact: None },
        }
    }

    /// Returns whether the server takes no notice of a message, not even of its term. (Part 7)
    fn ignores(&self, message: &Message) -> bool {
        match message {
            Message::Request(_) => self.is_transferring(),
            Message::RequestVote(request) => self.protects_leader_from(request),
            _ => false,
        }
    }

    /// Adopts a later term and becomes a follower in it. Returns whether `term` is one.
    pub(crate) fn observe_term(&mut self, term: u64) -> bool {
        let later = term > self.current_term;
        if later {
            self.current_term = term;
            self.voted_for = None;
            self.role = RoleData::Follower { timeouts_since_contact: None };
        }
        later
    }
}

impl Node for RaftServer {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.set_election_timer(ctx);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        if self.ignores(&message) {
            return;
        }
        // Figure 2, Rules for Servers, All Servers, second rule.
        let new_term = message.term().is_some_and(|term| self.observe_term(term));
        match message {
            Message::Request(command) if self.options.pipelining => self.on_pipelined_request(command, ctx),
            Message::Request(command) => self.on_request(command, ctx),
            // These handlers save a new term together with their own changes, before they reply.
            Message::RequestVote(request) => self.on_request_vote(from, &request, new_term, ctx),
            Message::AppendEntries(request) => self.on_append_entries(from, request, new_term, ctx),
            Message::InstallSnapshot(request) => self.on_install_snapshot(from, request, new_term, ctx),
            // A reply from a later term answers a question that a follower no longer asks.
            _ if new_term => self.persist(ctx),
            Message::RequestVoteReply(reply) => self.on_request_vote_reply(from, &reply, ctx),
            Message::AppendEntriesReply(reply) if self.options.pipelining => {
                self.on_pipelined_reply(from, &reply, ctx);
            }
            Message::AppendEntriesReply(reply) => self.on_append_entries_reply(from, &reply, ctx),
            Message::PreVote(request) => self.on_pre_vote(from, &request, ctx),
            Message::PreVoteReply(reply) => self.on_pre_vote_reply(from, &reply, ctx),
            Message::TimeoutNow(request) => self.on_timeout_now(&request, ctx),
            Message::AdminRequest(request) => self.on_admin_request(from, &request, ctx),
            Message::Compact(snapshot) => self.on_compact(snapshot, ctx),
            // Only servers send these.
            Message::Reply(_) | Message::AdminReply(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        match timer {
            Timer::Election => self.on_election_timer(ctx),
            Timer::Heartbeat { term } => self.on_heartbeat_timer(term, ctx),
            Timer::Flush => self.send_ahead(ctx),
            Timer::Save => self.save_sent(ctx),
            // Only clients set these.
            Timer::Retry { .. } => {}
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context) {
        self.restore(durable);
        self.init(ctx);
    }
}

/// The view that the tests of parts 2 and later have of the server. It must tell the truth: tests compare it with the
/// clients' results, with the log, and with the state of a restarted server.
impl Inspect for RaftServer {
    fn current_term(&self) -> u64 {
        self.current_term
    }

    fn voted_for(&self) -> Option<Address> {
        self.voted_for
    }

    fn role(&self) -> Role {
        match self.role {
            RoleData::Follower { .. } => Role::Follower,
            RoleData::PreCandidate { .. } => Role::PreCandidate,
            RoleData::Candidate { .. } => Role::Candidate,
            RoleData::Leader(_) => Role::Leader,
        }
    }

    fn commit_index(&self) -> u64 {
        self.commit_index
    }

    fn last_applied(&self) -> u64 {
        self.last_applied
    }

    fn last_index(&self) -> u64 {
        self.log.last_index()
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        let entry = self.log.get(index)?;
        let kind = match &entry.payload {
            Payload::Command(command) => EntryKind::Command(command),
            Payload::Noop => EntryKind::Noop,
            Payload::Membership(membership) => EntryKind::Configuration(&membership.configuration),
        };
        Some(EntryView { term: entry.term, kind })
    }

    fn store(&self) -> &KvStore {
        self.application.application()
    }

    fn first_index(&self) -> u64 {
        self.log.last_included_index() + 1
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        let snapshot = self.log.snapshot()?;
        Some(SnapshotView {
            last_included_index: snapshot.last_included_index,
            last_included_term: snapshot.last_included_term,
            configuration: snapshot.membership.as_ref().map(|membership| &membership.configuration),
        })
    }

    fn configuration(&self) -> Option<&Configuration> {
        self.log.memberships().next().map(|(_, membership)| &membership.configuration)
    }
}
