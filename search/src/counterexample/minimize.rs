//! Makes a trace short and readable: no event in it can be left out, and causes stand next to their effects.

use std::borrow::Cow;
use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ahash::AHashMap;
use crossbeam::channel;
use framework::Address;
use framework::testing::{Event, Payload, Step, View};
use im::ordset::DiffItem;
use supervisor::Stopwatch;

use crate::config::Config;
use crate::counterexample::stand_in::{added, stand_in};
use crate::model::deadlock;
use crate::model::observe::Follower;
use crate::model::order;
use crate::model::state::{State, StepError};
use crate::results::{HandlerFault, Trace, Verdict};
use crate::settings::Settings;
use framework::testing::guard;

/// The finding that a trace has to show, under the search's own settings.
#[derive(Debug)]
pub struct Target<'a> {
    aim: Aim<'a>,
    settings: &'a Settings,
    /// The same with the search's assumptions, which a shorter trace must respect too.
    config: Option<&'a Config>,
    alive: Option<&'a Alive>,
    /// The violated monitor at the start of the trace.
    monitor_at_start: OnceCell<Option<Follower<'a>>>,
    /// The number of steps that may still be tried: the same on every machine, and a limit for very long minimizations.
    steps_left: Cell<u64>,
}

/// The greatest number of steps for minimizing, which take some seconds.
const STEPS_MAX: u64 = 2_000_000;

/// The number of steps without success after which a trace stays as it is. A trace of 400 events is tried without each of them before that;
/// a longer one that is still as long consists of commands that all matter, and says little.
const PATIENCE: u64 = 100_000;

#[derive(Debug)]
enum Aim<'a> {
    Violation(&'a str),
    Goal(&'a str),
    Stuck,
    HandlerPanic(&'a HandlerFault),
    HandlerDeath(&'a HandlerFault),
    PredicatePanic(&'a str),
    /// A finding that should not be tried again.
    Nothing,
}

impl<'a> Target<'a> {
    /// Returns the target for a verdict. Some verdicts have no trace that could be shortened: those without a state to
    /// show, a handler that does not return, and a handler that is not deterministic.
    pub fn new(verdict: &'a Verdict, settings: &'a Settings) -> Self {
        let aim = match verdict {
            Verdict::Violated { invariant, .. } => Aim::Violation(invariant),
            Verdict::GoalFound { goal } => Aim::Goal(goal),
            Verdict::Stuck { .. } => Aim::Stuck,
            Verdict::HandlerPanicked(fault) => Aim::HandlerPanic(fault),
            Verdict::HandlerDied(fault) => Aim::HandlerDeath(fault),
            Verdict::PredicatePanicked { predicate, .. } => Aim::PredicatePanic(predicate),
            _ => Aim::Nothing,
        };
        let (monitor_at_start, steps_left) = (OnceCell::new(), Cell::new(STEPS_MAX));
        Self { aim, settings, config: None, alive: None, monitor_at_start, steps_left }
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

    /// Takes a step that the search could have taken.
    fn step(&self, state: &State, event: &Event) -> Result<State, StepError> {
        state.step_seeking(event, &self.settings.delivery, self.settings.stuck.is_some())
    }

    /// Returns whether the target shows in a state to which `events` led.
    fn is_state(&self, state: &State, events: &[Event]) -> bool {
        let settings = self.settings;
        match self.aim {
            Aim::Violation(name) => settings
                .invariants
                .iter()
                .any(|p| p.name() == name && guard::catch(|| p.check(&state.view()).is_ok()) == Ok(false)),
            Aim::Goal(_) if state.initializing().next().is_some() => false,
            Aim::Goal(name) => settings
                .goals
                .iter()
                .any(|p| p.name() == name && guard::catch(|| p.check(&state.view()).is_ok()) == Ok(true)),
            Aim::PredicatePanic(name) => {
                let predicates = settings.invariants.iter().chain(&settings.goals).chain(&settings.prunes);
                let ends = settings.stuck.iter().flatten();
                predicates
                    .chain(ends)
                    .any(|p| p.name() == name && guard::catch(|| p.check(&state.view())).is_err())
            }
            Aim::Stuck => deadlock::is_stuck(state, events, settings),
            Aim::HandlerPanic(_) | Aim::HandlerDeath(_) | Aim::Nothing => false,
        }
    }

    /// Returns whether the target shows in a step.
    fn is_step(&self, before: &State, event: &Event, after: &State) -> bool {
        let (Aim::Violation(name) | Aim::PredicatePanic(name)) = self.aim else { return false };
        let wanted = matches!(self.aim, Aim::Violation(_)).then_some(false);
        let shows = self.settings.step_invariants.iter().filter(|p| p.name() == name).any(|p| {
            let (before, after): (View<'_>, View<'_>) = (before.view(), after.view());
            let step = Step { before: &before, event, after: &after };
            guard::catch(|| p.check(&step).is_ok()).ok() == wanted
        });
        // In this order, because almost no step shows it, and comparing the bytes of nodes takes longer than all the
        // rest.
        shows && !before.is_same_state(after)
    }

    /// Returns the violated monitor at the start of the trace, if the target is a monitor.
    fn watch(&self, start: &State) -> Option<Follower<'a>> {
        let begin = || {
            let Aim::Violation(name) = self.aim else { return None };
            let monitor = self.settings.monitors.iter().find(|monitor| monitor.name() == name)?;
            Follower::at(monitor, start).ok()
        };
        self.monitor_at_start.get_or_init(begin).clone()
    }

    /// Returns whether a step fails as the target does.
    fn is_error(&self, error: &StepError) -> bool {
        match (&self.aim, error) {
            (Aim::HandlerPanic(wanted), StepError::Panicked(fault))
            | (Aim::HandlerDeath(wanted), StepError::Died(fault)) => *wanted == fault,
            _ => false,
        }
    }

    /// Applies `events` in order until the target shows, and skips those that are not possible. Returns the events that
    /// happened, or `None` if the target never shows.
    fn reach<'e>(&self, start: &State, events: impl Iterator<Item = &'e Event>) -> Option<Vec<Event>> {
        self.way(start, events, Replay::default()).map(|way| way.events)
    }

    /// Like [`reach`](Self::reach), with the states between.
    fn way<'e>(
        &self,
        start: &State,
        events: impl Iterator<Item = &'e Event>,
        replay: Replay<'_>,
    ) -> Option<Way<'a>> {
        let place = Place { state: start.clone(), watch: self.watch(start), added: Vec::new() };
        let seen = place.watch.as_ref().is_some_and(|watch| !watch.outcome.is_ok());
        if seen || self.is_state(start, &[]) {
            return Some(Way { events: Vec::new(), places: Vec::new() });
        }
        self.continue_from((&[], &[]), place, events, replay)
    }

    /// Continues from a place to which `before` led: events, and the places at which they happened. The returned way has only the
    /// places from there on.
    fn continue_from<'e>(
        &self,
        (before, places_before): (&[Event], &[Place<'a>]),
        place: Place<'a>,
        events: impl Iterator<Item = &'e Event>,
        replay: Replay<'_>,
    ) -> Option<Way<'a>> {
        let Place { mut state, mut watch, .. } = place;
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
            let mut event = Cow::Borrowed(event);
            let mut step = self.step(&state, &event);
            if replay.stand_ins
                && let Err(reason) = &step
            {
                let added = places_before.iter().chain(&way.places).rev().map(|place| &place.added[..]);
                let past = way.events.iter().rev().zip(added);
                if let Some(other) = stand_in(&event, reason, &state, past) {
                    step = self.step(&state, &other);
                    event = Cow::Owned(other);
                }
            }
            let event = &*event;
            match step {
                Ok(next) if self.config.is_some_and(|config| config.excluding(&next.view()).is_some()) => {}
                Ok(next) => {
                    way.events.push(event.clone());
                    let added = if replay.stand_ins { added(&state, event, &next) } else { Vec::new() };
                    way.places.push(Place { state: state.clone(), watch: watch.clone(), added });
                    let seen = watch.as_mut().is_some_and(|watch| {
                        watch.see_states(&state, event, &next).is_ok() && !watch.outcome.is_ok()
                    });
                    if seen || self.is_state(&next, &way.events) || self.is_step(&state, event, &next) {
                        return Some(way);
                    }
                    state = next;
                }
                Err(error) if self.is_error(&error) => {
                    way.events.push(event.clone());
                    way.places.push(Place { state, watch, added: Vec::new() });
                    return Some(way);
                }
                Err(_) => {}
            }
        }
        replay.at_end.is_some_and(|shows| shows(&state)).then_some(way)
    }

    /// Returns whether exactly these events lead to the target, and no fewer.
    pub fn is_reached_by(&self, start: &State, events: &[Event]) -> bool {
        self.reach(start, events.iter()).is_some_and(|happened| happened.len() == events.len())
    }
}

/// Events that lead to the target, and the places at which they happened.
#[derive(Debug)]
struct Way<'a> {
    events: Vec<Event>,
    places: Vec<Place<'a>>,
}

/// A state, and the violated monitor there.
#[derive(Clone, Debug)]
struct Place<'a> {
    state: State,
    watch: Option<Follower<'a>>,
    /// The messages that the event which happened there has added to the network, if stand-ins are looked for.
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
    if matches!(Target::new(verdict, settings).aim, Aim::Nothing) {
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
    let (done, result) = channel::bounded(1);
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
    let mut events = trace.events;
    loop {
        let mut len = usize::MAX;
        while shorten && events.len() < len {
            len = events.len();
            events = minimize_with(&trace.start, events, target, Replay { stand_ins: true, ..exact });
            events = minimize_with(&trace.start, events, target, exact);
        }
        let ordered = reading_order(&trace.start, &events, target, exact);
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
    minimize_with(start, events, target, Replay::default())
}

fn minimize_with(start: &State, events: Vec<Event>, target: &Target<'_>, replay: Replay<'_>) -> Vec<Event> {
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
            match target.continue_from(before, way.places[begin].clone(), rest.iter(), replay) {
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
fn leave_out_kinds<'a>(start: &State, way: &mut Way<'a>, target: &Target<'a>, replay: Replay<'_>) {
    let kind = |event: &Event| (event.node(), event.handler());
    let kinds: BTreeSet<(Address, String)> = order::inserted(way.events.iter().map(kind));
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
fn without_detours(way: &Way<'_>) -> Vec<Event> {
    let Some((last, before)) = way.events.split_last() else { return Vec::new() };
    let mut kept = vec![true; before.len()];
    for (node, address) in way.places[0].state.addresses().iter().enumerate() {
        let steps: Vec<usize> = (0..before.len()).filter(|step| before[*step].node() == *address).collect();
        // The component before each step, and the one in which the last event finds the node.
        let places = steps.iter().copied().chain([before.len()]);
        let components: Vec<(u128, usize)> =
            places.map(|place| way.places[place].state.component(node)).collect();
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
    start: &State,
    events: &[Event],
    target: &Target<'_>,
    exact: Replay<'_>,
) -> Option<Vec<Event>> {
    if events.len() > READABLE_MAX {
        return None;
    }
    let causes = causes(start, events, target.settings)?;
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
    (happened.len() < events.len() || ends_the_same(start, events, &ordered, target.settings))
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
                let place = start.addresses().iter().position(|a| *a == node)?;
                for change in state.sent[place].diff(&next.sent[place]) {
                    if let DiffItem::Add((to, message)) = change {
                        sent.push((node, *to, message.clone(), i));
                    }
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
    target.is_reached_by(&trace.start, &trace.events)
        && (0..trace.events.len()).all(|i| {
            let rest = trace.events[..i].iter().chain(&trace.events[i + 1..]);
            target.reach(&trace.start, rest).is_none()
        })
}
