//! Makes a trace short and readable: no event in it can be left out, and causes stand next to their effects.

use std::borrow::Cow;
use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ahash::AHashMap;
use framework::Address;
use framework::sorted::SortedSet;
use framework::testing::{Event, Payload};
use host::supervisor::Stopwatch;

use crate::config::Config;
use crate::counterexample::cursor::{PathCursor, StepOutcome};
use crate::counterexample::replay::new_messages;
use crate::counterexample::stand_in::stand_in;
use crate::model::channel;
use crate::model::deadlock;
use crate::model::state::State;
use crate::results::{Trace, Verdict};
use crate::settings::Settings;

/// The finding that a trace has to show, under the search's own settings.
#[derive(Debug)]
pub struct Target<'a> {
    verdict: &'a Verdict,
    settings: &'a Settings,
    /// The same with the search's assumptions, which a shorter trace must respect too.
    config: Option<&'a Config>,
    alive: Option<&'a Alive>,
    /// The number of steps that may still be tried: the same on every machine, and a limit for very long minimizations.
    steps_left: Cell<u64>,
}

/// The greatest number of steps for minimizing, which take some seconds.
const STEPS_MAX: u64 = 2_000_000;

/// The number of steps without success after which a trace stays as it is. A trace of 400 events is tried without each of them before that;
/// a longer one that is still as long consists of commands that all matter, and says little.
const PATIENCE: u64 = 100_000;

impl<'a> Target<'a> {
    /// Returns the target for a verdict. Some verdicts have no trace that could be shortened: those without a state to
    /// show, a handler that does not return, and a handler that is not deterministic.
    pub fn new(verdict: &'a Verdict, settings: &'a Settings) -> Self {
        Self { verdict, settings, config: None, alive: None, steps_left: Cell::new(STEPS_MAX) }
    }

    /// Returns the target for a verdict of the engine.
    pub(crate) fn of(verdict: &'a Verdict, config: &'a Config) -> Self {
        Self { config: Some(config), ..Self::new(verdict, config) }
    }

    /// Limits the number of steps that are tried.
    #[must_use]
    pub fn within(self, steps: u64) -> Self {
        self.steps_left.set(steps);
        self
    }

    /// Returns a cursor that checks nothing but the target.
    fn cursor(&self, start: &State) -> PathCursor {
        let all = self.settings;
        let mut own =
            Settings { delivery: all.delivery.clone(), stuck: all.stuck.clone(), ..Settings::default() };
        match self.verdict {
            Verdict::Violated { invariant, .. } => own = all.only_invariant(invariant),
            Verdict::GoalFound { goal } => {
                own.goals.extend(all.goals.iter().filter(|it| it.name() == goal).cloned())
            }
            Verdict::PredicatePanicked { predicate, .. } => {
                own = all.only_invariant(predicate);
                // Only their panics matter, so prunes and ends can pass for goals.
                let others = all.goals.iter().chain(&all.prunes).chain(all.stuck.iter().flatten());
                own.goals.extend(others.filter(|it| it.name() == predicate).cloned());
            }
            _ => {}
        }
        PathCursor::new(own, start)
    }

    /// Returns whether the target shows where `events` have led a cursor.
    fn shows(&self, checked: &StepOutcome, state: &State, events: &[Event]) -> bool {
        match (self.verdict, checked) {
            (wanted, StepOutcome::HandlerFailed(found) | StepOutcome::Failed(found)) => {
                wanted.is_same_finding(found)
            }
            (Verdict::GoalFound { .. }, StepOutcome::Goal(_)) => true,
            (Verdict::Stuck { .. }, _) => deadlock::is_stuck(state, events, self.settings),
            _ => false,
        }
    }

    /// Applies `events` in order until the target shows, and skips those that are not possible. Returns the events that
    /// happened, or `None` if the target never shows.
    fn way<'e>(
        &self,
        start: &PathCursor,
        events: impl Iterator<Item = &'e Event>,
        replay: Replay<'_>,
    ) -> Option<Way> {
        if self.shows(&start.check(), start.state(), &[]) {
            return Some(Way { events: Vec::new(), places: Vec::new() });
        }
        self.continue_from((&[], &[]), start.clone(), events, replay)
    }

    /// Continues from a cursor to which `before` led: events, and the places at which they happened. The returned way has only the
    /// places from there on.
    fn continue_from<'e>(
        &self,
        (before, places_before): (&[Event], &[Place]),
        mut cursor: PathCursor,
        events: impl Iterator<Item = &'e Event>,
        replay: Replay<'_>,
    ) -> Option<Way> {
        let mut way = Way { events: before.to_vec(), places: Vec::new() };
        for event in events {
            let steps_left = self.steps_left.get();
            if steps_left == 0 || self.settings.cancel.is_canceled() {
                return None;
            }
            self.steps_left.set(steps_left - 1);
            if let Some(alive) = self.alive {
                alive.steps.fetch_add(1, Ordering::Relaxed);
            }

            let mut place = Place { cursor: cursor.clone(), added: Vec::new() };
            let mut event = Cow::Borrowed(event);
            let mut checked = cursor.step(&event);
            if replay.stand_ins
                && let StepOutcome::Impossible(reason) = &checked
            {
                let added = places_before.iter().chain(&way.places).rev().map(|place| &place.added[..]);
                let past = way.events.iter().rev().zip(added);
                if let Some(other) = stand_in(&event, reason, cursor.state(), past) {
                    checked = cursor.step(&other);
                    event = Cow::Owned(other);
                }
            }

            let is_skipped = match &checked {
                StepOutcome::Impossible(_) => true,
                StepOutcome::HandlerFailed(found) => !self.verdict.is_same_finding(found),
                _ => self.config.is_some_and(|config| config.excluding(&cursor.state().view()).is_some()),
            };
            if is_skipped {
                cursor = place.cursor;
                continue;
            }

            if replay.stand_ins {
                place.added = new_messages(place.cursor.state(), cursor.state(), event.node());
            }
            way.events.push(event.into_owned());
            way.places.push(place);
            if self.shows(&checked, cursor.state(), &way.events) {
                return Some(way);
            }
        }
        replay.at_end.is_some_and(|shows| shows(cursor.state())).then_some(way)
    }

    /// Returns whether exactly these events lead to the target, and no fewer.
    pub fn is_reached_by(&self, start: &State, events: &[Event]) -> bool {
        let way = self.way(&self.cursor(start), events.iter(), Replay::default());
        way.is_some_and(|way| way.events.len() == events.len())
    }
}

/// Events that lead to the target, and the places at which they happened.
#[derive(Debug)]
struct Way {
    events: Vec<Event>,
    places: Vec<Place>,
}

/// The position before an event.
#[derive(Debug)]
struct Place {
    cursor: PathCursor,
    /// The messages that the event has added to the network, if stand-ins are looked for.
    added: Vec<(Address, Payload)>,
}

/// The way in which a candidate trace is replayed.
#[derive(Clone, Copy, Default)]
struct Replay<'r> {
    /// Whether similar events replace those that have become impossible. Otherwise these are left out as well.
    stand_ins: bool,
    /// A finding that is looked for in the last state only.
    at_end: Option<&'r dyn Fn(&State) -> bool>,
}

/// Shortens a trace, if the settings say so, and puts it in reading order.
///
/// Both try events in combinations that the search may not have met, and in some of them a handler may not return. So
/// this runs on a separate thread; if that gets stuck, the result is the shortest trace found until then.
pub(crate) fn explain(trace: Trace, verdict: &Verdict, settings: &Config) -> Trace {
    // No trace shows such a finding again, as with a handler that hangs.
    if !verdict.is_same_finding(verdict) {
        return trace;
    }
    let work = {
        let (trace, verdict, settings) = (trace.clone(), verdict.clone(), settings.clone());
        move |alive: &Alive| {
            explain_now(
                trace,
                &Target { alive: Some(alive), ..Target::of(&verdict, &settings) },
                Replay::default(),
            )
        }
    };
    watched(trace.events.clone(), settings.handler_time, work)
        .unwrap_or_else(|events| Trace { events, ..trace })
}

/// Like [`explain`], for a finding that is too expensive to look for anywhere but in the last state. The caller is [`watched`].
pub(crate) fn ending_in(
    trace: Trace,
    shows: &dyn Fn(&State) -> bool,
    settings: &Config,
    alive: &Alive,
) -> Trace {
    let target = Target::of(&Verdict::Exhausted, settings);
    explain_now(
        trace,
        &Target { alive: Some(alive), ..target },
        Replay { stand_ins: false, at_end: Some(shows) },
    )
}

/// Runs a minimization of `events` on a separate thread. If it hangs, returns the shortest events found until then.
pub(crate) fn watched<R: Send + 'static>(
    events: Vec<Event>,
    handler_time: Duration,
    work: impl FnOnce(&Alive) -> R + Send + 'static,
) -> Result<R, Vec<Event>> {
    let alive = Arc::new(Alive { best: Mutex::new(events), ..Alive::default() });
    let (done, result) = channel::unbounded();
    let own = Arc::clone(&alive);
    // The receiver is gone if this took too long.
    std::thread::spawn(move || done.send(work(&own)).is_ok());
    let mut before = (0, 0);
    loop {
        if let Some(explained) = Stopwatch::wait(handler_time, |pause| result.recv_timeout(pause).ok()) {
            return Ok(explained);
        }
        let now = (alive.steps.load(Ordering::Relaxed), alive.running.load(Ordering::Relaxed));
        if std::mem::replace(&mut before, now) == now {
            return Err(alive.best.lock().unwrap_or_else(PoisonError::into_inner).clone());
        }
    }
}

/// The progress of a minimization on another thread.
#[derive(Debug, Default)]
pub(crate) struct Alive {
    /// The number of handler calls so far.
    steps: AtomicU64,
    /// The handler call that the check of a last state is in.
    pub(crate) running: AtomicU64,
    best: Mutex<Vec<Event>>,
}

fn explain_now(trace: Trace, target: &Target<'_>, exact: Replay<'_>) -> Trace {
    let shorten = target.settings.minimize && !target.settings.supervision.keep_traces;
    let start = target.cursor(&trace.start);
    let mut events = trace.events;
    loop {
        let mut len = usize::MAX;
        while shorten && events.len() < len {
            len = events.len();
            events = minimize_with(&start, events, target, Replay { stand_ins: true, ..exact });
            events = minimize_with(&start, events, target, exact);
        }
        let ordered = reading_order(&start, &events, target, exact);
        match ordered {
            // In this order the target shows earlier, so some events can be left out after all.
            Some(shorter) if shorten && shorter.len() < events.len() => events = shorter,
            Some(ordered) if ordered.len() == events.len() => {
                return Trace { events: ordered, ..trace };
            }
            _ => return Trace { events, ..trace },
        }
    }
}

/// Leaves events out as long as the target still shows, first many at a time, then one by one, until none can be left
/// out: not even together with those that are no longer possible without it.
///
/// Returns `events` as they are if they do not show the target.
///
/// Source: Zeller and Hildebrandt, *Simplifying and Isolating Failure-Inducing Input* (ddmin); DSLabs `TraceMinimizer`.
pub fn minimize(start: &State, events: Vec<Event>, target: &Target<'_>) -> Vec<Event> {
    minimize_with(&target.cursor(start), events, target, Replay::default())
}

fn minimize_with(
    start: &PathCursor,
    events: Vec<Event>,
    target: &Target<'_>,
    replay: Replay<'_>,
) -> Vec<Event> {
    let Some(mut way) = target.way(start, events.iter(), replay) else { return events };
    let direct = without_detours(&way);
    if direct.len() < way.events.len()
        && let Some(shorter) = target.way(start, direct.iter(), replay)
    {
        way = shorter;
    }
    leave_out_kinds(start, &mut way, target, replay);
    let mut size = way.events.len() / 2;
    let mut left_at_success = target.steps_left.get();
    loop {
        size = size.max(1);
        let mut shorter = false;
        // From the end, because late events are needed less often. The events before the gap are not run again.
        let mut end = way.events.len();
        while end > 0 {
            if left_at_success - target.steps_left.get() > PATIENCE {
                return way.events;
            }
            let begin = end.saturating_sub(size);
            let (before, rest) = ((&way.events[..begin], &way.places[..begin]), &way.events[end..]);
            match target.continue_from(before, way.places[begin].cursor.clone(), rest.iter(), replay) {
                Some(fewer) if fewer.events.len() < way.events.len() => {
                    (shorter, left_at_success) = (true, target.steps_left.get());
                    way.places.truncate(begin);
                    way.places.extend(fewer.places);
                    way.events = fewer.events;
                    if let Some(alive) = target.alive {
                        alive.best.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&way.events);
                    }
                }
                _ => {}
            }
            end = begin;
        }
        if size == 1 && !shorter {
            return way.events;
        }
        size /= 2;
    }
}

/// Leaves out all events of one kind at one node, for each kind with which the target still shows: the requests that a client repeats,
/// the heartbeats of a server. There are hundreds of them in a long run, and few kinds.
fn leave_out_kinds(start: &PathCursor, way: &mut Way, target: &Target<'_>, replay: Replay<'_>) {
    let kind = |event: &Event| (event.node(), event.handler());
    let kinds: SortedSet<(Address, String)> = way.events.iter().map(kind).collect();
    for unwanted in kinds {
        let rest = way.events.iter().filter(|event| kind(event) != unwanted);
        if let Some(fewer) = target.way(start, rest, replay)
            && fewer.events.len() < way.events.len()
        {
            *way = fewer;
        }
    }
}

/// Leaves out the detours of every node: its events from one component (fields, timers, durable state, sent messages) to
/// the next time that it has the same one. No other node notices, because delivering a message does not remove it. So
/// the thousands of heartbeats of a long run go at once.
fn without_detours(way: &Way) -> Vec<Event> {
    let Some((last, before)) = way.events.split_last() else { return Vec::new() };
    let mut kept = vec![true; before.len()];
    for (node, address) in way.places[0].cursor.state().addresses().iter().enumerate() {
        let steps: Vec<usize> = (0..before.len()).filter(|step| before[*step].node() == *address).collect();
        // The component before each step, and the one in which the last event finds the node.
        let places = steps.iter().copied().chain([before.len()]);
        let components: Vec<(u128, usize)> =
            places.map(|place| way.places[place].cursor.state().component(node)).collect();
        let latest: AHashMap<_, usize> = components.iter().enumerate().map(|(at, key)| (key, at)).collect();
        let mut at = 0;
        while at < steps.len() {
            let again = latest[&components[at]];
            steps[at..again].iter().for_each(|step| kept[*step] = false);
            at = again + 1;
        }
    }
    let kept = before.iter().zip(kept).filter(|(_, kept)| *kept).map(|(event, _)| event);
    kept.chain([last]).cloned().collect()
}

/// A trace with more events than this is too long to be read from top to bottom.
const READABLE_MAX: usize = 2_000;

/// Orders events so that each stands close after what caused it, without changing what any node sees: the order of the
/// events of one node stays, and a message is sent before it is received. The last event stays the last.
///
/// Returns the events up to the target, or `None` if it does not show in this order.
///
/// Source: DSLabs `SearchState.humanReadableTrace`.
fn reading_order(
    start: &PathCursor,
    events: &[Event],
    target: &Target<'_>,
    exact: Replay<'_>,
) -> Option<Vec<Event>> {
    if events.len() > READABLE_MAX {
        return None;
    }
    let causes = causes(start.state(), events, target.settings)?;
    let mut left: Vec<usize> = (0..events.len()).collect();
    let mut is_left = vec![true; events.len()];
    let mut order: Vec<usize> = Vec::with_capacity(events.len());
    while !left.is_empty() {
        let possible: Vec<usize> = left
            .iter()
            .copied()
            .filter(|i| causes[*i].iter().all(|cause| !is_left[*cause]))
            .filter(|i| left.len() == 1 || *i + 1 != events.len())
            .collect();
        let follows = |i: &&usize| order.last().is_some_and(|last| causes[**i].contains(last));
        let next = *possible.iter().find(follows).or(possible.first())?;
        left.retain(|i| *i != next);
        is_left[next] = false;
        order.push(next);
    }
    let ordered: Vec<Event> = order.into_iter().map(|i| events[i].clone()).collect();
    let happened = target.way(start, ordered.iter(), exact)?.events;
    // The two orders end differently only if a handler is nondeterministic.
    (happened.len() < events.len() || ends_the_same(start.state(), events, &ordered, target.settings))
        .then_some(happened)
}

/// Returns for each event its causes in this trace: the previous event at its node, and the first event that sent its
/// message.
fn causes(start: &State, events: &[Event], settings: &Settings) -> Option<Vec<Vec<usize>>> {
    let mut state = start.clone();
    let mut sent: Vec<(Address, Address, Payload, usize)> = Vec::new();
    let mut causes = Vec::with_capacity(events.len());
    for (i, event) in events.iter().enumerate() {
        let node = event.node();
        let mut own: Vec<usize> = Vec::new();
        own.extend((0..i).rev().find(|j| events[*j].node() == node));
        if let Event::Deliver(e) = event {
            let by = sent
                .iter()
                .rfind(|(from, to, message, _)| *from == e.from && *to == e.to && *message == e.message);
            own.extend(by.map(|(.., by)| *by));
        }
        causes.push(own);
        match state.step(event, &settings.delivery) {
            Ok(next) => {
                for (to, message) in new_messages(&state, &next, node) {
                    sent.push((node, to, message, i));
                }
                state = next;
            }
            Err(_) if i + 1 == events.len() => {}
            Err(_) => return None,
        }
    }
    Some(causes)
}

fn ends_the_same(start: &State, a: &[Event], b: &[Event], settings: &Settings) -> bool {
    let delivery = &settings.delivery;
    let end = |events: &[Event]| {
        events.iter().try_fold(start.clone(), |state, event| state.step(event, delivery)).ok()
    };
    match (end(a), end(b)) {
        (Some(a), Some(b)) => a.is_same_state(&b),
        (None, None) => true,
        _ => false,
    }
}

/// Returns whether a trace shows the target, but no longer does without any one of its events.
pub fn is_one_minimal(trace: &Trace, target: &Target<'_>) -> bool {
    let start = target.cursor(&trace.start);
    target.is_reached_by(&trace.start, &trace.events)
        && (0..trace.events.len()).all(|i| {
            let rest = trace.events[..i].iter().chain(&trace.events[i + 1..]);
            target.way(&start, rest, Replay::default()).is_none()
        })
}
