//! The events of a state that a search does not take as steps, but that matter for fairness.

use framework::testing::PendingTimer;

use super::{CRASH_BIT, ComponentId, EventId, OwnEvent, RESTART_BIT, Space};

impl Space {
    /// Returns the events that happen without changing a state: timers that set themselves again, and deliveries that only send
    /// messages again or reset timers.
    pub(crate) fn quiet_events(&self, ids: &[ComponentId]) -> Vec<(usize, EventId)> {
        let mut events = Vec::new();
        self.for_each_untimed_event::<true>(ids, |node, event, _| {
            let is_ignored = self.entry_of(node, event).is_none()
                && self.is_no_op(node, self.local_of(node, ids[node]), event);
            let is_possible = !is_ignored && self.faults_of(event) == 0 && self.is_timely(ids, node, event);
            events.extend(is_possible.then_some((node, event)));
            true
        });
        self.for_each_step(ids, |node, event, _| {
            events.retain(|quiet| *quiet != (node, event));
            true
        });
        events
    }

    /// Returns the events that only an overdue lease rules out, except crashes and losses. Fairness counts them as possible: a node that
    /// is paused whenever their turn comes does not run fairly. One whose timers are switched off stays paused.
    pub(crate) fn postponed(&self, ids: &[ComponentId]) -> Vec<(usize, EventId)> {
        let mut events = Vec::new();
        if self.is_timed() {
            self.for_each_untimed_event::<true>(ids, |node, event, _| {
                let may_expire = self.delivery.may_fire(self.addresses[node]);
                let is_fair = may_expire && !self.crashes(event) && !self.loses_messages(ids, node, event);
                events.extend((is_fair && !self.is_timely(ids, node, event)).then_some((node, event)));
                true
            });
        }
        events
    }

    /// Returns the timer, action or option that an event fires.
    pub(crate) fn entry_of(&self, node: usize, event: EventId) -> Option<&PendingTimer> {
        match (event.group() == self.own_group()).then(|| &self.nodes[node].own_events[event.bit()])? {
            OwnEvent::Timer(entry) => Some(entry),
            OwnEvent::Crash | OwnEvent::Restart => None,
        }
    }

    /// Returns whether an event is an optional action.
    pub(crate) fn is_optional(&self, (node, event): (usize, EventId)) -> bool {
        self.entry_of(node, event).is_some_and(|entry| self.nodes[node].locals[0].local.is_optional(entry))
    }

    /// Returns whether two states differ at most in their history variables and zones.
    pub(crate) fn have_same_system(&self, a: &[ComponentId], b: &[ComponentId]) -> bool {
        a[..self.zone_word()] == b[..self.zone_word()]
    }

    /// Returns whether a state has a restart left.
    pub(crate) fn has_restart_left(&self, ids: &[ComponentId]) -> bool {
        self.faults.is_some() && self.allows(ids, EventId::new(self.own_group(), RESTART_BIT))
    }

    /// Returns whether a node may crash, and a state has a crash left for it.
    pub(crate) fn has_crash_left(&self, ids: &[ComponentId], node: usize) -> bool {
        self.may_crash(node) && self.allows(ids, EventId::new(self.own_group(), CRASH_BIT))
    }
}
