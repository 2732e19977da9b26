// INSTRUCTOR ONLY
//! Part 9 without promises: votes are free, and a new leader commits nothing until all earlier leases are over.
//!
//! A round that a majority confirms in the leader's term shows that no later leader was elected when the round began. So every
//! later leader starts its wait after the lease of that round has started. Restarts, transfers and membership changes need no rule.

use std::collections::BTreeSet;
use std::time::Duration;

use clientserver::{KvCommand, KvStore};
use framework::{Address, Context, Durable, Node};
use raft::{Configuration, Design, EntryView, Inspect, Options, Role, SnapshotView};
use serde::{Deserialize, Serialize};

use super::super::message::{Message, Timer};
use super::super::{Flaw, Variant, VariantClient};
use super::{Phase, VariantServer};

/// More than two ticks.
const LEASE: Duration = Duration::from_millis(225);

/// The least that [`raft::CLOCK_DRIFT`] allows, to a microsecond.
const EMBARGO: Duration = Duration::from_micros(275_001);

type Ctx = Context<Message, Timer>;

/// A design with leases.
#[derive(Clone, Copy, Debug)]
pub struct WaitsOut(pub Variant);

impl Design for WaitsOut {
    type Server = WaitingServer;
    type Client = VariantClient;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> WaitingServer {
        let server = VariantServer { embargo: true, ..self.0.server(own, members, options) };
        WaitingServer { server, led: None, rounds: 0, asked: None, held: None }
    }

    fn client(&self, servers: &[Address]) -> VariantClient {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        self.0.timeouts()
    }
}

/// It cancels no lease, and recognizes stale ones by their term.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WaitingServer {
    server: VariantServer,
    /// The term in which it leads.
    led: Option<u64>,
    /// The number of rounds in that term.
    rounds: u64,
    /// The servers that have confirmed the latest round, while they are too few.
    asked: Option<BTreeSet<Address>>,
    /// The round whose lease it holds.
    held: Option<u64>,
}

impl WaitingServer {
    fn follow_role(&mut self, ctx: &mut Ctx) {
        let led = matches!(self.server.phase, Phase::Leader(_)).then_some(self.server.saved.term);
        if std::mem::replace(&mut self.led, led) != led {
            (self.server.embargo, self.rounds, self.asked, self.held) = (true, 0, None, None);
            ctx.cancel_timer(Timer::Embargo);
            if led.is_some() {
                self.server.embargo = !self.server.has(Flaw::WaitsInVain);
                ctx.set_wait(
                    Timer::Embargo,
                    if self.server.has(Flaw::WaitsBriefly) { LEASE } else { EMBARGO },
                );
            }
        }
    }

    fn ask(&mut self, ctx: &mut Ctx) {
        let Some(term) = self.led else { return };
        if self.asked.is_none() {
            self.rounds += 1;
            self.asked = Some(BTreeSet::new());
            ctx.set_lease(Timer::Lease { term, round: self.rounds }, LEASE);
        }
        let others = self.server.voters().into_iter().filter(|voter| *voter != self.server.own);
        others.for_each(|voter| ctx.send(voter, Message::Probe { term, round: self.rounds }));
        self.confirm(self.server.own);
    }

    fn confirm(&mut self, voter: Address) {
        let Some(asked) = &mut self.asked else { return };
        asked.insert(voter);
        if self.server.is_quorum(|server| asked.contains(&server)) {
            (self.asked, self.held) = (None, Some(self.rounds));
        }
    }

    fn may_read(&self) -> bool {
        self.held.is_some() && self.server.knows_commit_index() && self.server.applied == self.server.commit
    }
}

impl Node for WaitingServer {
    type Message = Message;
    type Timer = Timer;

    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Ctx) {
        self.server.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Probe { term, round } if term >= self.server.saved.term => {
                ctx.send(from, Message::ProbeReply { term, round });
            }
            Message::ProbeReply { term, round } if (Some(term), round) == (self.led, self.rounds) => {
                self.confirm(from);
            }
            Message::Request(read) if matches!(read.command, KvCommand::Get { .. }) && self.may_read() => {
                self.server.run(ctx, |server, out| server.answer_read(&read, out));
            }
            other => self.server.on_message(from, other, ctx),
        }
        self.follow_role(ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx) {
        match timer {
            Timer::Lease { term, round } if Some(term) == self.led => {
                self.held.take_if(|held| *held == round);
                self.asked.take_if(|_| self.rounds == round);
            }
            Timer::Lease { .. } => {}
            Timer::Embargo => self.server.run(ctx, |server, out| {
                server.embargo = false;
                server.commit_entries_of_majority(out);
            }),
            Timer::Tick | Timer::Apply | Timer::Retry { .. } => {
                self.server.on_timer(timer, ctx);
                self.follow_role(ctx);
                self.ask(ctx);
            }
        }
        self.follow_role(ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Ctx) {
        self.server.recover(durable, ctx);
    }
}

impl Inspect for WaitingServer {
    fn current_term(&self) -> u64 {
        self.server.current_term()
    }
    fn voted_for(&self) -> Option<Address> {
        self.server.voted_for()
    }
    fn role(&self) -> Role {
        self.server.role()
    }
    fn commit_index(&self) -> u64 {
        self.server.commit_index()
    }
    fn last_applied(&self) -> u64 {
        self.server.last_applied()
    }
    fn first_index(&self) -> u64 {
        self.server.first_index()
    }
    fn last_index(&self) -> u64 {
        self.server.last_index()
    }
    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.server.entry(index)
    }
    fn store(&self) -> &KvStore {
        self.server.store()
    }
    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.server.snapshot()
    }
    fn configuration(&self) -> Option<&Configuration> {
        self.server.configuration()
    }
}
