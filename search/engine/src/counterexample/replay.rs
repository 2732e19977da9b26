//! Replays a sequence of events, on whole states.

use framework::Address;
use framework::testing::Delivery;
use framework::testing::Payload;

use crate::model::state::{State, StepError};
use crate::results::Trace;

/// The reason why a trace does not replay.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("event {number} of the trace, `{event}`, cannot happen: {cause}")]
pub struct ReplayError {
    /// The place of the event, counted from 1.
    pub number: usize,
    /// The event.
    pub event: String,
    /// The reason.
    pub cause: Box<StepError>,
}

/// Returns the states of a trace: its start, and the state after every event. A handler that panics, or that is known
/// not to return, ends a trace; in the last event this is not an error.
///
/// # Errors
///
/// When an event cannot happen.
pub fn replay(trace: &Trace, delivery: &Delivery) -> Result<Vec<State>, ReplayError> {
    let mut states = vec![trace.start.clone()];
    for (i, event) in trace.events.iter().enumerate() {
        match states[i].step(event, delivery) {
            Ok(state) => states.push(state),
            Err(error) if error.is_fault() && i + 1 == trace.events.len() => break,
            Err(cause) => {
                return Err(ReplayError { number: i + 1, event: event.to_string(), cause: Box::new(cause) });
            }
        }
    }
    Ok(states)
}

/// Returns the messages that a node has sent in one state and not in another, in time proportional to their number if
/// one state follows from the other.
pub fn new_messages(before: &State, after: &State, from: Address) -> Vec<(Address, Payload)> {
    let Some(i) = after.addresses().iter().position(|address| *address == from) else { return Vec::new() };
    let added = before.sent[i].diff(&after.sent[i]).filter_map(|item| match item {
        im::ordset::DiffItem::Add(message) => Some(message.clone()),
        _ => None,
    });
    added.collect()
}
