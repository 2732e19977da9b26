//! The points inside a handler at which its node can crash.

use std::fmt;

use crate::model::links::Links;

/// The first effect of a handler that a crash prevents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CrashPoint {
    /// The call of [`Context::persist`](crate::Context::persist) with this number, from 0.
    Persist(usize),
    /// The message with this number, from 0.
    Send(usize),
}

impl fmt::Display for CrashPoint {
    /// Completes "just before it".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Persist(0) => f.write_str("persists"),
            Self::Persist(number) => write!(f, "persists for the {} time", ordinal(number + 1)),
            Self::Send(number) => write!(f, "sends its {} message", ordinal(number + 1)),
        }
    }
}

fn ordinal(number: usize) -> String {
    match (number, number % 10, number % 100) {
        (1, ..) => "first".to_owned(),
        (2, ..) => "second".to_owned(),
        (3, ..) => "third".to_owned(),
        (_, _, 11..=13) | (_, 0 | 4.., _) => format!("{number}th"),
        (_, 1, _) => format!("{number}st"),
        (_, 2, _) => format!("{number}nd"),
        (_, 3, _) => format!("{number}rd"),
    }
}

/// The crash points that a search tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashPoints {
    /// Before each send, and before each call of `persist`.
    All,
    /// Those for which lost messages cannot stand in: before a write that changes the durable state, if the handler is `init` or has
    /// already sent or saved something. At any other point, a crash leaves the nodes as one before or after the handler does.
    BeyondLoss,
}

impl CrashPoints {
    /// Returns the points that an invariant of nodes needs on these links.
    pub fn on(links: Links) -> Self {
        if links.may_lose() { Self::BeyondLoss } else { Self::All }
    }

    /// Returns the point with a number. A handler need not have all points below its [last](super::Applied::crash_points).
    pub fn point(self, number: usize) -> CrashPoint {
        match self {
            Self::BeyondLoss => CrashPoint::Persist(number),
            Self::All if number.is_multiple_of(2) => CrashPoint::Persist(number / 2),
            Self::All => CrashPoint::Send(number / 2),
        }
    }

    /// Returns the number of a point, unless points of its kind are never tried.
    pub fn number(self, point: CrashPoint) -> Option<usize> {
        match (self, point) {
            (Self::BeyondLoss, CrashPoint::Persist(number)) => Some(number),
            (Self::BeyondLoss, CrashPoint::Send(_)) => None,
            (Self::All, CrashPoint::Persist(number)) => Some(number.saturating_mul(2)),
            (Self::All, CrashPoint::Send(number)) => Some(number.saturating_mul(2).saturating_add(1)),
        }
    }
}
