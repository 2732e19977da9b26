//! Compares the bit masks of a state's events with [the model's rule](framework::model::enabled), if the search is
//! [audited](crate::model::audit).

use framework::model::{Refusal, Stimulus};

use super::{ComponentId, EventId, Space};
use crate::model::faults::Used;
use crate::model::state::events::FaultLimits;

impl Space {
    /// Returns whether the states that are expanded have to be [audited](Self::audit).
    pub(crate) fn is_audited(&self) -> bool {
        self.audited.is_some()
    }

    /// Panics unless the steps of a state are its enabled events, without some that are known to change nothing.
    #[cold]
    pub(crate) fn audit(&self, ids: &[ComponentId]) {
        let Some(system) = &self.audited else { return };
        let state = self.to_state(ids, system, &[]);
        let mut steps = Vec::new();
        self.for_each_step(ids, |node, event, _| {
            steps.push((node, event));
            true
        });
        for (node, tables) in self.nodes.iter().enumerate() {
            let limits = self.fault_limits(ids, node);
            let local = state.local(node);
            for timer in local.timers.as_slice().iter().filter(|timer| !tables.by_timer.contains_key(timer)) {
                let event =
                    framework::model::Event::Fire { node: self.addresses[node], timer: timer.clone() };
                assert!(
                    state.enabled(node, &event, &self.delivery, limits).is_err(),
                    "{event} has no bit in {state:?}"
                );
            }
            let layout = &self.layouts[node];
            let record = tables.components.record(layout, ids[node]);
            for id in self.known_events(node) {
                let event = self.event(node, id);
                let input = event.transition().input();
                let successor = tables.components.successor(layout, ids[node], id);
                let is_step = steps.contains(&(node, id));
                let agrees = match state.enabled(node, &event, &self.delivery, limits) {
                    // A crash in `init` leads to a further start, and is not a step.
                    _ if local.up && input == Some(Stimulus::Restart) => !is_step,
                    Ok(()) => {
                        let is_no_op =
                            record[layout.no_op(id.group()) + id.bit() / 64] >> (id.bit() % 64) & 1 == 1;
                        self.allows(ids, id) && (is_step || is_no_op || successor == Some(ids[node]))
                    }
                    // The masks offer these until the node is found to ignore them.
                    Err(Refusal::Down | Refusal::Choosing)
                        if matches!(input, Some(Stimulus::Message { .. })) =>
                    {
                        !is_step || successor.is_none()
                    }
                    Err(_) => !is_step,
                };
                assert!(agrees, "the masks and the model differ on `{event}` in {state:?}");
            }
        }
    }

    fn fault_limits(&self, ids: &[ComponentId], node: usize) -> FaultLimits {
        let budgets = self.faults.as_ref().map(|rules| (Used::from_word(ids[self.len()]), rules.budget));
        FaultLimits {
            has_crash_left: self.may_crash(node) && budgets.is_some_and(|(used, all)| used.crash_left(all)),
            has_restart_left: budgets.is_some_and(|(used, all)| used.restart_left(all)),
        }
    }

    /// Returns every event of a node that has a number, except crashes that interrupt a crash.
    fn known_events(&self, node: usize) -> impl Iterator<Item = EventId> {
        let count = move |group| match group == self.own_group() {
            true => self.nodes[node].own_events.len(),
            false => self.messages.count(group, node),
        };
        let bases = (0..self.groups())
            .flat_map(move |group| (0..count(group)).map(move |bit| EventId::new(group, bit)));
        bases.flat_map(move |base| {
            let layers = if self.is_crash(base) { 1 } else { self.layers };
            (0..layers).map(move |layer| self.in_layer(base, layer))
        })
    }
}
