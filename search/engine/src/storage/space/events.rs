//! The numbers of events.

use framework::testing::{Event, Interrupted};
use serde::{Deserialize, Serialize};

use super::{OwnEvent, Space};

/// An event at some node, as a number: its group and the number of the message or the own event.
///
/// The groups of the first layer are the senders and, after them, the node's own events. If there are more layers, they
/// have the same groups again: the events of layer *p* + 1 are crashes in the handlers of those of the first, at their
/// [crash point](framework::model::CrashPoints::point) *p*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub(crate) struct EventId(pub(super) u32);

pub(super) const BIT_BITS: u32 = 20;

/// The most groups of events.
pub(super) const GROUPS_MAX: usize = 1 << (32 - BIT_BITS);

/// The bits of a node's own events that stand for a crash and for a restart, if there may be any.
pub(super) const CRASH_BIT: usize = 0;

pub(super) const RESTART_BIT: usize = 1;

/// Files have a group's low 10 bits first, then its high 2 bits, which older checkpoints leave 0.
impl From<EventId> for u32 {
    fn from(EventId(id): EventId) -> Self {
        (id >> BIT_BITS) << 22 | (id >> 30) << BIT_BITS | id & ((1 << BIT_BITS) - 1)
    }
}

impl From<u32> for EventId {
    fn from(stored: u32) -> Self {
        Self((stored >> BIT_BITS) << 30 | (stored >> 22) << BIT_BITS | stored & ((1 << BIT_BITS) - 1))
    }
}

impl EventId {
    #[inline]
    pub(crate) fn new(group: usize, bit: usize) -> Self {
        assert!(group < GROUPS_MAX && bit < 1 << BIT_BITS);
        #[expect(clippy::cast_possible_truncation, reason = "checked where groups and bits are made")]
        Self((group as u32) << BIT_BITS | bit as u32)
    }

    /// Returns the event so many bits further in the same group.
    #[inline]
    pub(crate) fn plus(self, bits: usize) -> Self {
        Self::new(self.group(), self.bit() + bits)
    }

    pub(crate) fn number(self) -> u32 {
        self.into()
    }

    #[inline]
    pub(crate) fn group(self) -> usize {
        (self.0 >> BIT_BITS) as usize
    }

    #[inline]
    pub(crate) fn bit(self) -> usize {
        (self.0 & ((1 << BIT_BITS) - 1)) as usize
    }
}

impl Space {
    /// Returns the group of a node's own events in event numbers: one past the senders.
    #[inline]
    pub(super) fn own_group(&self) -> usize {
        self.len()
    }

    /// Returns the number of groups in a layer.
    pub(super) fn groups(&self) -> usize {
        self.len() + 1
    }

    /// Returns an event's layer, and the event of the first layer that it is or interrupts.
    pub(crate) fn layer_of(&self, event: EventId) -> (usize, EventId) {
        let groups = self.groups();
        (event.group() / groups, EventId::new(event.group() % groups, event.bit()))
    }

    /// Returns the group of an event, of those of the first layer.
    pub(crate) fn base_group(&self, event: EventId) -> usize {
        event.group() % self.groups()
    }

    /// Returns the event of a layer that is or interrupts an event of the first layer.
    #[inline]
    pub(crate) fn in_layer(&self, event: EventId, layer: usize) -> EventId {
        EventId::new(layer * self.groups() + event.group(), event.bit())
    }

    /// Returns the event that an event number stands for.
    pub(crate) fn event(&self, node: usize, event: EventId) -> Event {
        let address = self.addresses[node];
        let (layer, base) = self.layer_of(event);
        if let Some(before) = layer.checked_sub(1).map(|number| self.crash_points.point(number)) {
            let during = Some(Interrupted { event: Box::new(self.event(node, base)), before });
            return Event::Crash { node: address, during };
        }
        if event.group() == self.own_group() {
            return match &self.nodes[node].own_events[event.bit()] {
                OwnEvent::Crash => Event::Crash { node: address, during: None },
                OwnEvent::Restart => Event::Restart { node: address },
                OwnEvent::Timer(timer) => Event::Fire { node: address, timer: timer.clone() },
            };
        }
        Event::Deliver(self.messages.envelope(event.group(), node, event.bit()).clone())
    }
}
