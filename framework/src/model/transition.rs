//! Events and effects as one node sees them, with a variant for each kind.
//!
//! [`Stimulus`], [`Event`](super::Event) and [`AnyEffect`] are exhaustive, so they encode actions, choices and cancellations as timers
//! of reserved lengths. The conversions here decode that.

use crate::address::Address;
use crate::context::Durable;
use crate::model::any_node::AnyEffect;
use crate::model::crash::CrashPoint;
use crate::model::timers::PendingTimer;
use crate::payload::Payload;
use crate::timer::Kind;

/// The cause of a handler call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Input<'a> {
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
    /// A timer fires.
    Timer(&'a PendingTimer),
    /// The environment performs the [`Action`](super::Action) with this value.
    Action(&'a Payload),
    /// The open [choice](crate::Context::choose) returns this option, and its handler continues.
    Choice(&'a Payload),
}

impl Input<'_> {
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

impl<'a> From<&'a PendingTimer> for Input<'a> {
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
#[non_exhaustive]
pub enum Transition<'a> {
    /// A handler runs.
    Handle(Input<'a>),
    /// The node crashes between two handlers.
    Crash,
    /// A handler runs up to one of its effects, and the node crashes there.
    CrashIn {
        /// The handler's input.
        input: Input<'a>,
        /// The first effect that does not happen any more.
        before: CrashPoint,
    },
    /// Nothing happens. This is the meaning of a crash that interrupts a crash, which the exhaustive enums can express.
    Stutter,
}

impl<'a> Transition<'a> {
    /// The input of the handler that runs, wholly or in part.
    pub fn input(self) -> Option<Input<'a>> {
        match self {
            Self::Handle(input) | Self::CrashIn { input, .. } => Some(input),
            Self::Crash | Self::Stutter => None,
        }
    }
}

/// An event as its node sees it. [`Transition`] also tells actions and choices from timers.
#[derive(Clone, Copy, Debug)]
pub enum Stimulus<'a> {
    /// It starts.
    Init,
    /// A message arrives.
    Message {
        /// The sender.
        from: Address,
        /// The message.
        message: &'a Payload,
    },
    /// A timer fires.
    Timer(&'a PendingTimer),
    /// It crashes, between handlers or in one.
    Crash(Option<During<'a>>),
    /// It starts again.
    Restart,
}

/// A handler that a crash interrupts; see [`Interrupted`](super::Interrupted).
#[derive(Clone, Copy, Debug)]
pub struct During<'a> {
    /// The event that is handled: anything but a crash.
    pub stimulus: &'a Stimulus<'a>,
    /// The first effect that does not happen any more.
    pub before: CrashPoint,
}

impl<'a> From<Stimulus<'a>> for Transition<'a> {
    fn from(stimulus: Stimulus<'a>) -> Self {
        match stimulus {
            Stimulus::Init => Self::Handle(Input::Init),
            Stimulus::Restart => Self::Handle(Input::Restart),
            Stimulus::Message { from, message } => Self::Handle(Input::Message { from, message }),
            Stimulus::Timer(entry) => Self::Handle(entry.into()),
            Stimulus::Crash(None) => Self::Crash,
            Stimulus::Crash(Some(During { stimulus, before })) => match Self::from(*stimulus) {
                Self::Handle(input) => Self::CrashIn { input, before },
                Self::Crash | Self::CrashIn { .. } | Self::Stutter => Self::Stutter,
            },
        }
    }
}

/// One effect of a handler.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// A message is sent to this receiver.
    Send(Address, Payload),
    /// A timer is set.
    SetTimer(PendingTimer),
    /// All pending timers with this value are cancelled.
    CancelTimer(Payload),
    /// The durable state is replaced.
    Persist(Durable),
}

impl From<AnyEffect> for Output {
    #[inline]
    fn from(effect: AnyEffect) -> Self {
        match effect {
            AnyEffect::Send { to, message } => Self::Send(to, message),
            AnyEffect::SetTimer { timer, length } if length.is_cancel() => Self::CancelTimer(timer),
            AnyEffect::SetTimer { timer, length } => Self::SetTimer(PendingTimer { timer, length }),
            AnyEffect::Persist(durable) => Self::Persist(durable),
        }
    }
}
