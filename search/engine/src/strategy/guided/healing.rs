//! Checks progress after healing: connects some nodes, and runs them fairly in virtual time without new commands.
//!
//! Messages in flight are lost unless links are reliable, and no action happens. A run depends on nothing but the state and its [`Trial`].

use std::time::Duration;

use framework::Address;
use framework::testing::{Guidance, Healing, Outcome, PendingTimer};

use super::cursor::Cursor;
use super::phase::partition;
use super::tuning::TUNING;
use crate::results::Verdict;
use crate::strategy::walk::fair::FairRun;
use crate::strategy::walk::rules::Rules;
use crate::strategy::walk::survey::Trial;
use crate::strategy::walk::table::{self, Move, Sort};
use crate::strategy::walk::walker::{Stop, Walker};

/// The multiple of its deadline for which a stall must persist. Among the many runs of a search, random timeouts make a few miss
/// the deadline by chance.
const CONFIRMATION: u32 = 10;

/// The fraction of its deadline after which a run may be [excused](Healing::unless).
const LATE: u32 = 20;

/// The number of events after which a run ends. It is undecided unless it has missed its deadline by then.
const EVENTS_MAX: usize = 100_000;

/// A multiple of the deadline and a number of events that together confirm a stall earlier. A busy run has had many chances.
const OVERDUE: (u32, usize) = (4, 20_000);

/// The level of detail at which a run is followed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Judging {
    /// The goal is evaluated now and then, so a stall is only suspected.
    Sampled,
    /// It is evaluated after every change, and the events are recorded.
    Exact,
}

/// An event of a healing run.
pub(super) struct Taken {
    pub(super) step: Move,
    /// The hashes of the node's local state before and after.
    pub(super) locals: (u64, u64),
    /// Whether it may have changed the network.
    pub(super) sent_new: bool,
}

/// A healing run that missed its deadline, or ran out of events to perform.
pub(super) struct Stall {
    pub(super) outcome: Outcome,
    /// Empty for a [sampled](Judging::Sampled) run.
    pub(super) events: Vec<Taken>,
    pub(super) deadlocked: bool,
}

/// Returns the property to check. Where the settings cut links or stop timers, no progress can be demanded.
pub(super) fn property<'g>(guidance: &'g Guidance, rules: &Rules) -> Option<&'g Healing> {
    guidance
        .healing()
        .filter(|_| rules.liveness && rules.delivers.iter().flatten().chain(&rules.fires).all(|on| *on))
}

/// Heals the current state in a drawn way, and checks stability too if it `lingers`. The trace of a finding ends where the healing begins.
pub(super) fn check(cursor: &mut Cursor<'_, '_>, property: &Healing, lingers: bool) -> Result<(), Stop> {
    check_drawn(cursor, property, lingers, &|cursor| {
        let mut connected = partition(cursor, None, |all| vec![all / 2 + 1, all.saturating_sub(1), all]);
        // The server that has just acted is the likeliest to disturb the others from outside.
        if let Some(last) = cursor.last().map(Move::node).filter(|last| lingers && !cursor.is_client(*last))
            && let Some(outsider) = cursor.servers.iter().find(|server| !connected[**server])
        {
            connected.swap(last, *outsider);
        }
        connected
    })
}

/// Heals the current state for all servers but one, which has failed for good.
pub(super) fn check_without(
    cursor: &mut Cursor<'_, '_>,
    property: &Healing,
    failed: usize,
) -> Result<(), Stop> {
    check_drawn(cursor, property, false, &|cursor| {
        let mut connected = partition(cursor, None, |all| vec![all]);
        connected[failed] = false;
        connected
    })
}

/// Draws the connected nodes until the property applies to them, and runs them.
fn check_drawn(
    cursor: &mut Cursor<'_, '_>,
    property: &Healing,
    lingers: bool,
    draw: &dyn Fn(&mut Cursor<'_, '_>) -> Vec<bool>,
) -> Result<(), Stop> {
    let mut connected = draw(cursor);
    // The last draw is tried in any case, since the property may apply once servers have restarted.
    for _ in 1..TUNING.healing_draws {
        let addresses = addresses(cursor.walker, &connected);
        // A property may assume that connected servers are up. If it panics for another reason, the run reports that.
        if cursor.walker.ask(property.name(), |view| property.applies(view, &addresses)).unwrap_or(true) {
            break;
        }
        connected = draw(cursor);
    }
    deliver_last_words(cursor, &connected)?;
    let trial = Trial { connected, lingers, seed: cursor.walker.random.next() };
    let prefix = cursor.walker.world.path.len();
    if run(cursor, property, &trial, property.patience(), Judging::Sampled)?.is_some() {
        confirm(cursor, property, trial, prefix)?;
    }
    let walker = &mut *cursor.walker;
    if walker.world.path.len() > prefix {
        walker.walked.survey.healed += 1;
        if walker.walked.survey.recovered.is_none() {
            walker.walked.survey.recovered = Some(walker.world.to_state(&walker.plan.start));
        }
    }
    Ok(())
}

/// Lets the latest messages of some disconnected nodes arrive. They may start work that their sender will never finish.
fn deliver_last_words(cursor: &mut Cursor<'_, '_>, connected: &[bool]) -> Result<(), Stop> {
    for outsider in (0..connected.len()).filter(|node| !connected[*node]) {
        if !cursor.walker.random.percent(TUNING.last_words) {
            continue;
        }
        for receiver in (0..connected.len()).filter(|node| connected[*node]) {
            let latest =
                cursor.walker.world.messages().iter().rfind(|message| message.link() == (outsider, receiver));
            if let Some(&message) = latest.filter(|_| cursor.within_limits().is_ok()) {
                cursor.deliver(message)?;
            }
        }
    }
    Ok(())
}

fn addresses(walker: &Walker<'_>, connected: &[bool]) -> Vec<Address> {
    let addresses = walker.plan.rules.addresses.iter().zip(connected);
    addresses.filter(|(_, is)| **is).map(|(address, _)| *address).collect()
}

/// Replays the events before a stall with all checks, and repeats the run with more patience. Returns `Ok` if it then
/// reaches its goal.
#[cold]
fn confirm(cursor: &mut Cursor<'_, '_>, property: &Healing, trial: Trial, prefix: usize) -> Result<(), Stop> {
    let walker = &mut *cursor.walker;
    walker.check_invariants()?;
    walker.world.path.truncate(prefix);
    walker.replay(&walker.world.events())?;
    let before = walker.world.snapshot(0);
    // Without a budget, a cursor archives nothing.
    let (states, patience) = (walker.walked.states, property.patience().saturating_mul(CONFIRMATION));
    let stall = run(&mut Cursor::new(walker, cursor.guidance, 0), property, &trial, patience, Judging::Exact);
    walker.walked.states = states;
    let Some(Stall { outcome, .. }) = stall? else { return Ok(()) };
    walker.jump(&before);
    walker.walked.survey.stalled = Some(trial);
    Err(walker.end(Verdict::Livelock { goal: property.name().to_owned(), outcome, round: 0 }).into())
}

/// Runs a trial until its goal holds or `patience` is over. Returns [`Stop::Walk`] if it decides nothing.
pub(super) fn run(
    cursor: &mut Cursor<'_, '_>,
    property: &Healing,
    trial: &Trial,
    patience: Duration,
    judging: Judging,
) -> Result<Option<Stall>, Stop> {
    let mut run = Run::begin(cursor, trial, judging)?;
    let connected = addresses(cursor.walker, &run.fair.connected);
    let deadline = patience.min(property.patience());
    let period = if judging == Judging::Sampled { TUNING.judging_period } else { 1 };
    // The numbers of steps, of events and of changes of shape at the last judgement.
    let mut judged: Option<(usize, usize, u64)> = None;
    loop {
        let (next, walker) = (run.fair.pop(), &*cursor.walker);
        let events_max = if run.fair.now() / OVERDUE.0 > deadline { OVERDUE.1 } else { EVENTS_MAX };
        let is_spent = run.fair.events >= events_max || is_full(walker);
        let is_over = next.is_none() || run.fair.now() > if is_spent { deadline } else { patience };
        // Judging only before timers saves most evaluations, and skips states in the middle of an exchange.
        let is_due = judged.is_none_or(|(steps, events, reshaped)| {
            next.is_some_and(|next| next.sort == Sort::Timer)
                && (walker.world.path.len() > steps || judging == Judging::Sampled)
                && (run.fair.events >= events + period || cursor.reshaped > reshaped)
        });
        if is_over || is_due {
            judged = Some((walker.world.path.len(), run.fair.events, cursor.reshaped));
            if !walker.ask(property.name(), |view| property.applies(view, &connected))? {
                return Err(Stop::Walk);
            }
            let is_late = is_over || run.fair.now() > property.patience() / LATE;
            if is_late && walker.ask(property.name(), |view| property.excuses(view, &connected))? {
                return Err(Stop::Walk);
            }
            let outcome =
                match run.awaited.iter().zip(0..).find_map(|(command, node)| Some(((*command)?, node))) {
                    None => walker.ask(property.name(), |view| property.check(view, &connected))?,
                    Some(_) if !is_over => Outcome::default(),
                    Some((command, node)) => {
                        let client: Address = walker.plan.rules.addresses[node];
                        Outcome::fails(format!("{client} gets no response to its command {command}"))
                            .blaming(client, "results")
                    }
                };
            if outcome.is_ok() && trial.lingers {
                next.map_or(Ok(()), |step| run.take(cursor, step))?;
                return run.linger(cursor, property, &connected, (deadline, patience));
            }
            if outcome.is_ok() {
                return Ok(None);
            }
            if is_over {
                let outcome = in_context(&outcome, &connected, deadline);
                return Ok(Some(Stall { outcome, events: run.events, deadlocked: next.is_none() }));
            }
        }
        match next {
            Some(step) if !is_spent && !walker.is_over() => run.take(cursor, step)?,
            _ => return Err(Stop::Walk),
        }
    }
}

fn is_full(walker: &Walker<'_>) -> bool {
    walker.is_too_large() || walker.world.table.bytes() > 2 * table::BYTES_MAX
}

fn in_context(outcome: &Outcome, connected: &[Address], patience: Duration) -> Outcome {
    let names: Vec<String> = connected.iter().map(Address::to_string).collect();
    let context = format!(
        "although for {patience:?} the links among {} were reliable, and no new commands came",
        names.join(", ")
    );
    let reason =
        if outcome.reason().is_empty() { context } else { format!("{}, {context}", outcome.reason()) };
    outcome.clone().because(reason)
}

struct Run {
    fair: FairRun,
    /// For each connected client, the number of the command that is outstanding or about to be invoked.
    awaited: Vec<Option<usize>>,
    judging: Judging,
    events: Vec<Taken>,
}

impl Run {
    /// Restarts the connected servers that are down, and schedules all pending timers.
    fn begin(cursor: &mut Cursor<'_, '_>, trial: &Trial, judging: Judging) -> Result<Self, Stop> {
        let awaited = trial.connected.iter().enumerate().map(|(node, connected)| {
            let local = cursor.walker.world.local(node);
            let worker = local.node.as_worker().filter(|_| *connected && local.up)?;
            let is_due = local.timers.timers().iter().any(PendingTimer::is_invocation);
            Some(worker.sent_count() + usize::from(is_due)).filter(|sent| *sent > worker.result_count())
        });
        let awaited: Vec<Option<usize>> = awaited.collect();
        let takes_part =
            |node: usize| trial.connected[node] && (awaited[node].is_some() || !cursor.is_client(node));
        let connected = (0..awaited.len()).map(takes_part).collect();
        cursor.lose_messages();
        let fair = FairRun::new(&mut cursor.walker.world, connected, &cursor.in_flight, trial.seed);
        let mut run = Self { fair, awaited, judging, events: Vec::new() };
        run.fair.pop_urgent().map_or(Ok(()), |step| run.take(cursor, step))?;
        Ok(run)
    }

    /// Continues with the other servers on one-way links, until the regime has stayed the same for its window. A few changes are
    /// forgiven: an outsider may have had the right to cause them before it was cut off.
    fn linger(
        mut self,
        cursor: &mut Cursor<'_, '_>,
        property: &Healing,
        connected: &[Address],
        (deadline, patience): (Duration, Duration),
    ) -> Result<Option<Stall>, Stop> {
        let Some((what, window)) = property.stability() else { return Ok(None) };
        let addresses = &cursor.walker.plan.rules.addresses;
        let outsiders: Vec<usize> = cursor
            .servers
            .iter()
            .copied()
            .filter(|server| !connected.contains(&addresses[*server]))
            .collect();
        outsiders.iter().for_each(|outsider| self.fair.admit_deaf(&mut cursor.walker.world, *outsider));
        let (begun, first) = (self.fair.now(), self.fair.events);
        let (mut regime, mut since) = (None, begun);
        while let Some(step) = self.fair.pop() {
            let (now, walker) = (self.fair.now(), &*cursor.walker);
            let present = walker.ask(property.name(), |view| property.regime(view, connected))?;
            if present != regime || present.is_none() {
                (regime, since) = (present, now);
            } else if now.saturating_sub(since) >= window {
                return Ok(None);
            }
            let (waited, events) =
                (now.saturating_sub(begun).saturating_sub(window), self.fair.events - first);
            if waited > patience || waited / OVERDUE.0 > deadline && events >= OVERDUE.1 {
                let names: Vec<String> =
                    outsiders.iter().map(|outsider| addresses[*outsider].to_string()).collect();
                let outside = if names.is_empty() {
                    String::new()
                } else {
                    format!(" while {} can only send", names.join(", "))
                };
                let outcome = Outcome::fails(format!("{what} never stays for {window:?}{outside}"));
                let outcome = in_context(&outcome, connected, deadline);
                return Ok(Some(Stall { outcome, events: self.events, deadlocked: false }));
            }
            if events >= EVENTS_MAX || is_full(walker) || walker.is_over() {
                return Err(Stop::Walk);
            }
            self.take(cursor, step)?;
        }
        Ok(None)
    }

    /// Takes an event, and the urgent ones after it.
    fn take(&mut self, cursor: &mut Cursor<'_, '_>, first: Move) -> Result<(), Stop> {
        let mut next = Some(first);
        while let Some(step) = next {
            let (node, is_recorded) = (step.node(), self.judging == Judging::Exact);
            let before = if is_recorded { cursor.walker.fingerprint(node)? } else { 0 };
            // Archived states of this run need only what its latest events sent.
            cursor.in_flight.drain(..cursor.in_flight.len().saturating_sub(self.awaited.len()));
            let mut effects = cursor.perform(step, false)?;
            let walker = &mut *cursor.walker;
            if is_recorded && effects.happened {
                let sent_new = effects.network || walker.plan.rules.links.consume();
                self.events.push(Taken { step, locals: (before, walker.fingerprint(node)?), sent_new });
            }
            let worker = walker.world.local(node).node.as_worker();
            if worker.is_some_and(|worker| Some(worker.result_count()) >= self.awaited[node]) {
                // Its next command could repair what this run is meant to expose.
                (self.fair.connected[node], self.awaited[node]) = (false, None);
                effects.sent.clear();
            }
            if !self.fair.follow(&mut walker.world, step, &effects) {
                return Err(Stop::Walk);
            }
            next = self.fair.pop_urgent();
        }
        Ok(())
    }
}
