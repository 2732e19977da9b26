//! Tells the steps of an application from those of the embedded protocol that replicates it.

use super::Model;
use super::diff::{Part, smallest};
use crate::file::{Layers, MessageId};
use crate::values::{Entry, ValueId};

/// The number of fields through which a node may hold its application.
const DEPTH_MAX: usize = 6;

impl Model {
    pub(crate) fn layers(&self) -> Option<&Layers> {
        self.layers.get_or_init(|| self.file.layers()).as_ref()
    }

    /// The steps that are folded, in order: those of the embedded protocol that neither change the application nor send one of its
    /// messages. The last step is never among them, nor one that prints or that the explanation is about.
    pub fn folded_steps(&self) -> &[usize] {
        self.folded.get_or_init(|| {
            if self.layers().is_none() {
                return Vec::new();
            }
            let mut suspects = self.staged().suspect_events();
            suspects.extend(self.file().other_breaches().iter().map(|breach| breach.event));
            let is_named =
                |step: usize| step == self.first_violation() || suspects.contains(&self.number(step));
            (1..self.len()).filter(|step| !is_named(*step) && self.only_replicates(*step)).collect()
        })
    }

    fn only_replicates(&self, step: usize) -> bool {
        let (Some(node), Some(happened)) = (self.acting(step), self.step(step)) else { return false };
        let has_embedded_input = match happened.event.message() {
            Some(id) => self.is_embedded_message(id),
            None => happened.event.timer().is_some_and(|timer| self.is_embedded(timer.value)),
        };

        has_embedded_input
            && happened.log.is_empty()
            && happened.sent.iter().all(|id| self.is_embedded_message(*id))
            && self.application(node, step - 1) == self.application(node, step)
            && self.row(node, step - 1) == self.row(node, step)
    }

    /// A message between groups is the application's, even if it is wrapped as a request of the embedded protocol.
    pub(super) fn is_embedded_message(&self, id: MessageId) -> bool {
        let message = self.message(id);
        let group = |node: &str| self.layers()?.groups.get(node);
        let groups = group(&message.from).zip(group(&message.to));
        groups.is_none_or(|(from, to)| from == to) && self.is_embedded(message.value)
    }

    fn is_embedded(&self, value: ValueId) -> bool {
        self.layers().is_some_and(|layers| self.is_called(value, &layers.embedded))
    }

    fn is_called(&self, value: ValueId, names: &[String]) -> bool {
        matches!(self.pool().entry(value), Some(Entry::Record(name, _)) if names.contains(name))
    }

    /// The application of a node after a step, or the whole node if it has none.
    fn application(&self, node: usize, step: usize) -> ValueId {
        let fields = self.state(node, step).fields;
        self.application_in(fields).unwrap_or(fields)
    }

    /// The outermost application in a node. One that is nested more deeply is a snapshot.
    fn application_in(&self, node: ValueId) -> Option<ValueId> {
        let names = &self.layers()?.applications;
        let mut level = vec![node];
        for _ in 0..DEPTH_MAX {
            level = level.iter().flat_map(|value| self.fields(*value)).map(|(_, value)| *value).collect();
            if let Some(found) = level.iter().find(|value| self.is_called(**value, names)) {
                return Some(*found);
            }
        }
        None
    }

    /// The changes that a step makes to the application of its node.
    pub(crate) fn application_changes(&self, step: usize) -> Vec<Part> {
        let Some(node) = self.acting(step) else { return Vec::new() };
        let before = self.application_in(self.state(node, step - 1).fields);
        let after = self.application_in(self.state(node, step).fields);
        if before == after || !self.state(node, step).up {
            return Vec::new();
        }
        smallest(self.pool(), before, after, usize::MAX)
    }
}
