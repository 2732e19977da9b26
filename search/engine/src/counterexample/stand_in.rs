//! Events that take the place of others while a trace gets shorter.
//!
//! Once an early event is left out, later messages have other terms, indexes and logs, and the messages of the longer trace do not
//! exist any more. Where one of them should arrive, the latest message of the same kind does.
//!
//! Source: Scott et al., *Minimizing Faulty Executions of Distributed Systems* (NSDI 2016), which match messages by their type.

use framework::Address;
use framework::testing::{Envelope, Event, Payload};

use crate::model::state::{State, StepError};

/// The number of steps in which a message is looked for. It keeps very long traces fast, which soon get shorter than this.
const STEPS_MAX: usize = 1_000;

/// Returns the event that takes the place of one that cannot happen in a state, for a reason. `past` are the events before, the last one
/// first, each with the messages that it has added to the network.
pub(crate) fn stand_in<'p>(
    event: &Event,
    reason: &StepError,
    state: &State,
    past: impl Iterator<Item = (&'p Event, &'p [(Address, Payload)])>,
) -> Option<Event> {
    match (event, reason) {
        (Event::Deliver(wanted), StepError::NotSent { .. }) => latest(wanted, past).map(Event::Deliver),
        (Event::Fire { node, timer: wanted }, StepError::NotPending { .. }) => {
            let place = state.addresses().iter().position(|address| address == node)?;
            let mut timers = state.local(place).timers.fireable().into_iter();
            let timer = timers.find(|timer| timer.timer.kind() == wanted.timer.kind())?.clone();
            Some(Event::Fire { node: *node, timer })
        }
        _ => None,
    }
}

/// Returns the latest message like the wanted one that has not arrived yet.
fn latest<'p>(
    wanted: &Envelope,
    past: impl Iterator<Item = (&'p Event, &'p [(Address, Payload)])>,
) -> Option<Envelope> {
    let (from, to, kind) = (wanted.from, wanted.to, wanted.message.kind());
    let mut arrived: Vec<&Payload> = Vec::new();
    for (event, added) in past.take(STEPS_MAX) {
        if event.node() == from {
            let is_alike = |(receiver, message): &&(Address, Payload)| {
                *receiver == to && message.kind() == kind && !arrived.contains(&message)
            };
            if let Some((_, message)) = added.iter().rev().find(is_alike) {
                return Some(Envelope { from, to, message: message.clone() });
            }
        }
        if let Event::Deliver(envelope) = event
            && (envelope.from, envelope.to) == (from, to)
        {
            arrived.push(&envelope.message);
        }
    }
    None
}
