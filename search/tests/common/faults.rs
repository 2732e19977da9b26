//! The faults that a search for violations tries.

use framework::model::CrashPoints;
use framework::testing::{Delivery, Event};
use search::{Faults, State};

/// Returns the crashes and restarts of a state, without the crashes for which lost messages stand in.
pub fn tried_faults(state: &State, faults: &Faults, delivery: &Delivery) -> Vec<Event> {
    let mut events = state.fault_events(faults, delivery).unwrap();
    events.retain(|event| {
        let Event::Crash { node, during: Some(_) } = event else { return true };
        let number = state.addresses().iter().position(|address| address == node).unwrap();
        let mut local = state.local(number).clone();
        local.apply_among(*node, event.transition(), CrashPoints::on(state.links())).unwrap().is_interrupted
    });
    events
}
