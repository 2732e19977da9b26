//! Messages in the network, and the events of a system: deliveries, timers, crashes and restarts.

use std::fmt;

use crate::address::Address;
use crate::model::crash::CrashPoint;
use crate::model::timers::PendingTimer;
use crate::model::transition::{Stimulus, Transition};
use crate::payload::Payload;

/// A message that was sent, with its sender and its receiver.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Envelope {
    /// The sender.
    pub from: Address,
    /// The receiver.
    pub to: Address,
    /// The message.
    pub message: Payload,
}

impl fmt::Debug for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} → {}: {:?}", self.from, self.to, self.message)
    }
}

/// Something that happens at one node.
///
/// Loss, duplication, delay and reordering are not events: with the default [`Links`](crate::testing::Links), the network keeps
/// every message that was ever sent, and any of them may be delivered at any time, again and again or never.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Event {
    /// A message is delivered.
    Deliver(Envelope),
    /// A timer fires, an [action](PendingTimer::is_action) happens, or an [option](PendingTimer::is_choice) is chosen.
    Fire {
        /// The node whose timer it is.
        node: Address,
        /// The timer.
        timer: PendingTimer,
    },
    /// A node crashes: its fields and its timers are lost; what it last persisted stays, and so do the messages it has
    /// sent.
    Crash {
        /// The node.
        node: Address,
        /// The event that it was handling, if it crashed inside a handler.
        during: Option<Interrupted>,
    },
    /// A node that is down starts: its [`Node::recover`](crate::Node::recover) runs with what it last persisted.
    Restart {
        /// The node.
        node: Address,
    },
}

/// An event whose handler a crash interrupts. What it has sent and saved before that point stays, and the rest does not happen.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Interrupted {
    /// The event: a delivery, a timer or a restart. At a node that has handled nothing but its `init`, a restart stands for that.
    pub event: Box<Event>,
    /// The first effect that does not happen any more.
    pub before: CrashPoint,
}

impl Event {
    /// The node at which the event happens.
    pub fn node(&self) -> Address {
        match self {
            Self::Deliver(envelope) => envelope.to,
            Self::Fire { node, .. } | Self::Crash { node, .. } | Self::Restart { node } => *node,
        }
    }

    /// The event as its node sees it, for [`Local::apply`](super::Local::apply).
    pub fn transition(&self) -> Transition<'_> {
        match self {
            Self::Deliver(Envelope { from, message, .. }) => {
                Stimulus::Message { from: *from, message }.into()
            }
            Self::Fire { timer, .. } => Stimulus::from(timer).into(),
            Self::Restart { .. } => Stimulus::Restart.into(),
            Self::Crash { during: None, .. } => Transition::Crash,
            Self::Crash { during: Some(Interrupted { event, before }), .. } => match event.transition() {
                Transition::Handle(input) => Transition::CrashIn { input, before: *before },
                Transition::Crash | Transition::CrashIn { .. } | Transition::Stutter => Transition::Stutter,
            },
        }
    }

    /// The event's handler and its input, without fields: `on_message(RequestVote)`; `crash` for a crash between
    /// handlers.
    pub fn handler(&self) -> String {
        self.transition().input().map_or_else(|| "crash".to_owned(), Stimulus::handler)
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deliver(e) => write!(f, "{} receives {:?} from {}", e.to, e.message, e.from),
            Self::Fire { node, timer } => match timer.into() {
                Stimulus::Action(action) => write!(f, "{node} performs {action:?}"),
                Stimulus::Choice(option) => write!(f, "{node} chooses {option:?}"),
                _ => write!(f, "{node}'s timer {:?} fires", timer.timer),
            },
            Self::Crash { node, during: None } => write!(f, "{node} crashes"),
            Self::Crash { during: Some(Interrupted { event, before }), .. } => {
                match &**event {
                    Self::Restart { node } => write!(f, "{node} starts")?,
                    event => write!(f, "{event}")?,
                }
                write!(f, ", and it crashes just before it {before}")
            }
            Self::Restart { node } => write!(f, "{node} restarts"),
        }
    }
}

impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for Interrupted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Interrupted").field("event", &self.event).field("before", &self.before).finish()
    }
}
