//! The system of a job, and the states along its path.

use framework::Address;
use framework::testing::{Event, Pace, PendingTimer};
use search::record::{Asked, network, system_of};
use search::{CancelToken, Delivery, Faults, Settings, State, StepError};
use trace::file::{Fault, Network, NodeState, Origin, Step, Timer, TraceFile, VerdictKind};
use trace::question::{Job, Stuck};

use super::resolve::Resolver;

/// A system that is ready to run.
pub struct Ground {
    /// Its predicates.
    pub asked: Asked,
    /// The links and timers that are on.
    pub delivery: Delivery,
    /// The faults that a search may inject.
    pub faults: Faults,
    /// The state before the first event, also of earlier stages.
    pub start: State,
    /// The origin of the traces in answers.
    pub origin: Origin,
}

/// A path whose events happened again.
pub(super) struct Walk {
    /// The state before the first event, and the state after each event.
    pub(super) states: Vec<State>,
    /// The events that happened.
    pub(super) events: Vec<Event>,
    /// The event whose handler failed, and the failure. It is the last event.
    pub(super) failed: Option<(Event, StepError)>,
    /// The event that could not happen. Later events were not tried.
    pub(super) stuck: Option<Stuck>,
}

impl Walk {
    /// The last state.
    pub(super) fn end(&self) -> &State {
        self.states.last().expect("there is a state before the first event")
    }

    /// Returns the number of steps that happened without leaving a choice open that the trace does not have.
    fn steps_without_new_choice(&self, way: &TraceFile) -> usize {
        let is_as_saved = |(step, state): &(&Step, &State)| {
            let was_open = step
                .after
                .as_ref()
                .map_or(step.fault.is_none(), |saved| saved.timers.iter().any(Timer::is_choice));
            was_open || way.node(way.node_of(&step.event)).is_none_or(|node| !state.local(node).is_choosing())
        };
        way.steps.iter().zip(&self.states[1..]).filter(is_as_saved).count()
            + usize::from(self.failed.is_some())
    }

    /// Whether a client waits for an invocation exactly in those of the saved states in which it did before.
    fn agrees_with(&self, way: &TraceFile) -> bool {
        let agrees = |state: &State, node: usize, saved: &NodeState| {
            let waits = state.local(node).timers.timers().iter().any(PendingTimer::is_invocation);
            waits == saved.timers.iter().any(Timer::is_invocation)
        };
        let mut steps = way.steps.iter().zip(&self.states[1..]);
        way.start.nodes.iter().enumerate().all(|(node, saved)| agrees(&self.states[0], node, saved))
            && steps.all(|(step, state)| {
                let saved = way.node(way.node_of(&step.event)).zip(step.after.as_ref());
                saved.is_none_or(|(node, saved)| agrees(state, node, saved))
            })
    }
}

impl Ground {
    /// The links and timers that are switched off, in the form of a trace file.
    pub(super) fn network(&self) -> Network {
        network(&self.delivery, self.start.addresses())
    }

    /// The settings of a search with the permitted events of this system, and without an aim.
    pub(super) fn settings(&self, cancel: &CancelToken) -> Settings {
        Settings {
            delivery: self.delivery.clone(),
            faults: self.faults.clone(),
            cancel: cancel.clone(),
            supervision: self.asked.supervision,
            explain_missed: false,
            ..Settings::default()
        }
    }

    /// Returns some settings with the invariants, step invariants and monitors of this system.
    pub(super) fn with_invariants(&self, settings: Settings) -> Settings {
        let Asked { invariants, step_invariants, monitors, .. } = self.asked.clone();
        Settings { invariants, step_invariants, monitors, ..settings }
    }

    /// Repeats the events of a job's path, preceded by those of the earlier stages.
    pub(super) fn walk(&self, job: &Job) -> Result<Walk, String> {
        self.check_nodes(&job.way)?;
        let fit = |walk: &Result<Walk, String>| {
            walk.as_ref().ok().map(|walk| walk.steps_without_new_choice(&job.way))
        };
        let walk = self.walk_at_any_pace(&self.start, job);
        let mut system = system_of(&self.start);
        let is_over = |walk: &Walk| {
            walk.failed.is_some() || walk.steps_without_new_choice(&job.way) == job.way.steps.len()
        };
        // In older traces, async nodes restart without choosing a downtime.
        if walk.as_ref().is_ok_and(is_over) || !system.omit_downtimes() {
            return walk;
        }
        let start = State::supervised(&system, self.asked.supervision).map_err(|error| error.to_string());
        let older = start.and_then(|start| self.walk_at_any_pace(&start, job));
        if fit(&older) > fit(&walk) { older } else { walk }
    }

    fn walk_at_any_pace(&self, start: &State, job: &Job) -> Result<Walk, String> {
        let mut best = self.walk_from(start.clone(), job);
        if (0..start.addresses().len()).all(|node| start.local(node).node.as_worker().is_none()) {
            return best;
        }
        // A trace does not state the pace of its clients: older ones are eager, and a query may have made them lazy.
        let fit = |walk: &Result<Walk, String>| {
            walk.as_ref().ok().map(|walk| (walk.events.len(), walk.agrees_with(&job.way)))
        };
        for pace in [Pace::Eager, Pace::Lazy] {
            if best.as_ref().is_ok_and(|walk| walk.stuck.is_none() && walk.agrees_with(&job.way)) {
                break;
            }
            let mut system = system_of(start);
            system.set_pace(pace);
            let start = State::supervised(&system, self.asked.supervision).map_err(|error| error.to_string());
            let other = start.and_then(|start| self.walk_from(start, job));
            if fit(&other) > fit(&best) {
                best = other;
            }
        }
        best
    }

    fn walk_from(&self, mut state: State, job: &Job) -> Result<Walk, String> {
        let mut resolver = Resolver::new(&job.way);
        for (i, happening) in job.way.history.iter().enumerate() {
            let next = resolver.event(happening, &state).and_then(|event| {
                state.step(&event, &Delivery::default()).map_err(|error| error.to_string())
            });
            state =
                next.map_err(|why| format!("event {} of the earlier stages cannot happen: {why}", i + 1))?;
        }
        if !job.way.history.is_empty() {
            // Messages may have been removed from the network between stages.
            let kept = resolver.envelopes(&job.way.start.network, &state);
            state.drop_messages(|envelope| !kept.contains(envelope));
        }
        resolver.drop(&job.way.start.lost, &mut state);
        let mut walk = Walk { states: vec![state], events: Vec::new(), failed: None, stuck: None };
        for (i, step) in job.way.steps.iter().enumerate() {
            let here = walk.end();
            let event = match resolver.event(&step.event, here) {
                Ok(event) => event,
                Err(why) => {
                    walk.stuck = Some(Stuck { step: i + 1, why });
                    break;
                }
            };
            // The viewer decides whether an event may cross a partition.
            match here.step(&event, &Delivery::default()) {
                Ok(mut next) => {
                    resolver.drop(&step.lost, &mut next);
                    walk.states.push(next);
                    walk.events.push(event);
                }
                Err(error) if failing(&error).is_some() => {
                    walk.failed = Some((event, error));
                    break;
                }
                Err(error) => {
                    walk.stuck = Some(Stuck { step: i + 1, why: error.to_string() });
                    break;
                }
            }
        }
        Ok(walk)
    }

    /// Checks that the trace is of this system.
    fn check_nodes(&self, way: &TraceFile) -> Result<(), String> {
        let here: Vec<String> = self.start.addresses().iter().map(Address::to_string).collect();
        let there: Vec<&str> = way.nodes.iter().map(|node| node.address.as_str()).collect();
        // An empty path has no nodes yet.
        if there.is_empty() || here == there {
            return Ok(());
        }
        Err(format!(
            "the trace has the nodes {}, and with its options the lab builds {}; {}",
            there.join(", "),
            here.join(", "),
            match way.origin.command.as_str() {
                "" => "it is of another system".to_owned(),
                command => format!("it was saved by `{command}`, which builds its own"),
            }
        ))
    }
}

/// The failure of a handler; `None` if the event could not happen at all.
pub(super) fn failing(error: &StepError) -> Option<Fault> {
    let (kind, fault) = match error {
        StepError::Panicked(fault) => (VerdictKind::HandlerPanicked, fault),
        StepError::Hung(fault) => (VerdictKind::HandlerHung, fault),
        StepError::Died(fault) => (VerdictKind::HandlerDied, fault),
        StepError::Nondeterministic(fault) => (VerdictKind::Nondeterministic, fault),
        StepError::NotSerializable(fault) => (VerdictKind::NotSerializable, fault),
        _ => return None,
    };
    Some(Fault { kind, problem: fault.problem.clone() })
}

/// The failure of a step, as a trace contains it.
pub(super) fn failure(error: &StepError) -> Fault {
    failing(error).unwrap_or_else(|| Fault::other(error.to_string()))
}

/// Returns the links and timers that a trace had switched on.
pub fn delivery_of(network: &Network) -> Delivery {
    let mut delivery = Delivery::default();
    let parse = |address: &str| address.parse::<Address>().ok();
    for (from, to) in &network.links_off {
        if let (Some(from), Some(to)) = (parse(from), parse(to)) {
            delivery.link(from, to, false);
        }
    }
    for node in network.timers_off.iter().filter_map(|node| parse(node)) {
        delivery.node_timers(node, false);
    }
    delivery
}
