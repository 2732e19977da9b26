//! Records the effects of the events that precede a trace.

use framework::sorted::SortedSet;
use framework::testing::{Delivery, Envelope};
use tracefile::file::{Earlier, MessageId, Start, Step, Truth};

use super::{Recorder, system_of};
use engine::model::state::State;

/// The largest number of events. A longer history is that of a simulated run.
const EVENTS_MAX: usize = 300;

impl Recorder<'_> {
    /// Repeats the events that led to a state. Returns `None` if a viewer could not join them to the steps that follow.
    pub(super) fn earlier(&mut self, end: &State) -> Option<Earlier> {
        let events = end.history();
        if !end.has_plain_start() || !(1..=EVENTS_MAX).contains(&events.len()) {
            return None;
        }
        let mut state = State::supervised(&system_of(end), self.asked.supervision).ok()?;
        let nodes = (0..state.addresses().len()).map(|i| self.node_state(state.local(i))).collect();
        let network = state.network().into_iter().map(|envelope| self.message(envelope)).collect();
        let truth = self.begin(&state);
        let start = Start { nodes, network, truth: self.of_earlier_stage(&truth), ..Start::default() };
        let start = Start { lost: self.drop_as(end, &mut state), ..start };
        let (mut steps, mut pictures) = (Vec::new(), self.pictures_at(&state));
        for event in &events {
            let mut next = state.step(event, &Delivery::default()).ok()?;
            let i = state.addresses().iter().position(|address| *address == event.node())?;
            let (step, sites) = self.effects(&state, event, &next, i);
            let truth = self.advance(&state, event, &next);
            steps.push(Step {
                truth: self.of_earlier_stage(&truth),
                lost: self.drop_as(end, &mut next),
                ..step
            });
            self.earlier_sites.push(sites);
            pictures.iter_mut().for_each(|pictures| pictures.steps.push(self.row(&next, i)));
            state = next;
        }
        Some(Earlier::new(start, steps, pictures.as_ref()))
    }

    fn of_earlier_stage(&self, truth: &[Truth]) -> Vec<Truth> {
        self.file
            .predicates
            .iter()
            .zip(truth)
            .map(|(predicate, truth)| predicate.in_earlier_stage(truth))
            .collect()
    }

    /// Drops the messages that were dropped in this state on the way to `end`, and returns them.
    fn drop_as(&mut self, end: &State, state: &mut State) -> Vec<MessageId> {
        let here = end.past_drops().iter().filter(|(depth, _)| *depth == state.depth());
        let dropped: SortedSet<&Envelope> = here.map(|(_, envelope)| envelope).collect();
        if !dropped.is_empty() {
            state.drop_messages(|envelope| dropped.contains(envelope));
        }
        dropped.into_iter().map(|envelope| self.message(envelope.clone())).collect()
    }
}
