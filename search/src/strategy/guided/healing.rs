//! Checks progress after healing: connects some nodes, and runs them fairly in virtual time without new commands.
//!
//! Messages in flight are lost unless links are reliable, and no action happens. A run depends on nothing but the state and its [`Trial`].

use std::rc::Rc;
use std::time::Duration;

use framework::Address;
use framework::testing::{Guidance, Healing, Links, Outcome};

use super::cursor::{Cursor, Stop};
use super::phase::partition;
use crate::model::agenda::Agenda;
use crate::results::Verdict;
use crate::strategy::walk::random::Random;
use crate::strategy::walk::rules::Rules;
use crate::strategy::walk::survey::Trial;
use crate::strategy::walk::tables::{Cause, Sent};

/// The bounds of a message's latency.
const LATENCY: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(3));

/// The multiple of its deadline for which a stall must persist. Among the many runs of a search, random timeouts make a few miss
/// the deadline by chance.
const CONFIRMATION: u32 = 10;

/// The number of events after which a run ends. It is undecided unless it has missed its deadline by then.
const EVENTS_MAX: usize = 100_000;

/// A multiple of the deadline and a number of events that together confirm a stall earlier. A busy run has had many chances.
const OVERDUE: (u32, usize) = (4, 20_000);

/// The number of events after which duplicates of messages in flight are dropped. A storm that grows with every heartbeat would
/// otherwise keep the run from reaching its deadline.
const STORM: usize = 5_000;

/// An event of a healing run.
pub(super) struct Taken {
    pub(super) node: usize,
    pub(super) cause: Cause,
    /// The hashes of the node's local state before and after.
    pub(super) locals: (u64, u64),
    /// Whether it may have changed the network.
    pub(super) sent_new: bool,
}

/// A healing run that missed its deadline, or ran out of events to perform.
pub(super) struct Stall {
    pub(super) outcome: Outcome,
    pub(super) events: Vec<Taken>,
    pub(super) deadlocked: bool,
}

/// Returns the property to check. Where the settings cut links or stop timers, no progress can be demanded.
pub(super) fn property<'g>(guidance: &'g Guidance, rules: &Rules) -> Option<&'g Healing> {
    guidance
        .healing()
        .filter(|_| rules.liveness && rules.delivers.iter().flatten().chain(&rules.fires).all(|on| *on))
}

/// Heals the current state in a drawn way. The trace of a finding ends where the healing begins.
pub(super) fn check(cursor: &mut Cursor<'_, '_>, property: &Healing) -> Result<(), Stop> {
    let connected = partition(cursor, None, |all| vec![all / 2 + 1, all.saturating_sub(1), all]);
    let trial = Trial { connected, seed: cursor.walker.random.next() };
    let prefix = cursor.walker.path.len();
    let stall = run(cursor, property, &trial, property.patience().saturating_mul(CONFIRMATION))?;
    let walker = &mut *cursor.walker;
    if let Some(Stall { outcome, .. }) = stall {
        walker.path.truncate(prefix);
        walker.walked.survey.stalled = Some(trial);
        return Err(walker
            .end(Verdict::Livelock { goal: property.name().to_owned(), outcome, round: 0 })
            .into());
    }
    if walker.path.len() > prefix {
        walker.walked.survey.healed += 1;
        if walker.walked.survey.recovered.is_none() {
            let events: Vec<_> = walker.events(0).collect();
            walker.walked.survey.recovered = Some(walker.world.to_state(&walker.plan.start, &events));
        }
    }
    Ok(())
}

/// Runs a trial until its goal holds or `patience` is over. Returns [`Stop::Walk`] if it decides nothing.
pub(super) fn run(
    cursor: &mut Cursor<'_, '_>,
    property: &Healing,
    trial: &Trial,
    patience: Duration,
) -> Result<Option<Stall>, Stop> {
    let mut run = Run::begin(cursor, trial)?;
    let addresses = cursor.walker.plan.rules.addresses.iter().zip(&run.connected);
    let connected: Vec<Address> = addresses.filter(|(_, is)| **is).map(|(address, _)| *address).collect();
    let deadline = patience.min(property.patience());
    let mut judged = None;
    loop {
        let next = run.agenda.pop();
        let events_max = if run.agenda.now() / OVERDUE.0 > deadline { OVERDUE.1 } else { EVENTS_MAX };
        let is_spent = run.events.len() >= events_max || cursor.walker.is_too_large();
        let is_over = next.is_none() || run.agenda.now() > if is_spent { deadline } else { patience };
        // Judging only before timers saves most evaluations, and skips states in the middle of an exchange.
        let is_pause = judged.is_none() || matches!(next, Some((_, Cause::Timer(_))));
        if is_over || is_pause && judged.replace(cursor.walker.hash) != Some(cursor.walker.hash) {
            if !cursor.ask(property.name(), |view| property.applies(view, &connected))? {
                return Err(Stop::Walk);
            }
            let outcome =
                match run.awaited.iter().zip(0..).find_map(|(command, node)| Some(((*command)?, node))) {
                    None => cursor.ask(property.name(), |view| property.check(view, &connected))?,
                    Some(_) if !is_over => Outcome::default(),
                    Some((command, node)) => {
                        let client: Address = cursor.walker.plan.rules.addresses[node];
                        Outcome::fails(format!("{client} gets no response to its command {command}"))
                            .blaming(client, "results")
                    }
                };
            if outcome.is_ok() {
                return Ok(None);
            }
            if is_over {
                let outcome = in_context(&outcome, &connected, deadline);
                return Ok(Some(Stall { outcome, events: run.events, deadlocked: next.is_none() }));
            }
        }
        if is_spent || cursor.is_canceled() {
            return Err(Stop::Walk);
        }
        if let Some((node, cause)) = next.filter(|(node, _)| run.connected[*node]) {
            run.take(cursor, node, cause)?;
        }
    }
}

fn in_context(outcome: &Outcome, connected: &[Address], patience: Duration) -> Outcome {
    let names: Vec<String> = connected.iter().map(Address::to_string).collect();
    let reason =
        format!("{}, after {patience:?} of reliable links among {}", outcome.reason(), names.join(", "));
    outcome.clone().because(reason)
}

struct Run {
    connected: Vec<bool>,
    /// For each connected client, the number of its outstanding command.
    awaited: Vec<Option<usize>>,
    agenda: Agenda<(usize, Cause)>,
    /// For each node, the number of its timers on the agenda: the first of its queue.
    scheduled: Vec<usize>,
    random: Random,
    events: Vec<Taken>,
}

impl Run {
    /// Restarts the connected servers that are down, and schedules all pending timers.
    fn begin(cursor: &mut Cursor<'_, '_>, trial: &Trial) -> Result<Self, Stop> {
        let nodes = cursor.walker.world.nodes.iter().zip(&trial.connected);
        let awaited = nodes.map(|(node, connected)| {
            let local = &node.subject.local;
            let worker = local.node.as_worker().filter(|_| *connected && local.up)?;
            Some(worker.sent_count()).filter(|sent| *sent > worker.result_count())
        });
        let mut run = Self {
            connected: trial.connected.clone(),
            awaited: awaited.collect(),
            agenda: Agenda::new(),
            scheduled: vec![0; trial.connected.len()],
            random: Random::of_probe(trial.seed, 0),
            events: Vec::new(),
        };
        cursor.lose_messages();
        cursor.in_flight.iter().for_each(|sent| run.send(sent, cursor.walker.plan.rules.links));
        for node in (0..trial.connected.len()).filter(|node| trial.connected[*node]) {
            if cursor.is_client(node) && run.awaited[node].is_none() {
                run.connected[node] = false;
            } else if cursor.is_up(node) {
                run.settle(cursor, node)?;
            } else if cursor.walker.world.may_restart(&cursor.walker.plan.rules) {
                run.take(cursor, node, Cause::Restart)?;
            } else {
                run.connected[node] = false;
            }
        }
        Ok(run)
    }

    /// Decides a node's open choice at once, or else schedules its new timers.
    fn settle(&mut self, cursor: &mut Cursor<'_, '_>, node: usize) -> Result<(), Stop> {
        let known = &cursor.walker.world.nodes[node];
        if known.subject.local.is_choosing() {
            let option = Rc::clone(&known.timers[self.random.below(known.timers.len())]);
            return self.take(cursor, node, Cause::Timer(option));
        }
        for timer in known.pending.iter().skip(self.scheduled[node]) {
            let length = self.random.between(timer.timer.length.at_least(), timer.timer.length.at_most());
            self.agenda.add(length, (node, Cause::Timer(Rc::clone(timer))));
        }
        self.scheduled[node] = known.pending.len();
        Ok(())
    }

    fn send(&mut self, sent: &Rc<Sent>, links: Links) {
        let is_copy =
            |(_, cause): &(usize, Cause)| cause.message().is_some_and(|other| Rc::ptr_eq(other, sent));
        let is_storm = || self.events.len() > STORM && !links.consume() && self.agenda.events().any(is_copy);
        if self.connected.get(sent.receiver) == Some(&true) && !is_storm() {
            let latency =
                if links.keep_order() { LATENCY.0 } else { self.random.between(LATENCY.0, LATENCY.1) };
            self.agenda.add(latency, (sent.receiver, Cause::Message(Rc::clone(sent))));
        }
    }

    fn take(&mut self, cursor: &mut Cursor<'_, '_>, node: usize, cause: Cause) -> Result<(), Stop> {
        let (before, messages) =
            (Rc::clone(&cursor.walker.world.nodes[node]), cursor.walker.world.messages.len());
        // Archived states of this run need only what its latest events sent.
        cursor.in_flight.drain(..cursor.in_flight.len().saturating_sub(self.connected.len()));
        let effects = cursor.perform(node, cause.clone(), false)?;
        let (after, links) = (&cursor.walker.world.nodes[node], cursor.walker.plan.rules.links);
        if !effects.happens && (links.consume() || after.subject.local.is_choosing()) {
            // A handler that is passed over blocks its link or its node.
            return Err(Stop::Walk);
        }
        self.scheduled[node] -= usize::from(matches!(&cause, Cause::Timer(fired) if !fired.timer.is_offer()));
        if let Some(cancelled) = &effects.cancelled {
            self.scheduled[node] -= self.agenda.cancel(|(at, cause)| {
                *at == node && matches!(cause, Cause::Timer(timer) if cancelled.contains(&timer.timer))
            });
        }
        let sent_new = links.consume() || cursor.walker.world.messages.len() > messages;
        self.events.push(Taken { node, cause, locals: (before.hash, after.hash), sent_new });
        if after
            .subject
            .local
            .node
            .as_worker()
            .is_some_and(|worker| Some(worker.result_count()) >= self.awaited[node])
        {
            // Its next command could repair what this run is meant to expose.
            (self.connected[node], self.awaited[node]) = (false, None);
            return Ok(());
        }
        effects.sent().iter().for_each(|sent| self.send(sent, links));
        self.settle(cursor, node)
    }
}
