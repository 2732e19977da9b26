//! Shows the steps of client workers to a monitor, along a sequence of events.
//!
//! A worker may send its next command in the step that ends the previous one, and its first in `init`; see [`Pace`]. A real client may wait
//! first, and only then does its command follow another client's response. Until a message of the invoking step arrives or the client
//! takes another step, nothing depends on the command, so the same execution exists with the invocation moved to that moment, unless a
//! lease or a wait of the client fixes its time. The monitor is therefore shown each invocation as late as possible. A later invocation
//! only adds to the real-time order, so this finds the violations of all earlier times too.

use std::borrow::Cow;

use framework::Address;
use framework::linearizability::{Monitor, MonitorStep, WorkerStep};
use framework::model::{Applied, CrashPoints, Stimulus, Transition};
use framework::order;
use framework::testing::{
    AnyHistory, AnyWorker, Event, Local, Outcome, Pace, Value, View, decode, encode, guard,
};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::model::state::State;

/// A command that a worker has sent, and that the monitor has not seen yet.
#[derive(Serialize, Deserialize)]
struct Held {
    client: Address,
    command: Vec<u8>,
    /// The [shapes](shape) of the messages of the invoking step, sorted; `None` if the client has sent no others.
    messages: Option<Vec<u64>>,
}

/// The decoded form of a search's residual.
#[derive(Serialize, Deserialize)]
struct Knowledge {
    /// Sorted by client. It comes first, so the first byte is 0 if it is empty.
    held: Vec<Held>,
    /// The monitor's own residual.
    residual: Vec<u8>,
}

impl Knowledge {
    fn read(bytes: &[u8]) -> Self {
        decode(bytes).expect("this module wrote it")
    }

    fn write(&self, outcome: Outcome) -> MonitorStep {
        MonitorStep { residual: encode(self).expect("lists and numbers have bytes"), outcome }
    }

    /// Invokes the held commands for which `is_due` holds. Returns whether there were any.
    fn release(&mut self, monitor: &Monitor, is_due: impl Fn(&Held) -> bool) -> Result<bool, String> {
        let count = self.held.len();
        for Held { client, command, .. } in self.held.extract_if(.., |held| is_due(held)) {
            self.residual =
                monitor.invoke(&self.residual, client, &command).map_err(|error| error.to_string())?;
        }
        Ok(self.held.len() < count)
    }

    /// Shows a step of a client, and holds back the command that it leaves open.
    fn show(
        &mut self,
        monitor: &Monitor,
        client: Address,
        step: WorkerStep<'_>,
        messages: impl FnOnce() -> Option<Vec<u64>>,
    ) -> Result<Outcome, String> {
        let (step, command) =
            monitor.step_holding(&self.residual, client, step).map_err(|error| error.to_string())?;
        self.residual = step.residual;
        if let Some(command) = command {
            let place = self.held.partition_point(|held| held.client < client);
            self.held.insert(place, Held { client, command, messages: messages() });
        }
        Ok(step.outcome)
    }
}

/// Returns a hash of a value that ignores addresses and the order of collections, so that symmetric states have equal residuals. A
/// collision only lets a command begin earlier.
pub(crate) fn shape(value: &Value) -> u64 {
    let chain = |hash: u64, part: &Value| xxh3_64_with_seed(&shape(part).to_le_bytes(), hash);
    match value {
        Value::Address(_) => 0,
        Value::Some(inner) => chain(1, inner),
        Value::List(items) => items.iter().map(|item| chain(2, item)).fold(2, u64::wrapping_add),
        Value::Map(entries) => {
            entries.iter().map(|(key, item)| chain(shape(key), item)).fold(3, u64::wrapping_add)
        }
        Value::Tuple(items) => items.iter().fold(4, chain),
        Value::Record { name, fields } => {
            fields.iter().map(|(_, field)| field).fold(xxh3_64(name.as_bytes()), chain)
        }
        leaf => xxh3_64(&encode(leaf).unwrap_or_default()),
    }
}

/// Returns the clients whose commands a residual holds back.
pub(crate) fn waiting(residual: &[u8]) -> Vec<Address> {
    Knowledge::read(residual).held.iter().map(|held| held.client).collect()
}

/// Returns the part of a client worker that a monitor can see: whether it is up, how many commands it has sent, and how many
/// results it has. It is 0 for other nodes.
pub(crate) fn mark(local: &Local) -> u64 {
    let counts = |worker: &dyn AnyWorker| (worker.sent_count() as u64) << 32 | worker.result_count() as u64;
    local.node.as_worker().map_or(0, |worker| counts(worker) << 1 | u64::from(local.up))
}

/// Shows a step of a node to a monitor, which must see all steps of its clients and all deliveries of their messages. Returns `None`
/// if the step tells it nothing, and an error with the reason if it cannot judge the step.
pub(crate) fn step(
    monitor: &Monitor,
    residual: &[u8],
    address: Address,
    (before, event, after): (&Local, &Event, &Local),
) -> Result<Option<MonitorStep>, String> {
    if let Some(history) = monitor.history() {
        let residual = fold(history, residual, (before, event, after))?;
        return Ok(Some(MonitorStep { residual, outcome: Outcome::holds() }));
    }
    let workers = before.node.as_worker().zip(after.node.as_worker());
    let workers =
        workers.filter(|(_, worker)| (mark(before) != mark(after) || !after.up) && monitor.observes(*worker));
    if workers.is_none() && residual.first() == Some(&0) {
        return Ok(None);
    }
    let judged = guard::catch(|| {
        let mut known = Knowledge::read(residual);
        let released = known.release(monitor, |held| held.client == address || is_begun_by(held, event))?;
        let Some((worker_before, worker_after)) = workers else {
            return Ok(released.then(|| known.write(Outcome::holds())));
        };
        let finished;
        let step = match (before.up, after.up) {
            (true, true) => WorkerStep::Handled { before: worker_before, after: worker_after },
            (false, true) => WorkerStep::Started { after: worker_after },
            (_, false) => {
                finished = matches!(event.transition(), Transition::CrashIn { .. })
                    .then(|| finish(before, event))
                    .flatten();
                let during = finished.as_ref().and_then(|(local, _)| local.node.as_worker());
                WorkerStep::Crashed { before: worker_before, during }
            }
        };
        let messages = || {
            let mut shapes: Vec<u64> =
                finish(before, event)?.1.sent.iter().map(|(_, message)| shape(&message.value())).collect();
            order::sort(&mut shapes);
            shapes.dedup();
            Some(shapes)
        };
        let outcome = known.show(monitor, address, step, messages)?;
        if is_timed_invocation(before, after) {
            known.release(monitor, |held| held.client == address)?;
        }
        Ok(Some(known.write(outcome)))
    });
    judged.unwrap_or_else(|panic| Err(panic.text))
}

/// Returns the residual of a history variable after a step.
fn fold(
    history: &dyn AnyHistory,
    residual: &[u8],
    step: (&Local, &Event, &Local),
) -> Result<Vec<u8>, String> {
    let next = guard::catch(|| history.step(&Knowledge::read(residual).residual, step));
    let residual = next.unwrap_or_else(|panic| Err(panic.text))?;
    Ok(Knowledge { held: Vec::new(), residual }.write(Outcome::holds()).residual)
}

/// Checks the invariant of a monitor's history variable in a state. Other monitors judge steps only.
pub(crate) fn check(monitor: &Monitor, residual: &[u8], view: &View<'_>) -> Result<Outcome, String> {
    let Some(history) = monitor.history() else { return Ok(Outcome::holds()) };
    guard::catch(|| history.check(&Knowledge::read(residual).residual, view))
        .unwrap_or_else(|panic| Err(panic.text))
}

/// Returns the bytes of the history variable that a residual holds.
pub(crate) fn history_in(residual: &[u8]) -> Vec<u8> {
    Knowledge::read(residual).residual
}

/// Returns whether one of some monitors has a history variable, and so must see every event.
pub fn has_history(monitors: &[Monitor]) -> bool {
    monitors.iter().any(|monitor| monitor.history().is_some())
}

/// The reason why a history variable rules out commutation and symmetry.
pub(crate) const SEES_ALL: &str = "a history variable sees every event";

/// Returns whether a lease or a wait ties the command that a step of a client invokes to the time of that step.
fn is_timed_invocation(before: &Local, after: &Local) -> bool {
    let is_timed = |local: &Local| local.timers.timed().next().is_some();
    before.node.as_worker().is_some_and(|worker| {
        let was_idle = worker.sent_count() == worker.result_count();
        worker.pace() != Pace::Eager && (is_timed(after) || was_idle && is_timed(before))
    })
}

fn is_begun_by(held: &Held, event: &Event) -> bool {
    let Some(Stimulus::Message { from, message }) = event.transition().input() else { return false };
    from == held.client
        && held.messages.as_ref().is_none_or(|shapes| shapes.contains(&shape(&message.value())))
}

/// Runs the handler of an event to its end on a copy of its node, even if the event interrupts it.
fn finish(before: &Local, event: &Event) -> Option<(Local, Applied)> {
    let mut local = before.clone();
    let applied = local
        .apply_lazily(event.node(), Transition::Handle(event.transition().input()?), CrashPoints::All)
        .ok()?;
    Some((local, applied))
}

/// A monitor that follows a sequence of events, one step after the other. It knows the same as in a search that came
/// this way.
#[derive(Clone, Debug)]
pub struct Follower<'m> {
    monitor: Cow<'m, Monitor>,
    pub(crate) residual: Vec<u8>,
    /// The outcome after the last step.
    pub(crate) outcome: Outcome,
}

impl<'m> Follower<'m> {
    /// Returns the monitor at a state, after it has seen the state's whole history.
    ///
    /// # Errors
    ///
    /// Returns the reason if the monitor cannot judge the clients of this system.
    pub fn at(monitor: &'m Monitor, state: &State) -> Result<Self, String> {
        let initial = state.initial_locals();
        let workers: Vec<(Address, &dyn AnyWorker)> = state
            .addresses()
            .iter()
            .zip(initial)
            .filter(|(_, local)| local.up)
            .filter_map(|(address, local)| Some((*address, local.node.as_worker()?)))
            .collect();
        let first = guard::catch(|| {
            if let Some(history) = monitor.history() {
                return Ok(
                    Knowledge { held: Vec::new(), residual: history.initial()? }.write(Outcome::holds())
                );
            }
            let started = |workers| monitor.initial(workers).map_err(|error| error.to_string());
            let MonitorStep { residual, mut outcome } = started(&workers)?;
            // In the middle of a recorded run, open commands may have had effects already.
            if state.is_recorded || !outcome.is_ok() {
                return Ok(Knowledge { held: Vec::new(), residual }.write(outcome));
            }
            let mut known = Knowledge { held: Vec::new(), residual: started(&[])?.residual };
            for (client, after) in workers.iter().copied().filter(|(_, worker)| monitor.observes(*worker)) {
                if outcome.is_ok() {
                    outcome = known.show(monitor, client, WorkerStep::Started { after }, || None)?;
                }
            }
            Ok(known.write(outcome))
        });
        let MonitorStep { residual, outcome } = first.unwrap_or_else(|panic| Err(panic.text))?;
        let mut watch = Self { monitor: Cow::Borrowed(monitor), residual, outcome };
        state.for_each_past_step(|address, step| watch.see(address, step))?;
        watch.check(state)?;
        Ok(watch)
    }

    /// Returns the same with its own copy of the monitor.
    pub(crate) fn into_owned(self) -> Follower<'static> {
        Follower {
            monitor: Cow::Owned(self.monitor.into_owned()),
            residual: self.residual,
            outcome: self.outcome,
        }
    }

    fn check(&mut self, state: &State) -> Result<(), String> {
        if self.outcome.is_ok() {
            self.outcome = check(&self.monitor, &self.residual, &state.view())?;
        }
        Ok(())
    }

    /// Returns the name of the monitor.
    pub(crate) fn name(&self) -> &str {
        self.monitor.name()
    }

    /// Returns the outcome of the events so far.
    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }

    /// Shows the monitor a step. After a violation, nothing changes any more.
    pub(crate) fn see(&mut self, address: Address, step: (&Local, &Event, &Local)) -> Result<(), String> {
        if self.outcome.is_ok()
            && let Some(MonitorStep { residual, outcome }) =
                self::step(&self.monitor, &self.residual, address, step)?
        {
            (self.residual, self.outcome) = (residual, outcome);
        }
        Ok(())
    }

    /// Shows the monitor a step from one state to the next. After a violation, nothing changes any more.
    ///
    /// # Errors
    ///
    /// Returns the reason if the monitor cannot judge the step.
    pub(crate) fn see_states(&mut self, before: &State, event: &Event, after: &State) -> Result<(), String> {
        let place = before.addresses().iter().position(|address| *address == event.node());
        let Some(i) = place else { return Ok(()) };
        self.see(event.node(), (before.local(i), event, after.local(i)))?;
        self.check(after)
    }
}
