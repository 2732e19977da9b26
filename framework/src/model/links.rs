//! The guarantees of a system's links: whether they duplicate, reorder or lose messages.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

/// The guarantees of all links of a [`System`](crate::testing::System), including a node's link to itself.
///
/// Each kind allows a subset of the executions of the kind before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Links {
    /// A message may arrive late, out of order, many times or never.
    #[default]
    Duplicating,
    /// A message may arrive late, out of order or never, but only once for each time it was sent.
    AtMostOnce,
    /// As TCP with reconnects: messages arrive in order and at most once, but any of them may be lost. Delivering a message
    /// drops those that were sent before it on its link.
    Fifo,
    /// Messages arrive in order and exactly once. They wait while their link is cut or their receiver is down.
    ReliableFifo,
}

impl Links {
    /// All kinds, from the weakest guarantees to the strongest.
    pub const ALL: &[Self] = &[Self::Duplicating, Self::AtMostOnce, Self::Fifo, Self::ReliableFifo];

    /// The name in options and files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Duplicating => "duplicating",
            Self::AtMostOnce => "at-most-once",
            Self::Fifo => "fifo",
            Self::ReliableFifo => "reliable-fifo",
        }
    }

    /// Whether a delivery takes its message out of the network.
    pub const fn consume(self) -> bool {
        !matches!(self, Self::Duplicating)
    }

    /// Whether the messages of a link arrive in the order in which they were sent.
    pub const fn keep_order(self) -> bool {
        matches!(self, Self::Fifo | Self::ReliableFifo)
    }

    /// Whether a message may never arrive. If not, it waits while its link is cut or its receiver is down.
    pub const fn may_lose(self) -> bool {
        !matches!(self, Self::ReliableFifo)
    }

    /// Whether the message at `place` of its link may arrive next. The oldest message in flight has place 0.
    pub const fn may_arrive(self, place: usize) -> bool {
        place == 0 || self.may_lose() || !self.keep_order()
    }

    /// Whether the message at `place` of a sender's [outbox](super::Outbox) may be dropped by a delivery that does not show it.
    ///
    /// A FIFO link drops it when a later one arrives. If that is an equal one, the event is the same as the arrival of the earlier. No
    /// invariant of nodes can tell the difference, but a node that waits for both is stuck.
    pub fn may_drop_unseen<M: PartialEq>(self, outbox: &[M], place: usize) -> bool {
        self.keep_order() && self.may_lose() && outbox[place + 1..].contains(&outbox[place])
    }

    /// The places of the messages that leave a link when the one at `place` arrives. All but that one are lost.
    pub const fn removed_by(self, place: usize) -> Range<usize> {
        match self {
            Self::Duplicating => place..place,
            Self::AtMostOnce => place..place + 1,
            Self::Fifo | Self::ReliableFifo => 0..place + 1,
        }
    }
}

impl fmt::Display for Links {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Links {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.iter().copied().find(|links| links.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
            let names: Vec<&str> = Self::ALL.iter().map(|links| links.name()).collect();
            format!("unknown kind of links {name:?}; there are: {}", names.join(", "))
        })
    }
}
