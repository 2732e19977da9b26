//! The server: a Raft server of lab 3 inside, and the time of leases around it.

use std::ops::RangeInclusive;
use std::time::Duration;

use etcd_raft::{
    Configuration, ELECTION_TIMEOUT, EntryKind, EntryView, HEARTBEAT_INTERVAL, Inspect, Message, RaftServer,
    Role, SnapshotView,
};
use etcd_store::{AmoApplication, AmoCommand, Caller, KvCommand, KvStore, Update};
use framework::testing::{ContextOf, Embedding};
use framework::{Address, Application, Durable, Node, TimerLength};
use serde::{Deserialize, Deserializer, Serialize};

use crate::members;
use crate::timer::Timer;

/// The time after which a leader asks again to end a lease whose time is over: Raft may have ignored the command.
const RETRY: Duration = Duration::from_secs(1);

/// The shortest time between two heartbeats.
const HEARTBEAT_MIN: Duration = Duration::from_millis(1);

/// The size of commands at which a message takes no further entry. Encoding a whole backlog would delay heartbeats.
const MESSAGE_MAX: usize = 1 << 20;

/// The sender of a signal: after any message from it, a server limits the size of its messages until it restarts.
///
/// A signal is a recorded event, so runs that were recorded without the limit still replay.
pub const LIMIT_MESSAGES: Address = Address::named("limit-messages");

/// The sender of a signal: on any message from it, a server takes a snapshot. Only its process knows the size of its log in bytes.
pub const TAKE_SNAPSHOT: Address = Address::named("take-snapshot");

/// A server of the Raft lab that can be inside an [`EtcdServer`].
pub trait Replica: Node + Inspect {
    /// Returns the message with which a client gives a command.
    fn request(command: AmoCommand<KvCommand>) -> Self::Message;

    /// Drops the log entries of a message from the first command that does not fit. By default all stay.
    fn limit(_message: &mut Self::Message, _fits: &mut dyn FnMut(&KvCommand) -> bool) {}

    /// Replaces its applied entries by a snapshot now. By default it waits until `snapshot_every` says so.
    fn shrink(&mut self, _ctx: &mut ContextOf<Self>) {}

    /// Returns what it handles in place of a message: a proposal is [compared](members::compare) first. By default it knows no proposals.
    fn admit(&self, _from: Address, message: Self::Message) -> Option<Self::Message> {
        Some(message)
    }
}

/// Optional functions of a [`RaftServer`]. Public functions of its own with these names take their place.
pub trait Optional: Node {
    /// See [`Replica::limit`].
    fn limit_message_size(_message: &mut Self::Message, _fits: &mut dyn FnMut(&KvCommand) -> bool) {}

    /// See [`Replica::shrink`].
    fn snapshot_on_demand(&mut self, _ctx: &mut ContextOf<Self>) {}

    /// Returns whether its store has executed a command; see [`EtcdServer::store_with_log`].
    fn store_has_executed(&self, _command: &AmoCommand<KvCommand>) -> bool {
        false
    }
}

impl Optional for RaftServer {}

impl Replica for RaftServer {
    fn request(command: AmoCommand<KvCommand>) -> Message {
        Message::Request(command)
    }

    fn limit(message: &mut Message, fits: &mut dyn FnMut(&KvCommand) -> bool) {
        Self::limit_message_size(message, fits);
    }

    fn shrink(&mut self, ctx: &mut ContextOf<Self>) {
        self.snapshot_on_demand(ctx);
    }

    fn admit(&self, from: Address, message: Message) -> Option<Message> {
        match message {
            // A Raft may relay replies between its servers.
            Message::AdminReply(proposal) if from.label() != "server" => {
                members::compare(self, proposal).map(Message::AdminRequest)
            }
            other => Some(other),
        }
    }
}

/// A server of a replicated store with leases.
///
/// Only a leader counts the time of leases, from the moment at which it learns that the time began; a new leader gives each lease its
/// whole time again. It ends none by itself: when the time of a lease is over, it gives a command, which all stores execute. The
/// command has no effect if the lease was kept alive in the meantime, also through another leader.
///
/// Source: etcd, `server/lease/lessor.go`, where a keep-alive is known to the leader only.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct EtcdServer<R: Replica = RaftServer> {
    raft: R,
    /// The time that Raft waits for its leader, instead of [`ELECTION_TIMEOUT`]. Never changes.
    election_timeout: RangeInclusive<Duration>,
    /// While it leads, the leases of which it counts the time.
    clock: Option<Clock>,
    /// Whether it got [`LIMIT_MESSAGES`].
    #[serde(deserialize_with = "false_if_missing")]
    is_limited: bool,
}

/// Reads the last field of a server, which those in older traces lack.
fn false_if_missing<'de, D: Deserializer<'de>>(field: D) -> Result<bool, D::Error> {
    Ok(bool::deserialize(field).unwrap_or(false))
}

/// The time of leases as a leader counts it.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Clock {
    /// The term in which it leads.
    term: u64,
    /// The newest renewal for which a timer was set. All earlier ones have one, too.
    renewal: u64,
    /// The number of commands that it gave.
    commands: u32,
}

impl<R: Replica> EtcdServer<R> {
    /// Puts a new Raft server into a new server. It waits so long for its leader, whose heartbeats come three times as often.
    pub fn new(raft: R, election_timeout: RangeInclusive<Duration>) -> Self {
        Self { raft, election_timeout, clock: None, is_limited: false }
    }

    /// Returns whether it leads, as far as it knows.
    pub fn is_leader(&self) -> bool {
        self.raft.role() == Role::Leader
    }

    /// Lets Raft handle an event, and then begins the time of leases that are new or were kept alive.
    fn embed(&mut self, ctx: &mut ContextOf<Self>, run: impl FnOnce(&mut R, &mut ContextOf<R>)) {
        let (election, heartbeat) = (&self.election_timeout, HEARTBEAT_INTERVAL.into());
        let length = |length: TimerLength| match length {
            length if length == ELECTION_TIMEOUT.into() => election.clone().into(),
            length if length == heartbeat => (*election.start() / 3).max(HEARTBEAT_MIN).into(),
            length => length,
        };
        let limited = |mut message| {
            if self.is_limited {
                let mut size = 0;
                R::limit(&mut message, &mut |command| {
                    let fits = size < MESSAGE_MAX;
                    size += command.size();
                    fits
                });
            }
            message
        };
        let embedding = Embedding::new(limited, Timer::Raft).lengths(length);
        ctx.embed(embedding, |ctx| run(&mut self.raft, ctx));
        if !self.is_leader() {
            self.clock = None;
            return;
        }
        let term = self.raft.current_term();
        let clock = self.clock.take().filter(|clock| clock.term == term);
        let clock = self.clock.insert(clock.unwrap_or(Clock { term, renewal: 0, commands: 0 }));
        for (id, lease) in self.raft.store().leases().renewed_after(clock.renewal) {
            clock.renewal = lease.renewal;
            let time = Duration::from_secs(lease.ttl.unsigned_abs());
            ctx.set_timer(Timer::Lease { id, renewal: lease.renewal, term }, time);
        }
    }

    /// Gives the command to end a lease, if this is the leader that has counted all of its time.
    fn on_lease_timer(&mut self, id: i64, renewal: u64, term: u64, ctx: &mut ContextOf<Self>) {
        let is_over = self.raft.store().leases().get(id).is_some_and(|lease| lease.renewal == renewal);
        let Some(clock) = self.clock.as_mut().filter(|clock| clock.term == term && is_over) else { return };
        clock.commands += 1;
        // A server leads once in a term, so these numbers never repeat, and no crash makes them smaller.
        let sequence = (term << 32) | u64::from(clock.commands);
        let update = Update::Expire { id, renewal };
        let command = KvCommand::Update { update, caller: Caller::Server };
        let request = R::request(AmoCommand { client: ctx.address(), sequence, command });
        ctx.set_timer(Timer::Lease { id, renewal, term }, RETRY);
        self.embed(ctx, |raft, ctx| raft.on_message(ctx.address(), request, ctx));
    }
}

impl EtcdServer {
    /// Returns the store as it would be if the whole log were committed.
    ///
    /// A log may have a command twice. A copy of one that a snapshot contains is recognized only by [`Optional::store_has_executed`].
    pub fn store_with_log(&self) -> KvStore {
        let mut store = AmoApplication::new(self.store().clone());
        for index in self.last_applied() + 1..=self.last_index() {
            if let Some(EntryView { kind: EntryKind::Command(command), .. }) = self.entry(index)
                && !self.raft.store_has_executed(command)
            {
                store.execute(command);
            }
        }
        store.application().clone()
    }
}

impl<R: Replica> Node for EtcdServer<R> {
    type Message = R::Message;
    type Timer = Timer<R::Timer>;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.embed(ctx, R::init);
    }

    fn on_message(&mut self, from: Address, message: R::Message, ctx: &mut ContextOf<Self>) {
        if from == LIMIT_MESSAGES {
            self.is_limited = true;
        } else if from == TAKE_SNAPSHOT {
            self.embed(ctx, R::shrink);
        } else if let Some(message) = self.raft.admit(from, message) {
            self.embed(ctx, |raft, ctx| raft.on_message(from, message, ctx));
        }
    }

    fn on_timer(&mut self, timer: Timer<R::Timer>, ctx: &mut ContextOf<Self>) {
        match timer {
            Timer::Raft(timer) => self.embed(ctx, |raft, ctx| raft.on_timer(timer, ctx)),
            Timer::Lease { id, renewal, term } => self.on_lease_timer(id, renewal, term, ctx),
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        self.embed(ctx, |raft, ctx| raft.recover(durable, ctx));
    }
}

/// The answers are those of the Raft server inside.
impl<R: Replica> Inspect for EtcdServer<R> {
    fn current_term(&self) -> u64 {
        self.raft.current_term()
    }

    fn voted_for(&self) -> Option<Address> {
        self.raft.voted_for()
    }

    fn role(&self) -> Role {
        self.raft.role()
    }

    fn commit_index(&self) -> u64 {
        self.raft.commit_index()
    }

    fn last_applied(&self) -> u64 {
        self.raft.last_applied()
    }

    fn first_index(&self) -> u64 {
        self.raft.first_index()
    }

    fn last_index(&self) -> u64 {
        self.raft.last_index()
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.raft.entry(index)
    }

    fn store(&self) -> &KvStore {
        self.raft.store()
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.raft.snapshot()
    }

    fn configuration(&self) -> Option<&Configuration> {
        self.raft.configuration()
    }
}
