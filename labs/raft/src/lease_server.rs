// SOLUTION FILE
//! Part 9: a server that answers reads from a lease. It wraps the server of parts 1 to 8. (Ongaro's dissertation, section 6.4.1)
//!
//! The leader starts a round by setting a lease timer and asking the voters for a promise. A follower promises to take no part
//! in an election for a wait that is longer than the lease on any two clocks. The wait begins after the lease, so it ends after
//! it. A later leader needs a vote from every majority of this leader's latest configuration, so none is elected while a round
//! with such a majority has not expired. The leader itself needs no promise: a vote or a crash ends its term of office, and with it the lease.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clientserver::{AmoCommand, AmoResponse, KvCommand};
use framework::{Address, Application, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::inspect::{Inspect, Role};
use crate::leased::{CLOCK_DRIFT, LeaseContext, with_raft_context};
use crate::message::Message;
use crate::server::RaftServer;
use crate::timer::Timer;

/// The length of a lease: more than two heartbeats, so that one may be lost.
const LEASE: Duration = Duration::from_millis(120);

/// Returns the length of a promise. On the fastest clock it still outlasts a lease on the slowest.
fn promise_length() -> Duration {
    let (fastest, slowest) = (1_000_000 + CLOCK_DRIFT.as_ppm(), 1_000_000 - CLOCK_DRIFT.as_ppm());
    let tie = LEASE * fastest / slowest;
    Duration::from_millis(tie.as_millis() as u64 + 1)
}

/// The messages of part 9.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeaseMessage {
    /// A message of the earlier parts.
    Raft(Message),
    /// From a leader to the other voters: it asks for their promises.
    Renew {
        /// The leader's term.
        term: u64,
        /// The number of the round in that term.
        round: u64,
    },
    /// The answer of a follower that promises.
    Promise {
        /// The term of the request.
        term: u64,
        /// Its round.
        round: u64,
    },
}

/// The timers of part 9.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeaseTimer {
    /// A timer of the earlier parts.
    Raft(Timer),
    /// A lease: the promises of a round no longer count.
    Expiry {
        /// The round.
        round: u64,
    },
    /// A wait: the server's latest promise has ended.
    Release,
}

/// A server whose leader answers reads without a round trip while it holds a lease.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeaseServer {
    /// The server of the earlier parts. Tests inspect it.
    pub(crate) raft: RaftServer,
    /// Whether a leader may still count on its promise.
    promised: bool,
    /// Its rounds, while it leads.
    lease: Option<Lease>,
}

/// The rounds of a leader in one term.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Lease {
    term: u64,
    /// The number of the latest round; 0 before the first.
    latest: u64,
    /// The servers that have promised in each round that has not expired, the leader included. At most two rounds.
    rounds: BTreeMap<u64, BTreeSet<Address>>,
    /// Whether a transfer has begun in this term. Its `TimeoutNow` overrides all promises, and may arrive at any later time.
    surrendered: bool,
}

impl Lease {
    /// Forgets the rounds before `first`.
    fn drop_before(&mut self, first: u64, ctx: &mut LeaseContext) {
        let kept = self.rounds.split_off(&first);
        for round in std::mem::replace(&mut self.rounds, kept).into_keys() {
            ctx.cancel_timer(LeaseTimer::Expiry { round });
        }
    }
}

impl LeaseServer {
    /// Wraps a server that has never run.
    pub fn new(raft: RaftServer) -> Self {
        Self { raft, promised: false, lease: None }
    }

    /// Runs a handler of the wrapped server, and adapts the lease to its role.
    fn pass_on(
        &mut self,
        ctx: &mut LeaseContext,
        handler: impl FnOnce(&mut RaftServer, &mut crate::Context),
    ) {
        with_raft_context(ctx, |ctx| handler(&mut self.raft, ctx));
        let led = self.raft.leader().map(|_| self.raft.current_term);
        if let Some(mut over) = self.lease.take_if(|lease| Some(lease.term) != led) {
            over.drop_before(u64::MAX, ctx);
        }
        if let Some(term) = led.filter(|_| self.lease.is_none()) {
            self.lease = Some(Lease { term, ..Lease::default() });
            self.renew(ctx);
        }
        if let Some(lease) = self.lease.as_mut().filter(|_| self.raft.is_transferring()) {
            lease.surrendered = true;
            lease.drop_before(u64::MAX, ctx);
        }
    }

    /// Starts a round, or repeats the request of one that still lacks a majority.
    fn renew(&mut self, ctx: &mut LeaseContext) {
        let voters = self.raft.other_voters(ctx.address());
        // A server that is alone answers at once without a lease.
        let Some(lease) = self.lease.as_mut().filter(|lease| !lease.surrendered && !voters.is_empty()) else {
            return;
        };
        let latest = lease.rounds.get(&lease.latest);
        if latest.is_none_or(|promised| self.raft.is_majority(|server| promised.contains(server))) {
            lease.drop_before(lease.latest, ctx);
            lease.latest += 1;
            lease.rounds.insert(lease.latest, BTreeSet::from([ctx.address()]));
            // The lease counts from now: a reply does not say how long ago its promise began.
            ctx.set_lease(LeaseTimer::Expiry { round: lease.latest }, LEASE);
        }
        ctx.broadcast(&voters, &LeaseMessage::Renew { term: lease.term, round: lease.latest });
    }

    fn on_renew(&mut self, leader: Address, term: u64, round: u64, ctx: &mut LeaseContext) {
        // A server in a later term may have voted already, and a pre-candidate is about to.
        if term == self.raft.current_term && self.raft.role() == Role::Follower {
            self.promise(ctx);
            ctx.send(leader, LeaseMessage::Promise { term, round });
        }
    }

    /// Starts a promise, in place of an earlier one.
    fn promise(&mut self, ctx: &mut LeaseContext) {
        self.promised = true;
        ctx.reset_wait(LeaseTimer::Release, promise_length());
    }

    fn on_promise(&mut self, voter: Address, term: u64, round: u64) {
        let lease = self.lease.as_mut().filter(|lease| lease.term == term);
        if let Some(promised) = lease.and_then(|lease| lease.rounds.get_mut(&round)) {
            promised.insert(voter);
        }
    }

    /// Returns whether it may answer a read from its store. Majorities are counted anew for each read, since the
    /// configuration may have changed.
    fn may_read(&self) -> bool {
        let mut rounds = self.lease.iter().flat_map(|lease| lease.rounds.values());
        self.raft.knows_committed_entries()
            && rounds.any(|promised| self.raft.is_majority(|server| promised.contains(server)))
    }

    fn read(&self, command: &AmoCommand<KvCommand>, ctx: &mut LeaseContext) {
        let response = self.raft.store().clone().execute(&command.command);
        let reply = Message::Reply(AmoResponse { sequence: command.sequence, response });
        ctx.send(command.client, LeaseMessage::Raft(reply));
    }

    /// Returns whether its promise makes it ignore a message. A leader that asks for an election has given up its lease.
    fn is_bound_to_ignore(&self, message: &Message) -> bool {
        self.promised
            && match message {
                Message::RequestVote(request) => !request.transfer,
                Message::PreVote(_) => true,
                _ => false,
            }
    }
}

impl Node for LeaseServer {
    type Message = LeaseMessage;
    type Timer = LeaseTimer;

    fn init(&mut self, ctx: &mut LeaseContext) {
        self.pass_on(ctx, RaftServer::init);
    }

    fn on_message(&mut self, from: Address, message: LeaseMessage, ctx: &mut LeaseContext) {
        match message {
            LeaseMessage::Renew { term, round } => self.on_renew(from, term, round, ctx),
            LeaseMessage::Promise { term, round } => self.on_promise(from, term, round),
            LeaseMessage::Raft(Message::Request(command))
                if self.raft.needs_no_entry(&command) && self.may_read() =>
            {
                self.read(&command, ctx);
            }
            LeaseMessage::Raft(message) if self.is_bound_to_ignore(&message) => {}
            // Without a lease, a read takes the path of part 6.
            LeaseMessage::Raft(message) => self.pass_on(ctx, |raft, ctx| raft.on_message(from, message, ctx)),
        }
    }

    fn on_timer(&mut self, timer: LeaseTimer, ctx: &mut LeaseContext) {
        match timer {
            LeaseTimer::Expiry { round } => {
                if let Some(lease) = &mut self.lease {
                    lease.rounds.remove(&round);
                }
            }
            LeaseTimer::Release => self.promised = false,
            // A candidate votes for itself.
            LeaseTimer::Raft(Timer::Election) if self.promised && self.raft.role() == Role::Follower => {
                with_raft_context(ctx, |ctx| self.raft.set_election_timer(ctx));
            }
            LeaseTimer::Raft(timer) => {
                let is_heartbeat =
                    matches!(timer, Timer::Heartbeat { term } if term == self.raft.current_term);
                self.pass_on(ctx, |raft, ctx| raft.on_timer(timer, ctx));
                if is_heartbeat {
                    self.renew(ctx);
                }
            }
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut LeaseContext) {
        self.pass_on(ctx, |raft, ctx| raft.recover(durable, ctx));
        // It may have promised just before the crash. Waiting once is cheaper than saving every promise.
        self.promise(ctx);
    }
}
