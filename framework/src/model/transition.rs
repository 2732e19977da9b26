//! Events as one node sees them.
//!
//! A node's queue holds its actions and options beside its timers, so [`Event::Fire`](super::Event::Fire) stands for all three. A
//! [`Stimulus`] tells them apart.

use crate::address::Address;
use crate::model::crash::CrashPoint;
use crate::model::timers::PendingTimer;
use crate::payload::Payload;
use crate::timer::Kind;

/// The cause of a handler call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stimulus<'a> {
    /// The node starts for the first time.
    Init,
    /// The node starts with its durable state.
    Restart,
    /// A message arrives.
    Message {
        /// The sender.
        from: Address,
        /// The message.
        message: &'a Payload,
    },
    /// A timer fires. For any entry of the node's queue, use `Stimulus::from(entry)`.
    Timer(&'a PendingTimer),
    /// The environment performs the [`Action`](super::Action) with this value.
    Action(&'a Payload),
    /// The open [choice](crate::Context::choose) returns this option, and its handler continues.
    Choice(&'a Payload),
}

impl Stimulus<'_> {
    /// The handler and its input, without fields: `on_message(RequestVote)`.
    pub fn handler(self) -> String {
        match self {
            Self::Init => "init".to_owned(),
            Self::Restart => "recover".to_owned(),
            Self::Message { message, .. } => format!("on_message({})", message.kind()),
            Self::Timer(PendingTimer { timer: value, .. }) | Self::Action(value) => {
                format!("on_timer({})", value.kind())
            }
            Self::Choice(option) => format!("choose({})", option.kind()),
        }
    }
}

impl<'a> From<&'a PendingTimer> for Stimulus<'a> {
    /// The input that an entry of a [`TimerQueue`](super::TimerQueue) stands for.
    fn from(entry: &'a PendingTimer) -> Self {
        match entry.length.kind() {
            Kind::Timer | Kind::Lease | Kind::Wait | Kind::Cancel => Self::Timer(entry),
            Kind::Action => Self::Action(&entry.timer),
            Kind::Choice => Self::Choice(&entry.timer),
        }
    }
}

/// One step of one node; see [`Local::apply`](super::Local::apply).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transition<'a> {
    /// A handler runs.
    Handle(Stimulus<'a>),
    /// The node crashes between two handlers.
    Crash,
    /// A handler runs up to one of its effects, and the node crashes there.
    CrashIn {
        /// The handler's input.
        input: Stimulus<'a>,
        /// The first effect that does not happen any more.
        before: CrashPoint,
    },
    /// Nothing happens: a crash interrupts a crash. A search numbers the crashes in all events of a node alike, so it tries these too.
    Stutter,
}

impl<'a> Transition<'a> {
    /// The input of the handler that runs, wholly or in part.
    pub fn input(self) -> Option<Stimulus<'a>> {
        match self {
            Self::Handle(input) | Self::CrashIn { input, .. } => Some(input),
            Self::Crash | Self::Stutter => None,
        }
    }
}

impl<'a> From<Stimulus<'a>> for Transition<'a> {
    fn from(stimulus: Stimulus<'a>) -> Self {
        Self::Handle(stimulus)
    }
}
