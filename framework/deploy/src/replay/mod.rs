//! Lets a recorded run happen again in the model: the same handlers, the same events, and no clock and no network.
//!
//! A run is a **path of the model** if every event was possible (the message had been sent, the timer was allowed to fire) and
//! if each node had on its disk what it persisted. Then everything that is known about the model holds for the run, too, and a
//! search can continue from any of its states: *what else could have happened?*
//!
//! A node continues as soon as the message that it got has been sent. Whatever order this gives is a path, because in the model a
//! message may wait for any time. So the clocks of the nodes need not agree; the times in the logs only decide which order is tried.
//! Leases and waits are the exception: they rule out some orders, so their replay relies on those times.
//!
//! | File | Responsibility |
//! |---|---|
//! | `tape.rs` | the log files of one node as one sequence of events |
//! | `origin.rs` | the state to start from, if the oldest logs are deleted |
//! | `player.rs` | one node: its events happen again, and its disk is compared |
//! | `network.rs` | the messages that were sent, by number |
//! | `client.rs` | the clients, of which only the requests are known |
//! | `nodes.rs` | the nodes as invariants see them |
//! | `outcome.rs` | the outcome |
//! | `past.rs` | the last events, so that they can be shown |

mod network;
mod nodes;
mod origin;
mod outcome;
mod past;
mod player;
mod tape;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Instant;

use framework::Address;
use framework::testing::guard;
use framework::testing::{
    Envelope, Event, Exchange, Interrupted, Lab, Local, Outcome, Predicate, Scenario, Sent, Step,
    StepPredicate, Unsaved, View,
};

use crate::log::{LogReader, logs};
use crate::record::{self, Header};
use network::{Awaited, MessageId, Network};
use nodes::{Judgement, Nodes, judge, panicked};
pub use origin::is_complete;
use outcome::Stop;
pub use outcome::{Cut, Finding, Problem, ReplayError, Replayed, Settings, Window};
use past::{Happened, Past};
use player::Player;

/// The number of events between two checks once [the time](Settings::max_time) is over.
const SAMPLE: u64 = 500;

/// Returns the header of a run's first log: it names the lab and the options of the system.
///
/// # Errors
///
/// When the folder has no logs, or they cannot be read.
pub fn header(run: &Path) -> Result<Header, ReplayError> {
    let logs = logs(run)?;
    // Only the options of the last node include all spares that were added later.
    let first = logs.values().next_back().and_then(|files| files.first());
    let first = first.ok_or_else(|| ReplayError::Empty(run.display().to_string()))?;
    Ok(LogReader::open(first)?.header().clone())
}

/// Lets a run of a lab happen again. `scenario` is what the lab builds for the options in the [header](fn@header).
///
/// # Errors
///
/// When the logs cannot be read, or are not of this system. Everything else is a [finding](Replayed::finding).
pub fn replay(
    run: &Path,
    lab: &dyn Lab,
    scenario: &Scenario,
    settings: &Settings,
) -> Result<Replayed, ReplayError> {
    let mut replay = Replay::open(run, lab, scenario, settings)?;
    let mut stop = replay.play();
    if stop.is_ok()
        && is_complete(run)?
        && let Some((event, problem)) = judge_clients(lab, &replay.exchanges)
    {
        // Once more, up to the message that no order explains.
        replay = Replay::open(run, lab, scenario, settings)?;
        replay.last = Some(event);
        stop = replay.play().and(Err(Box::new(Stop::Last))).map_err(|stop| match *stop {
            Stop::Last => problem.into(),
            other => Box::new(other),
        });
    }
    if let Err(stop) = stop {
        match *stop {
            Stop::Error(error) => return Err(error),
            Stop::Last => {}
            Stop::Found(problem) => {
                let window = replay.past.window(&replay.network, settings.steps);
                replay.outcome.finding = Some(Finding { problem, window });
            }
        }
    }
    Ok(replay.outcome)
}

/// Asks the lab whether the responses to clients are right. If not, returns the first event after which they are wrong.
fn judge_clients(lab: &dyn Lab, exchanges: &[Exchange]) -> Option<(u64, Problem)> {
    let judged = |len: usize| {
        let outcome = guard::catch(|| lab.judge_clients(&exchanges[..len]));
        outcome.unwrap_or_else(|panic| Some(Outcome::fails(panic.text))).filter(|outcome| !outcome.is_ok())
    };
    let mut problem = judged(exchanges.len())?;
    let (mut right, mut wrong) = (0, exchanges.len());
    while right + 1 < wrong {
        let middle = usize::midpoint(right, wrong);
        match judged(middle) {
            Some(outcome) => (problem, wrong) = (outcome, middle),
            None => right = middle,
        }
    }
    let invariant = "the responses to the clients are right".to_owned();
    Some((exchanges[wrong - 1].at, Problem::Violated { invariant, outcome: problem }))
}

struct Replay<'a> {
    lab: &'a dyn Lab,
    players: Vec<Player>,
    numbers: BTreeMap<Address, usize>,
    network: Network,
    past: Past,
    invariants: Vec<&'a Predicate>,
    step_invariants: &'a [StepPredicate],
    settings: &'a Settings,
    begun: Instant,
    /// The messages between clients and nodes so far.
    exchanges: Vec<Exchange>,
    /// The event after which the replay ends, if not with the logs.
    last: Option<u64>,
    outcome: Replayed,
}

impl<'a> Replay<'a> {
    fn open(
        run: &Path,
        lab: &'a dyn Lab,
        scenario: &'a Scenario,
        settings: &'a Settings,
    ) -> Result<Self, ReplayError> {
        let logs = origin::recordings(run)?;
        if logs.is_empty() {
            return Err(ReplayError::Empty(run.display().to_string()));
        }
        let nodes: BTreeMap<Address, _> = scenario.system.nodes().collect();
        let numbers: BTreeMap<Address, usize> = logs.keys().copied().zip(0..).collect();
        let network = Network::expecting(&logs, &numbers, scenario.system.links())?;
        let options = header(run)?.options;
        let players = logs.into_iter().map(|(address, recording)| {
            let node = nodes.get(&address).ok_or_else(|| ReplayError::NoSuchNode {
                node: address,
                nodes: nodes.keys().map(Address::to_string).collect::<Vec<_>>().join(", "),
            })?;
            Player::new(address, Local::new(node.boxed()), options.clone(), &recording)
        });
        Ok(Self {
            lab,
            players: players.collect::<Result<_, _>>()?,
            numbers,
            network,
            past: Past::default(),
            invariants: scenario.invariants.iter().collect(),
            step_invariants: &scenario.step_invariants,
            settings,
            begun: Instant::now(),
            exchanges: Vec::new(),
            last: None,
            outcome: Replayed::default(),
        })
    }

    fn play(&mut self) -> Result<(), Box<Stop>> {
        for i in 0..self.players.len() {
            self.init(i)?;
        }
        self.past.mark(&self.players);
        self.check_invariants()?;
        loop {
            // The node whose next events are the oldest goes first. On one machine this is the order in which they happened.
            let mut order = Vec::new();
            for (i, player) in self.players.iter_mut().enumerate() {
                if player.next()?.is_some() {
                    order.push((player.time, i));
                }
            }
            order.sort_unstable();
            let (mut waiting, mut moved) = (Vec::new(), false);
            for (_, i) in order {
                match self.play_batch(i)? {
                    None => {
                        moved = true;
                        break;
                    }
                    Some(message) => waiting.push((i, message)),
                }
            }
            if !moved {
                if self.outcome.skipped > 0 {
                    self.check_invariants()?;
                }
                return self.end(&waiting);
            }
        }
    }

    /// In the model, all nodes start first. They do not need any message for it.
    fn init(&mut self, i: usize) -> Result<(), Box<Stop>> {
        if let Some(record::Event::Init) = self.players[i].next()? {
            self.players[i].done();
            if let Some(local) = self.players[i].rebuilt(self.lab).map_err(Stop::Error)? {
                self.players[i].local = local;
            }
            let sent = self.players[i].init()?;
            self.send(i, sent);
            self.compare(i)?;
        }
        Ok(())
    }

    /// Lets the events of a node happen, up to the end of a batch. Returns the message that it waits for, if nothing could happen.
    fn play_batch(&mut self, i: usize) -> Result<Option<Awaited>, Box<Stop>> {
        let mut moved = false;
        while let Some(event) = self.players[i].next()?.cloned() {
            let (events, sent_at) = match self.resolve(i, &event)? {
                Ok(resolved) => resolved,
                Err(message) => return Ok((!moved).then_some(message)),
            };
            self.players[i].done();
            for event in events {
                if matches!(event, Event::Restart { .. })
                    && let Some(local) = self.players[i].rebuilt(self.lab).map_err(Stop::Error)?
                {
                    // No event of a trace can replace a node, so no trace may reach back before this.
                    self.players[i].local = local;
                    self.past.forget(&self.players);
                }
                self.happen(i, event, sent_at)?;
            }
            moved = true;
            if self.compare(i)? {
                break;
            }
        }
        Ok(None)
    }

    /// Puts what a node has sent in the last event into the network.
    fn send(&mut self, i: usize, sent: Vec<Sent>) {
        let Player { address, start, sent: number, .. } = &mut self.players[i];
        let (before, count) = (MessageId { sender: i, start: *start, number: *number }, sent.len() as u64);
        *number += count;
        self.network.send(*address, before, sent, self.outcome.events);
    }

    /// Compares a node with its disk at the end of a batch. Returns whether this is one.
    fn compare(&mut self, i: usize) -> Result<bool, Box<Stop>> {
        let ends = self.players[i].is_between_batches();
        if ends {
            self.outcome.compared += u64::from(self.players[i].compare()?);
        }
        Ok(ends)
    }

    /// Returns the events of the model for an event of a log, and when its message was sent; or the message that is missing.
    #[expect(clippy::type_complexity, reason = "used once")]
    fn resolve(
        &mut self,
        i: usize,
        event: &record::Event,
    ) -> Result<Result<(Vec<Event>, u64), Awaited>, Box<Stop>> {
        let node = self.players[i].address;
        Ok(Ok(match event {
            record::Event::Init => {
                return Err(self.players[i]
                    .differs("it starts for the first time, but it has run before")
                    .into());
            }
            record::Event::Restart => {
                let crash = self.players[i].local.up.then_some(Event::Crash { node, during: None });
                (crash.into_iter().chain([Event::Restart { node }]).collect(), 0)
            }
            record::Event::Deliver { from, start, number, saved } => {
                let Some(sender) = self.numbers.get(from) else {
                    let why =
                        format!("it got a message of {from}, which has no log in this run: its disk is lost");
                    return Err(self.players[i].differs(why).into());
                };
                let id = MessageId { sender: *sender, start: *start, number: *number };
                match self.network.deliver(id) {
                    Some((envelope, sent_at)) if envelope.to == node => {
                        if let Some(how) = self.network.breach(id, &envelope) {
                            let links = self.network.links;
                            let why =
                                format!("it got message {number} of {from} {how}, but links are {links}");
                            return Err(self.players[i].differs(why).into());
                        }
                        (vec![Event::Deliver(envelope)], sent_at)
                    }
                    Some((envelope, _)) => {
                        let why = format!(
                            "it got message {number} of {from}, which the handlers send to {}: {:?}",
                            envelope.to, envelope.message
                        );
                        return Err(self.players[i].differs(why).into());
                    }
                    None => return self.missing(i, Awaited { id, saved: *saved }).map(Err),
                }
            }
            record::Event::Request { from, message } => {
                let message = self.players[i].local.node.message(message).map_err(|error| {
                    self.players[i]
                        .differs(format!("the request of {from} is not a message of this lab: {error}"))
                })?;
                let at = self.outcome.events + 1;
                if !self.numbers.contains_key(from) {
                    self.exchanges.push(Exchange {
                        at,
                        client: *from,
                        message: message.clone(),
                        is_request: true,
                    });
                }
                (vec![Event::Deliver(Envelope { from: *from, to: node, message })], 0)
            }
            record::Event::Fire { place } => {
                let timer =
                    self.players[i].timer(*place as usize).map_err(|why| self.players[i].differs(why))?;
                (vec![Event::Fire { node, timer }], 0)
            }
        }))
    }

    /// Decides about a message that was not sent yet: it still can be, it is lost with the end of a log, or it never was sent.
    fn missing(&self, i: usize, awaited: Awaited) -> Result<Awaited, Box<Stop>> {
        let (id, sender) = (awaited.id, &self.players[awaited.id.sender]);
        if id.start < sender.start {
            self.check_lost(i, awaited)?;
        } else if (id.start, id.number) <= (sender.start, sender.sent) {
            return Err(self.never_sent(i, id).into());
        }
        Ok(awaited)
    }

    fn never_sent(&self, i: usize, id: MessageId) -> Problem {
        let (player, sender) = (&self.players[i], self.players[id.sender].address);
        player.differs(format!("it got message {} of {sender}, which the handlers do not send", id.number))
    }

    /// Checks that a message which the log of its sender lacks was sent between the last change in that log and the next one: a power
    /// cut takes the events after the last change that was saved, and no more.
    fn check_lost(&self, i: usize, Awaited { id, saved }: Awaited) -> Result<(), Problem> {
        let sender = &self.players[id.sender];
        let known = sender.saved_by(id.start);
        match saved.cmp(&known) {
            Ordering::Equal => Ok(()),
            Ordering::Less => Err(self.never_sent(i, id)),
            Ordering::Greater => Err(self.players[i].differs(format!(
                "it got message {} that {} sent in its start number {} after {saved} changes of what it saves; its log up to the end \
                 of that start has only {known} of them: its disk has lost what was saved",
                id.number, sender.address, id.start
            ))),
        }
    }

    /// Lets an event happen, and checks it.
    fn happen(&mut self, i: usize, event: Event, sent_at: u64) -> Result<(), Box<Stop>> {
        self.players[i].check_enabled(&event, &self.players)?;
        self.outcome.events += 1;
        self.outcome.restarts += u64::from(matches!(event, Event::Restart { .. }));
        let before = self.players[i].local.clone();
        let handled = self.players[i].handle(&event);
        self.past.push(Happened { node: i, event, sent_at });
        let Unsaved { sent, persisted } = handled?;
        let at = self.outcome.events;
        let to_clients = sent.iter().filter(|(to, _)| !self.numbers.contains_key(to));
        self.exchanges.extend(to_clients.map(|(client, message)| Exchange {
            at,
            client: *client,
            message: message.clone(),
            is_request: false,
        }));
        self.send(i, sent);
        if at.is_multiple_of(SAMPLE) || self.begun.elapsed() < self.settings.max_time {
            self.check_step(i, &before)?;
            self.check_invariants()?;
        } else {
            self.outcome.skipped += 1;
        }
        if persisted > Some(0) {
            self.check_crash(i, &before)?;
        }
        if self.last == Some(at) {
            return Err(Box::new(Stop::Last));
        }
        if self.past.since_mark() >= self.settings.steps {
            self.past.mark(&self.players);
            self.network.forget_lost(self.past.begin());
        }
        Ok(())
    }

    /// Checks the invariants of steps for the last event.
    fn check_step(&self, i: usize, before: &Local) -> Result<(), Box<Stop>> {
        let Some(last) = self.past.last() else { return Ok(()) };
        let after = Nodes::of(&self.players);
        let mut nodes = Nodes::of(&self.players);
        nodes.replace(i, before);
        for invariant in self.step_invariants {
            let (before, after) = (View::new(&nodes), View::new(&after));
            let step = Step { before: &before, event: &last.event, after: &after };
            let outcome =
                guard::catch(|| invariant.check(&step)).map_err(|panic| panicked(invariant.name(), panic))?;
            if !outcome.is_ok() && !before.read_set().union(after.read_set()).network() {
                let outcome = guard::catch(|| invariant.explained(&step)).unwrap_or(outcome);
                return Err(Problem::Violated { invariant: invariant.name().to_owned(), outcome }.into());
            }
        }
        Ok(())
    }

    /// Checks what would have followed if a node had crashed in its last handler, between the messages that it sent and the state
    /// that it saved after them: it starts again, and one of the messages arrives. Processes that save before they send hide such
    /// mistakes, until one does not.
    fn check_crash(&mut self, i: usize, before: &Local) -> Result<(), Box<Stop>> {
        let Some(last) = self.past.last() else { return Ok(()) };
        if !matches!(last.event, Event::Deliver(_) | Event::Fire { .. }) {
            return Ok(());
        }
        let node = self.players[i].address;
        let during = Some(Interrupted {
            event: Box::new(last.event.clone()),
            before: framework::model::CrashPoint::Persist(0),
        });
        let (crash, restart) = (Event::Crash { node, during }, Event::Restart { node });
        let mut crashed = before.clone();
        let handle = |local: &mut Local, event: &Event| {
            let handled = guard::catch(|| local.handle(event.node(), event.transition()));
            handled.ok().and_then(Result::ok).unwrap_or_default()
        };
        let sent = handle(&mut crashed, &crash);
        if crashed.up || sent.is_empty() {
            return Ok(());
        }
        handle(&mut crashed, &restart);
        for (to, message) in sent {
            let Some(receiver) = self.numbers.get(&to).copied().filter(|receiver| *receiver != i) else {
                continue;
            };
            let arrives = Event::Deliver(Envelope { from: node, to, message });
            let mut other = self.players[receiver].local.clone();
            handle(&mut other, &arrives);
            let mut nodes = Nodes::of(&self.players);
            nodes.replace(i, &crashed);
            nodes.replace(receiver, &other);
            for invariant in &self.invariants {
                if let Judgement::Broken(Problem::Violated { invariant, outcome }) = judge(invariant, &nodes)
                {
                    self.past.replace_last(i, [crash, restart, arrives]);
                    return Err(Problem::CrashViolates { invariant, outcome }.into());
                }
            }
        }
        Ok(())
    }

    /// Checks the invariants.
    fn check_invariants(&mut self) -> Result<(), Box<Stop>> {
        self.outcome.checks += 1;
        let nodes = Nodes::of(&self.players);
        let mut unchecked = Vec::new();
        for invariant in &self.invariants {
            match judge(invariant, &nodes) {
                Judgement::Holds => {}
                Judgement::AsksForMessages => unchecked.push(invariant.name().to_owned()),
                Judgement::Broken(problem) => return Err(problem.into()),
            }
        }

        self.invariants.retain(|invariant| !unchecked.iter().any(|name| name == invariant.name()));
        self.outcome.unchecked.extend(unchecked);
        Ok(())
    }

    /// Decides about nodes that wait when nothing moves any more.
    fn end(&mut self, waiting: &[(usize, Awaited)]) -> Result<(), Box<Stop>> {
        let awaited_by =
            |i: usize| waiting.iter().find(|(other, _)| *other == i).map(|(_, awaited)| *awaited);
        for (i, awaited) in waiting {
            // The sender may wait itself, and so on: the last one lacks the end of its log.
            let (mut last, mut steps) = (*awaited, 0);
            while let Some(next) = awaited_by(last.id.sender)
                && last.id.start >= self.players[last.id.sender].start
            {
                (last, steps) = (next, steps + 1);
                if steps > waiting.len() {
                    let why = format!(
                        "it got message {} of {} before it could be sent: the logs wait for each other",
                        awaited.id.number, self.players[awaited.id.sender].address
                    );
                    return Err(self.players[*i].differs(why).into());
                }
            }
            let sender = &self.players[last.id.sender];
            if steps == 0 && sender.start < last.id.start {
                let why = format!(
                    "it got a message that {} sent after its start number {}, whose log is missing",
                    sender.address, last.id.start
                );
                return Err(self.players[*i].differs(why).into());
            }
            let (node, sender) = (self.players[*i].address, sender.address);
            // Servers may send before they save, so only a later message may show that a saved change is missing.
            let mut latest = last;
            let events = self.players[*i].rest(|event| match event {
                record::Event::Deliver { from, start, number, saved }
                    if (*from, *start) == (sender, last.id.start) && *saved > latest.saved =>
                {
                    latest = Awaited { id: MessageId { number: *number, ..last.id }, saved: *saved };
                }
                _ => {}
            })?;
            if steps == 0 {
                self.check_lost(*i, last)?;
                self.check_lost(*i, latest)?;
            }
            self.outcome.cut.push(Cut { node, sender, events });
        }
        Ok(())
    }
}
