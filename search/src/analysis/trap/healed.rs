//! Continues a system from a state with a healed network: every link up, every node up, first in first out, timers by
//! age.
//!
//! The runs take their events together, so that their handlers run under the watchdog and on all threads.

use std::sync::Arc;
use std::time::Duration;

use framework::Address;
use framework::testing::{Envelope, Event, Local, Payload, Predicate, View};

use super::Probe;
use crate::model::agenda::Agenda;
use crate::model::handler::{Effect, Subject};
use crate::model::state::State;
use crate::settings::Settings;
use crate::strategy::engine::pool::{Pool, Trial};
use crate::strategy::walk::random::Random;
use framework::testing::guard;

/// The time that a message takes.
const LATENCY: Duration = Duration::from_millis(1);

/// A future event at a node.
struct Upcoming {
    node: usize,
    event: Event,
}

/// One run.
struct Run {
    state: State,
    bytes: Vec<Arc<[u8]>>,
    agenda: Agenda<Upcoming>,
    /// For each node, the number of its timers on the agenda: the first of its queue.
    scheduled: Vec<usize>,
    over: Option<Over>,
}

/// The end of a run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Over {
    Reached,
    AtRest,
    /// A handler or the goal fails.
    Failed,
}

/// Continues from each of the states until the goal holds, for at most `events_max` events.
pub(super) fn probe(states: &[State], settings: &Settings, goal: &Predicate, events_max: usize) -> Probe {
    let threads = settings.threads.unwrap_or_else(crate::strategy::engine::default_threads).max(1);
    let mut pool = Pool::take(threads, settings.supervision);
    let mut runs: Vec<Run> = states.iter().map(|state| Run::new(state, goal)).collect();
    let mut random = Random::new(0);
    for _ in 0..events_max {
        let mut next: Vec<(usize, Upcoming)> = Vec::new();
        for (number, run) in runs.iter_mut().enumerate().filter(|(_, run)| run.over.is_none()) {
            match run.open_choice(&mut random).or_else(|| run.agenda.pop()) {
                Some(upcoming) => next.push((number, upcoming)),
                None => run.over = Some(Over::AtRest),
            }
        }
        if next.is_empty() || settings.cancel.is_canceled() {
            break;
        }
        let trials = next
            .iter()
            .map(|(number, upcoming)| {
                let (run, node) = (&runs[*number], upcoming.node);
                let subject = Subject {
                    address: run.state.addresses[node],
                    local: Arc::clone(&run.state.locals[node]),
                    bytes: Arc::clone(&run.bytes[node]),
                };
                Trial { subject, events: vec![upcoming.event.clone()] }
            })
            .collect();
        // A handler that does not return ends all runs: its thread is lost, and with it the pool.
        let Ok(effects) = pool.try_all(trials, settings.handler_time) else { break };
        for ((number, upcoming), effects) in next.into_iter().zip(effects) {
            let run = &mut runs[number];
            run.apply(&upcoming, effects.into_iter().next().unwrap_or(Effect::None));
            run.check(goal);
        }
    }
    let count = |over| runs.iter().filter(|run| run.over == Some(over)).count();
    Probe { sampled: runs.len(), reached: count(Over::Reached), at_rest: count(Over::AtRest), events_max }
}

impl Run {
    fn new(state: &State, goal: &Predicate) -> Self {
        let bytes: Result<Vec<Arc<[u8]>>, _> =
            state.locals.iter().map(|local| local.encode().map(Arc::from)).collect();
        let mut run = Self {
            state: state.clone(),
            bytes: Vec::new(),
            agenda: Agenda::new(),
            scheduled: vec![0; state.locals.len()],
            over: None,
        };
        match bytes {
            Ok(bytes) => run.bytes = bytes,
            Err(_) => run.over = Some(Over::Failed),
        }
        for node in 0..state.locals.len() {
            if state.locals[node].up {
                run.set_timers(node);
            } else {
                run.add(Duration::ZERO, node, Event::Restart { node: state.addresses[node] });
            }
        }
        for envelope in state.network() {
            run.send(envelope.from, envelope.to, envelope.message);
        }
        run.check(goal);
        run
    }

    fn add(&mut self, after: Duration, node: usize, event: Event) {
        self.agenda.add(after, Upcoming { node, event });
    }

    fn send(&mut self, from: Address, to: Address, message: Payload) {
        if let Some(node) = self.state.addresses.iter().position(|address| *address == to) {
            self.add(LATENCY, node, Event::Deliver(Envelope { from, to, message }));
        }
    }

    /// Draws an option of a handler that waits for one.
    fn open_choice(&self, random: &mut Random) -> Option<Upcoming> {
        let node = self.state.locals.iter().position(|local| local.is_choosing())?;
        let timer = random.choose(self.state.locals[node].timers.offers().iter())?.clone();
        Some(Upcoming { node, event: Event::Fire { node: self.state.addresses[node], timer } })
    }

    /// Schedules the new timers of a node, once its handler has finished.
    fn set_timers(&mut self, node: usize) {
        let local: Arc<Local> = Arc::clone(&self.state.locals[node]);
        for timer in local.timers.timers().iter().skip(self.scheduled[node]).filter(|_| !local.is_choosing())
        {
            self.scheduled[node] += 1;
            let event = Event::Fire { node: self.state.addresses[node], timer: timer.clone() };
            self.add(timer.length.at_most(), node, event);
        }
    }

    fn apply(&mut self, upcoming: &Upcoming, effect: Effect) {
        let node = upcoming.node;
        self.scheduled[node] -=
            usize::from(matches!(&upcoming.event, Event::Fire { timer, .. } if !timer.is_offer()));
        self.state.consume(&upcoming.event);
        match effect {
            Effect::None => {}
            Effect::Change { local, mut sent, cancelled, .. } => {
                if !cancelled.is_empty() {
                    self.scheduled[node] -= self.agenda.cancel(|other| {
                        other.node == node
                            && matches!(&other.event, Event::Fire { timer, .. } if cancelled.contains(timer))
                    });
                }
                if !self.state.links().consume() {
                    framework::model::dedup(&mut sent);
                }
                self.state.send(node, sent.clone());
                if let Some((local, bytes)) = local {
                    self.state.locals[node] = local;
                    self.bytes[node] = bytes;
                }
                let from = self.state.addresses[node];
                for (to, message) in sent {
                    self.send(from, to, message);
                }
            }
            Effect::Panicked(_) | Effect::Unsound(_) => {
                self.over = Some(Over::Failed);
                return;
            }
        }
        self.set_timers(node);
    }

    /// Ends the run if the goal holds.
    fn check(&mut self, goal: &Predicate) {
        if self.over.is_some() {
            return;
        }
        match guard::catch(|| goal.check(&View::new(&self.state)).is_ok()) {
            Ok(true) => self.over = Some(Over::Reached),
            Ok(false) => {}
            Err(_) => self.over = Some(Over::Failed),
        }
    }
}
