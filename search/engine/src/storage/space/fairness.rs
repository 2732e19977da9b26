//! The events of a state that a search does not take as steps, but that matter for fairness.

use framework::testing::{Envelope, PendingTimer};

use super::{ComponentId, EventId, OwnEvent, RESTART_BIT, Space};

/// The effect that a delivery on duplicating links would have in a state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// The receiver is down for good.
    Never,
    /// It changes nothing, and sends nothing.
    Ignored,
    /// It only sends messages that are in the network already.
    Repeats,
    /// It changes at most a history variable or the zone.
    KeepsComponent,
    /// It changes the system, or has to wait for a restart or for the end of a lease.
    Matters,
    /// The tables do not have it yet.
    Unknown,
}

impl Space {
    pub(crate) fn arrival(&self, ids: &[ComponentId], (node, event): (usize, EventId)) -> Arrival {
        if !self.local(node, ids[node]).up {
            return if self.has_restart_left(ids) { Arrival::Matters } else { Arrival::Never };
        }
        if !self.is_timely(ids, node, event) {
            return Arrival::Matters;
        }

        let (components, layout) = (&self.nodes[node].components, &self.layouts[node]);
        match components.successor(layout, ids[node], event) {
            Some(successor) if successor == ids[node] => Arrival::KeepsComponent,
            Some(_) => Arrival::Matters,
            None if self.is_no_op(node, self.local_of(node, ids[node]), event) => Arrival::Ignored,
            None if components.ignores(layout, ids[node], event) => Arrival::Repeats,
            None => Arrival::Unknown,
        }
    }

    /// Returns whether a known step changes the local of its node.
    pub(crate) fn changes_local(&self, ids: &[ComponentId], (node, event): (usize, EventId)) -> bool {
        let successor = self.nodes[node].components.successor(&self.layouts[node], ids[node], event);
        successor.is_some_and(|successor| self.local_of(node, successor) != self.local_of(node, ids[node]))
    }

    /// Returns whether a state on duplicating links has the message of a delivery.
    pub(crate) fn is_in_flight(&self, ids: &[ComponentId], (node, event): (usize, EventId)) -> bool {
        let (from, layout) = (event.group(), &self.layouts[event.group()]);
        let sent = &self.nodes[from].components.record(layout, ids[from])[layout.out(node)];
        sent[event.bit() / 64] >> (event.bit() % 64) & 1 == 1
    }

    /// Returns the delivery that an event is or interrupts, if any.
    pub(crate) fn delivered(&self, (node, event): (usize, EventId)) -> Option<(usize, EventId)> {
        let (_, base) = self.layer_of(event);
        (base.group() != self.own_group()).then_some((node, base))
    }

    /// Returns the event that delivers a known message of a node, unless its link is off or leads nowhere.
    pub(crate) fn delivery_of(&self, from: usize, envelope: &Envelope) -> Option<(usize, EventId)> {
        let to =
            Some(self.receiver(envelope.to)).filter(|to| *to < self.len() && self.is_connected(from, *to))?;
        let number = self.messages.find(from, to, &envelope.message)?;
        Some((to, EventId::new(from, number as usize)))
    }

    /// Returns the deliveries of all messages in a state whose links are on, sorted.
    pub(crate) fn deliveries(&self, ids: &[ComponentId]) -> Vec<(usize, EventId)> {
        let mut deliveries = Vec::new();
        self.for_each_untimed_event::<true>(ids, |node, event, _| {
            deliveries.extend((event.group() < self.own_group()).then_some((node, event)));
            true
        });
        deliveries
    }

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

    /// Returns whether two states differ at most in their history variables, their zones and the order of timers.
    pub(crate) fn have_same_system(&self, a: &[ComponentId], b: &[ComponentId]) -> bool {
        let between = self.len()..self.zone_word();
        a[between.clone()] == b[between]
            && (0..self.len()).all(|node| self.is_same_up_to_timer_order(node, a[node], b[node]))
    }

    /// Returns whether a crash or a restart has happened on the way to a state.
    pub(crate) fn has_used_faults(&self, ids: &[ComponentId]) -> bool {
        self.faults.is_some() && ids[self.len()] != 0
    }

    /// Returns whether a state has a restart left.
    pub(crate) fn has_restart_left(&self, ids: &[ComponentId]) -> bool {
        self.faults.is_some() && self.allows(ids, EventId::new(self.own_group(), RESTART_BIT))
    }
}
