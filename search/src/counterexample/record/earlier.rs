//! Records the effects of the events that precede a trace.

use framework::testing::Delivery;
use tracefile::file::{Earlier, Start};

use super::{Recorder, system_of};
use crate::model::state::State;

/// The largest number of events. A longer history is that of a simulated run.
const EVENTS_MAX: usize = 300;

impl Recorder<'_> {
    /// Repeats the events that led to a state. Returns `None` if a viewer could not join them to the steps that follow.
    pub(super) fn earlier(&mut self, end: &State) -> Option<Earlier> {
        let events = end.history();
        let is_plain = !end.is_recorded && end.interrupted_inits == 0 && !end.links().consume();
        if !is_plain || !(1..=EVENTS_MAX).contains(&events.len()) {
            return None;
        }
        let mut state = State::supervised(&system_of(end), self.asked.supervision).ok()?;
        let nodes = (0..state.addresses().len()).map(|i| self.node_state(state.local(i))).collect();
        let network = state.network().into_iter().map(|envelope| self.message(envelope)).collect();
        let (mut steps, mut pictures) = (Vec::new(), self.pictures_at(&state));
        for event in &events {
            let next = state.step(event, &Delivery::default()).ok()?;
            let i = state.addresses().iter().position(|address| *address == event.node())?;
            let (step, sites) = self.effects(&state, event, &next, i);
            steps.push(step);
            self.earlier_sites.push(sites);
            pictures.iter_mut().for_each(|pictures| pictures.steps.push(self.row(&next, i)));
            state = next;
        }
        Some(Earlier::new(Start { nodes, network, ..Start::default() }, steps, pictures.as_ref()))
    }
}
