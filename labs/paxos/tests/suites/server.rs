// INSTRUCTOR ONLY
//! Other correct designs: another implementation of multi-decree Paxos, in several variants.
//!
//! It shares no code with the reference. Ballots are plain numbers; a handler collects its messages, then saves the changes, then
//! sends; servers count ticks of one timer; who lacks commands asks for them; and each server finds out by itself what all have
//! executed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::OnceLock;
use std::time::Duration;

use clientserver::{AmoApplication, AmoCommand, AmoResponse, KvCommand, KvResponse, KvStore};
use framework::{Address, Application, Context, Durable, Node};
use paxos::{Design, Inspect, Reconfigurable, SlotStatus, members};
use serde::{Deserialize, Serialize};

use crate::client::Asking;

/// The members, each set with the first slot that it decides about.
type Members = BTreeMap<u64, BTreeSet<Address>>;

/// The choices of a design.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Choices {
    /// A leader sends chosen commands at once, and not only to servers that ask.
    tells_at_once: bool,
    /// A leader proposes a new command only when all earlier ones are chosen.
    one_at_a_time: bool,
    /// A client asks one server, which forwards the command to the leader.
    forwards: bool,
    /// A message of an old ballot is answered with the new one.
    refuses: bool,
    /// A candidate repeats its request under the same ballot until it sees a later one.
    keeps_ballot: bool,
    /// Every server starts phase 1 in `init`.
    starts_at_once: bool,
    /// The leader and the acceptor of a server talk through the network, as the processes of *Paxos Made Moderately Complex* do.
    separate_roles: bool,
    /// Every server answers the client, and not only the leader.
    all_reply: bool,
    /// A new leader that finds nothing to propose begins with a no-op.
    begins_with_noop: bool,
    /// A leader of a fixed group repeats its proposals only when a client asks.
    resends_on_request: bool,
    /// With separate roles: what is chosen is saved only together with a promise, a vote or a report of progress.
    saves_lazily: bool,
    /// A server of a changing group forgets a slot in the handler that executes it.
    forgets_at_once: bool,
    /// Wrong: a promise has only the commands that are known to be chosen.
    hides_accepted: bool,
    /// Wrong: a new leader looks only at its own log.
    ignores_promises: bool,
    /// Wrong: a candidate counts the promises for its earlier ballots.
    counts_old_promises: bool,
}

type Command = AmoCommand<KvCommand>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    ballot: u64,
    command: Option<Command>,
    chosen: bool,
}

type Entries = BTreeMap<u64, Entry>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    Request(Command),
    Reply(AmoResponse<KvResponse>),
    /// The ballot, and the last slot that the sender has executed.
    Prepare(u64, u64),
    Promise(u64, Entries),
    Accept(u64, u64, Option<Command>),
    Accepted(u64, u64),
    Refuse(u64),
    Chosen(u64, Entry),
    /// The leader's ballot, and the last slot that it has executed.
    Beat(u64, u64),
    /// The sender lacks the commands from this slot on.
    Missing(u64),
    /// The last slot that the sender has executed.
    Done(u64),
    /// All that the sender knows, for one that lacks more than some commands.
    State(Box<Saved>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Tick;

const TICK: RangeInclusive<Duration> = Duration::from_millis(40)..=Duration::from_millis(80);

/// The number of ticks without a leader after which a server wants to lead.
const PATIENCE: u8 = 4;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Mode {
    Follows,
    Asks(BTreeMap<Address, Entries>),
    /// The proposal for each slot that is not executed, and the last slot that it may fill: later ones have other members, or it has found
    /// something there that it could not propose yet.
    Leads(BTreeMap<u64, Proposal>, u64),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Proposal {
    command: Option<Command>,
    acceptors: BTreeSet<Address>,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Saved {
    ballot: u64,
    members: Members,
    log: Entries,
    executed: u64,
    cleared: u64,
    application: AmoApplication<KvStore>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server {
    choices: Choices,
    own: Address,
    /// The number of slots after which a change of the members takes effect.
    alpha: Option<u64>,
    saved: Saved,
    mode: Mode,
    silence: u8,
    /// The last slot that each other server has executed.
    done: BTreeMap<Address, u64>,
}

type Out = Vec<(Address, Message)>;

/// Ballots of different servers differ in their last two digits.
const SERVERS: u64 = 100;

impl Server {
    fn new(choices: Choices, own: Address, servers: &[Address], alpha: Option<u64>) -> Self {
        let application = AmoApplication::new(KvStore::default());
        let first = (!servers.is_empty()).then(|| (0, servers.iter().copied().collect()));
        let members = first.into_iter().collect();
        let saved = Saved { ballot: 0, members, log: Entries::new(), executed: 0, cleared: 0, application };
        Self { choices, own, alpha, saved, mode: Mode::Follows, silence: PATIENCE - 1, done: BTreeMap::new() }
    }

    fn to_others(&self, message: &Message, out: &mut Out) {
        out.extend(self.others().map(|server| (server, message.clone())));
    }

    fn to_acceptors(&self, message: &Message, out: &mut Out) {
        self.to_others(message, out);
        out.extend(self.choices.separate_roles.then(|| (self.own, message.clone())));
    }

    /// All that were ever members: also servers that have left still hear of the group.
    fn others(&self) -> impl Iterator<Item = Address> {
        let own = self.own;
        let all: BTreeSet<Address> = self.saved.members.values().flatten().copied().collect();
        all.into_iter().filter(move |server| *server != own)
    }

    /// The members that decide about a slot.
    fn deciders(&self, slot: u64) -> Option<&BTreeSet<Address>> {
        self.saved.members.range(..=slot).next_back().map(|(_, members)| members)
    }

    fn is_majority<'a>(&self, slot: u64, servers: impl Iterator<Item = &'a Address>) -> bool {
        let Some(members) = self.deciders(slot) else { return false };
        servers.filter(|server| members.contains(*server)).count() > members.len() / 2
    }

    /// The last slot that a leader may fill now: not too far ahead, and with the same members as the next one.
    fn last_free(&self) -> u64 {
        let far = self.alpha.map_or(u64::MAX, |alpha| self.saved.executed + alpha);
        self.next_change().map_or(far, |slot| far.min(slot - 1))
    }

    /// The first slot after the next one that has other members.
    fn next_change(&self) -> Option<u64> {
        self.saved.members.range(self.saved.executed + 2..).next().map(|(slot, _)| *slot)
    }

    /// Whether the next slot has members without this server.
    fn is_out(&self) -> bool {
        self.deciders(self.saved.executed + 1).is_none_or(|members| !members.contains(&self.own))
    }

    /// Whether the members can do without this server, which is not one of them: most have executed what it has.
    fn is_dispensable(&self) -> bool {
        let next = self.saved.executed + 1;
        let done = self.done.iter().filter(|(_, done)| **done >= self.saved.executed);
        let is_done = || self.is_majority(next, done.map(|(server, _)| server));
        self.is_out() && (self.deciders(next).is_none() || is_done())
    }

    fn leader(&self) -> Address {
        Address::server(u16::try_from(self.saved.ballot % SERVERS).unwrap_or_default())
    }

    /// Returns whether a ballot is not too old, and adopts it if it is new.
    fn admits(&mut self, ballot: u64, from: Address, out: &mut Out) -> bool {
        if ballot > self.saved.ballot {
            self.saved.ballot = ballot;
            self.mode = Mode::Follows;
            self.silence = 0;
        } else if ballot < self.saved.ballot && (self.choices.refuses || self.is_dispensable()) {
            // A server that does not try to lead has no other way to tell a leader of its promise.
            out.push((from, Message::Refuse(self.saved.ballot)));
        }
        ballot == self.saved.ballot
    }

    fn prepare(&mut self, out: &mut Out) {
        let own = u64::from(self.own.number().unwrap_or_default());
        self.saved.ballot = (self.saved.ballot / SERVERS + 1) * SERVERS + own;
        self.silence = 0;
        let promise = (!self.choices.separate_roles).then(|| (self.own, self.saved.log.clone()));
        self.mode = Mode::Asks(promise.into_iter().collect());
        self.to_acceptors(&Message::Prepare(self.saved.ballot, self.saved.executed), out);
        self.lead_if_promised(out);
    }

    fn lead_if_promised(&mut self, out: &mut Out) {
        let Mode::Asks(promises) = &self.mode else { return };
        if !self.is_majority(self.saved.executed + 1, promises.keys()) {
            return;
        }
        let mut best = Entries::new();
        for (slot, entry) in promises.values().flatten().filter(|(slot, _)| **slot > self.saved.executed) {
            let rank = |entry: &Entry| (entry.chosen, entry.ballot);
            if best.get(slot).is_none_or(|other| rank(other) < rank(entry)) {
                best.insert(*slot, entry.clone());
            }
        }
        // Its own promise may not be among them.
        let found = best.keys().next_back().copied().unwrap_or(0).max(self.last_non_empty());
        let found = found.max(self.saved.executed + u64::from(self.choices.begins_with_noop));
        let free = self.last_free();
        let until = if found > free || self.next_change().is_some() { free } else { u64::MAX };
        self.mode = Mode::Leads(BTreeMap::new(), until);
        for slot in self.saved.executed + 1..=found.min(free) {
            self.propose(slot, best.remove(&slot).and_then(|entry| entry.command), out);
        }
        self.fill(out);
        self.beat(out);
    }

    /// Lets a leader bring a change about: it fills the slots before it, and then asks for the promises of the new members.
    fn fill(&mut self, out: &mut Out) {
        let Mode::Leads(_, until) = &self.mode else { return };
        if self.next_change().is_some() {
            for slot in self.last_used() + 1..=self.last_free().min(*until) {
                self.propose(slot, None, out);
            }
        }
    }

    fn beat(&self, out: &mut Out) {
        self.to_others(&Message::Beat(self.saved.ballot, self.saved.executed), out);
    }

    fn propose(&mut self, slot: u64, command: Option<Command>, out: &mut Out) {
        if let Mode::Leads(proposals, _) = &mut self.mode {
            proposals.insert(slot, Proposal { command: command.clone(), acceptors: BTreeSet::new() });
        }
        self.to_acceptors(&Message::Accept(self.saved.ballot, slot, command.clone()), out);
        if !self.choices.separate_roles {
            self.accept(slot, self.saved.ballot, command);
            self.count(slot, self.own, out);
        }
    }

    fn propose_again(&self, out: &mut Out) {
        let Mode::Leads(proposals, _) = &self.mode else { return };
        for (slot, proposal) in proposals {
            self.to_acceptors(&Message::Accept(self.saved.ballot, *slot, proposal.command.clone()), out);
        }
    }

    /// The last slot that is filled, or for which it has a proposal.
    fn last_used(&self) -> u64 {
        let Mode::Leads(proposals, _) = &self.mode else { return self.last_non_empty() };
        proposals.keys().copied().fold(self.last_non_empty(), u64::max)
    }

    fn accept(&mut self, slot: u64, ballot: u64, command: Option<Command>) {
        // It may have learned of a later ballot what is chosen, without a promise to ignore this one.
        let is_chosen = self.saved.log.get(&slot).is_some_and(|entry| entry.chosen);
        if slot > self.saved.cleared && !is_chosen {
            self.saved.log.insert(slot, Entry { ballot, command, chosen: false });
        }
    }

    fn count(&mut self, slot: u64, from: Address, out: &mut Out) {
        let Mode::Leads(proposals, _) = &mut self.mode else { return };
        let Some(proposal) = proposals.get_mut(&slot).filter(|_| slot > self.saved.executed) else { return };
        proposal.acceptors.insert(from);
        let Proposal { command, acceptors } = proposal.clone();
        if self.is_majority(slot, acceptors.iter()) && self.status(slot) != SlotStatus::Chosen {
            let entry = Entry { ballot: self.saved.ballot, command, chosen: true };
            if self.choices.tells_at_once {
                self.to_others(&Message::Chosen(slot, entry.clone()), out);
            }
            self.saved.log.insert(slot, entry);
        }
        self.execute(out);
    }

    fn execute(&mut self, out: &mut Out) {
        while let Some(entry) = self.saved.log.get(&(self.saved.executed + 1)).filter(|entry| entry.chosen) {
            self.saved.executed += 1;
            let Some(command) = entry.command.clone() else { continue };
            let response = self.saved.application.execute(&command);
            if let Some(response) = response.filter(|_| self.leads() || self.choices.all_reply) {
                out.push((command.client, Message::Reply(response)));
            }
            self.note_members();
        }
        if let Mode::Leads(proposals, _) = &mut self.mode {
            proposals.retain(|slot, _| *slot > self.saved.executed);
        }
        self.clear();
    }

    fn note_members(&mut self) {
        let (Some(alpha), Some(named)) = (self.alpha, members(self.saved.application.application())) else {
            return;
        };
        if self.saved.members.values().next_back() != Some(&named) {
            let first = self.saved.executed + alpha;
            self.saved.members.insert(first, named);
            if let Mode::Leads(_, until) = &mut self.mode {
                *until = (first - 1).min(*until);
            }
        }
    }

    /// Lets a leader continue a change after each event.
    fn continue_change(&mut self, out: &mut Out) {
        let Mode::Leads(_, until) = &self.mode else { return };
        if self.saved.executed + 1 > *until {
            self.prepare(out);
        } else {
            self.fill(out);
        }
        if matches!(self.mode, Mode::Leads(..)) && self.is_dispensable() {
            self.mode = Mode::Follows;
        }
    }

    fn clear(&mut self) {
        let waits = !self.choices.forgets_at_once || self.alpha.is_none();
        let done = self.others().filter(|_| waits).map(|server| self.done.get(&server).copied().unwrap_or(0));
        self.saved.cleared = done.chain([self.saved.executed]).min().unwrap_or(0).max(self.saved.cleared);
        self.saved.log = self.saved.log.split_off(&(self.saved.cleared + 1));
    }

    fn on_request(&mut self, command: Command, out: &mut Out) {
        let Mode::Leads(proposals, until) = &self.mode else {
            if self.choices.forwards && self.saved.ballot > 0 && self.leader() != self.own {
                out.push((self.leader(), Message::Request(command)));
            }
            return;
        };
        if self.saved.application.already_executed(&command) {
            let response = self.saved.application.execute(&command);
            out.extend(response.map(|response| (command.client, Message::Reply(response))));
            return;
        }
        if self.choices.resends_on_request {
            self.propose_again(out);
        }
        let open = self.saved.log.range(self.saved.executed + 1..).map(|(_, entry)| &entry.command);
        let mut open = open.chain(proposals.values().map(|proposal| &proposal.command)).flatten();
        // Its client asks again.
        let last = self.last_used();
        let is_full = last >= self.last_free().min(*until);
        let must_wait = self.choices.one_at_a_time && !proposals.is_empty() || is_full || self.is_out();
        if !must_wait && !open.any(|other| *other == command) {
            self.propose(last + 1, Some(command), out);
        }
    }

    fn handle(&mut self, from: Address, message: Message, out: &mut Out) {
        match message {
            Message::Request(command) => self.on_request(command, out),
            Message::Prepare(_, executed) if executed < self.saved.cleared => {
                out.push((from, Message::State(Box::new(self.saved.clone()))));
            }
            Message::Prepare(ballot, _) => {
                if self.admits(ballot, from, out) {
                    let mut log = self.saved.log.clone();
                    log.retain(|_, entry| entry.chosen || !self.choices.hides_accepted);
                    out.push((from, Message::Promise(ballot, log)));
                }
            }
            Message::Promise(ballot, log) => {
                let counts = ballot == self.saved.ballot || self.choices.counts_old_promises;
                if let (true, Mode::Asks(promises)) = (counts, &mut self.mode) {
                    promises.insert(from, if self.choices.ignores_promises { Entries::new() } else { log });
                    self.lead_if_promised(out);
                }
            }
            Message::Accept(ballot, slot, command) => {
                if self.admits(ballot, from, out) {
                    self.accept(slot, ballot, command);
                    out.push((from, Message::Accepted(ballot, slot)));
                }
            }
            Message::Accepted(ballot, slot) if ballot == self.saved.ballot => self.count(slot, from, out),
            Message::Refuse(ballot) => {
                self.admits(ballot, from, &mut Out::new());
            }
            Message::Chosen(slot, entry) if slot > self.saved.executed => {
                let ballot = self.saved.log.get(&slot).map_or(0, |own| own.ballot).max(entry.ballot);
                self.saved.log.insert(slot, Entry { ballot, chosen: true, ..entry });
                self.execute(out);
            }
            Message::Beat(ballot, executed) => {
                if self.admits(ballot, from, out) {
                    self.silence = 0;
                    if executed > self.saved.executed {
                        out.push((from, Message::Missing(self.saved.executed + 1)));
                    }
                    self.on_done(from, executed);
                    self.to_others(&Message::Done(self.saved.executed), out);
                    // One that waits to join knows of no others.
                    if self.saved.members.is_empty() {
                        out.push((from, Message::Missing(1)));
                    }
                }
            }
            Message::Missing(slot)
                if slot <= self.saved.cleared
                    || self.deciders(slot).is_none_or(|members| !members.contains(&from)) =>
            {
                out.push((from, Message::State(Box::new(self.saved.clone()))));
            }
            Message::State(state) => {
                // It answers an old message, perhaps: meanwhile this server has executed what the sender has forgotten, and can ask
                // for the rest, which others may need from it.
                let cannot_ask = state.cleared > self.saved.executed || self.is_out();
                if cannot_ask && state.executed > self.saved.executed {
                    let Saved { members, executed, application, .. } = *state;
                    self.saved.log = self.saved.log.split_off(&(executed + 1));
                    self.saved =
                        Saved { members, executed, cleared: executed, application, ..self.saved.clone() };
                    self.mode = Mode::Follows;
                }
            }
            Message::Missing(slot) => {
                let known =
                    self.saved.log.range(slot..).take_while(|(slot, _)| **slot <= self.saved.executed);
                out.extend(known.map(|(slot, entry)| (from, Message::Chosen(*slot, entry.clone()))));
            }
            Message::Done(executed) => self.on_done(from, executed),
            Message::Reply(_) | Message::Accepted(..) | Message::Chosen(..) => {}
        }
    }

    fn on_done(&mut self, from: Address, executed: u64) {
        let known = self.done.entry(from).or_default();
        *known = executed.max(*known);
        self.clear();
    }

    /// Saves the changes, and then sends.
    fn finish(&self, out: Out, ctx: &mut Context<Message, Tick>) {
        let says_nothing = |(_, message): &(Address, Message)| {
            matches!(message, Message::Reply(_) | Message::Accept(..) | Message::Chosen(..))
        };
        if !self.choices.saves_lazily || !out.iter().all(says_nothing) {
            ctx.persist(self.saved.clone());
        }
        for (to, message) in out {
            ctx.send(to, message);
        }
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Tick;

    fn init(&mut self, ctx: &mut Context<Message, Tick>) {
        ctx.set_timer(Tick, TICK);
        let starts = self.choices.starts_at_once || self.others().next().is_none();
        if starts && self.deciders(self.saved.executed + 1).is_some() {
            let mut out = Out::new();
            self.prepare(&mut out);
            self.finish(out, ctx);
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Tick>) {
        let mut out = Out::new();
        self.handle(from, message, &mut out);
        self.continue_change(&mut out);
        self.finish(out, ctx);
    }

    fn on_timer(&mut self, tick: Tick, ctx: &mut Context<Message, Tick>) {
        ctx.set_timer(tick, TICK);
        let mut out = Out::new();
        if self.leads() {
            if !self.choices.resends_on_request || self.alpha.is_some() {
                self.propose_again(&mut out);
            }
            self.beat(&mut out);
            self.continue_change(&mut out);
        } else if self.choices.keeps_ballot && matches!(self.mode, Mode::Asks(_)) {
            self.to_acceptors(&Message::Prepare(self.saved.ballot, self.saved.executed), &mut out);
        } else if !self.is_dispensable() {
            self.silence += 1;
            if self.silence >= PATIENCE {
                self.prepare(&mut out);
            }
        }
        self.finish(out, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context<Message, Tick>) {
        if let Some(durable) = durable {
            self.saved = durable.to().expect("it is what was saved");
        }
        self.init(ctx);
    }
}

impl Inspect for Server {
    fn status(&self, slot: u64) -> SlotStatus {
        match self.saved.log.get(&slot) {
            _ if slot <= self.saved.cleared => SlotStatus::Cleared,
            None => SlotStatus::Empty,
            Some(entry) if entry.chosen => SlotStatus::Chosen,
            Some(_) => SlotStatus::Accepted,
        }
    }
    fn command(&self, slot: u64) -> Option<&Command> {
        self.saved.log.get(&slot)?.command.as_ref()
    }
    fn first_non_cleared(&self) -> u64 {
        self.saved.cleared + 1
    }
    fn last_non_empty(&self) -> u64 {
        self.saved.log.keys().next_back().copied().unwrap_or(self.saved.cleared)
    }
    fn leads(&self) -> bool {
        matches!(self.mode, Mode::Leads(..))
    }
    fn last_executed(&self) -> u64 {
        self.saved.executed
    }
    fn store(&self) -> &KvStore {
        self.saved.application.application()
    }
    fn members(&self, slot: u64) -> Option<&BTreeSet<Address>> {
        let alpha = self.alpha?;
        self.deciders(slot).filter(|_| slot <= self.saved.executed + alpha)
    }
}

/// The design of this process. One type stands for all designs, so that the suites are compiled once for them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Chosen;

static CHOICES: OnceLock<Choices> = OnceLock::new();

impl Chosen {
    /// Selects the design with this name.
    pub(crate) fn select(name: &str) {
        let plain = Choices::default();
        let separate = Choices { separate_roles: true, refuses: true, ..plain };
        CHOICES.get_or_init(|| match name {
            "prompt" => Choices { tells_at_once: true, refuses: true, ..plain },
            "stepwise" => Choices { one_at_a_time: true, ..plain },
            "forwarding" => Choices { forwards: true, refuses: true, ..plain },
            // A minority then has a narrow and very deep state space.
            "insistent" => Choices { keeps_ballot: true, ..plain },
            "eager" => Choices { starts_at_once: true, ..plain },
            // Breadth-first searches run out of states before several of its goals.
            "separate" => Choices {
                tells_at_once: true,
                starts_at_once: true,
                all_reply: true,
                begins_with_noop: true,
                ..separate
            },
            "lazy" => {
                Choices { resends_on_request: true, saves_lazily: true, forgets_at_once: true, ..separate }
            }
            "reticent" => Choices { hides_accepted: true, ..plain },
            "headstrong" => Choices { ignores_promises: true, ..plain },
            "gullible" => Choices { counts_old_promises: true, ..plain },
            _ => panic!("unknown design `{name}`"),
        });
    }

    fn choices() -> Choices {
        *CHOICES.get().expect("a design was selected")
    }
}

impl Design for Chosen {
    type Server = Server;
    type Client = Asking;

    fn server(&self, own: Address, servers: &[Address]) -> Server {
        Server::new(Self::choices(), own, servers, None)
    }

    fn client(&self, servers: &[Address]) -> Asking {
        Asking::new(servers, Self::choices().forwards)
    }

    fn client_retry(&self) -> std::time::Duration {
        paxos::CLIENT_RETRY
    }
}

impl Reconfigurable for Chosen {
    fn changing(&self, own: Address, members: &[Address], alpha: u64) -> Server {
        Server::new(Self::choices(), own, members, Some(alpha))
    }
}
