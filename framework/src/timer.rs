//! The length of a timer.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The time that a timer runs: at least `min`, at most `max`.
///
/// Made from a [`Duration`] (`min == max`) or a range of two, or as a [lease](Self::lease) or a [wait](Self::wait).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimerLength {
    min: Duration,
    // Invariant: min <= max.
    max: Duration,
    kind: Kind,
}

/// Actions and options wait in a node's queue like timers, and a cancellation is set like one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Kind {
    Timer,
    Cancel,
    Action,
    Choice,
    Lease,
    Wait,
}

impl TimerLength {
    /// The length in the effect of [`Context::cancel_timer`](crate::Context::cancel_timer): setting a timer with it removes all
    /// pending timers of that value.
    pub const CANCEL: Self = Self { min: Duration::MAX, max: Duration::MAX, kind: Kind::Cancel };
    pub(crate) const ANY: Self = Self { min: Duration::ZERO, max: Duration::MAX, kind: Kind::Timer };
    pub(crate) const ACTION: Self = Self { min: Duration::ZERO, max: Duration::MAX, kind: Kind::Action };
    /// Immediate, but not zero: by the rule for timers, no option then waits for another.
    pub(crate) const CHOICE: Self =
        Self { min: Duration::ZERO, max: Duration::from_nanos(1), kind: Kind::Choice };

    /// The length of a [lease](crate::Context::set_lease): from zero to `length`.
    pub const fn lease(length: Duration) -> Self {
        Self { min: Duration::ZERO, max: length, kind: Kind::Lease }
    }

    /// The length of a [wait](crate::Context::set_wait): from `length` to [`Duration::MAX`].
    pub const fn wait(length: Duration) -> Self {
        Self { min: length, max: Duration::MAX, kind: Kind::Wait }
    }

    /// Whether this is the length of a lease.
    pub const fn is_lease(&self) -> bool {
        matches!(self.kind, Kind::Lease)
    }

    /// Whether this is the length of a wait.
    pub const fn is_wait(&self) -> bool {
        matches!(self.kind, Kind::Wait)
    }

    /// The length that a lease or a wait was set with, after which a run fires it; `None` for other timers.
    pub const fn timed(&self) -> Option<Duration> {
        match self.kind {
            Kind::Lease => Some(self.max),
            Kind::Wait => Some(self.min),
            Kind::Timer | Kind::Cancel | Kind::Action | Kind::Choice => None,
        }
    }

    /// The minimum and the maximum by which [`blockers`](crate::model::blockers) orders the timers of a node.
    ///
    /// No timer blocks a lease. A lease may still hold at the instant at which its length has passed, so it blocks only longer timers.
    pub fn order(&self) -> (i128, i128) {
        let (min, max) = (self.min.as_nanos().cast_signed(), self.max.as_nanos().cast_signed());
        match self.kind {
            Kind::Lease => (-1, max + 1),
            Kind::Wait => (min, max + 1),
            Kind::Timer | Kind::Cancel | Kind::Action | Kind::Choice => (min, max),
        }
    }

    pub(crate) const fn kind(&self) -> Kind {
        self.kind
    }

    /// Whether this is [`CANCEL`](Self::CANCEL).
    pub const fn is_cancel(&self) -> bool {
        matches!(self.kind, Kind::Cancel)
    }

    /// The shortest time after which the timer may fire.
    pub const fn at_least(&self) -> Duration {
        self.min
    }

    /// The longest time after which the timer fires.
    pub const fn at_most(&self) -> Duration {
        self.max
    }
}

impl From<Duration> for TimerLength {
    fn from(length: Duration) -> Self {
        Self { min: length, max: length, kind: Kind::Timer }
    }
}

impl From<RangeInclusive<Duration>> for TimerLength {
    /// # Panics
    ///
    /// Panics when the range is empty (its start is after its end).
    fn from(range: RangeInclusive<Duration>) -> Self {
        let (min, max) = range.into_inner();
        assert!(min <= max, "a timer needs a minimum that is at most its maximum, not {min:?}..={max:?}");
        Self { min, max, kind: Kind::Timer }
    }
}

impl fmt::Display for TimerLength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Kind::Timer if self.min == self.max => write!(f, "{:?}", self.min),
            Kind::Timer => write!(f, "{:?}–{:?}", self.min, self.max),
            Kind::Lease => write!(f, "at most {:?}", self.max),
            Kind::Wait => write!(f, "at least {:?}", self.min),
            Kind::Cancel => f.write_str("cancelled"),
            Kind::Action => f.write_str("action"),
            Kind::Choice => f.write_str("option"),
        }
    }
}

impl fmt::Debug for TimerLength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
