//! The time of an isolated node, which continues across a crash.
//!
//! Remembering the time of each crash multiplies the states, and so does a choice of downtimes. Both are therefore left out until a node could
//! tell the difference. Before that, its adapter starts it on the next day.

use std::time::Duration;

use serde::{Deserialize, Serialize};

const DAY: Duration = Duration::from_secs(24 * 3_600);

/// An option of the choice at a restart.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Downtime {
    QuickRestart,
    RestartAfterADay,
}

impl Downtime {
    pub(crate) const ALL: [Self; 2] = [Self::QuickRestart, Self::RestartAfterADay];

    pub(crate) fn length(self) -> Duration {
        match self {
            Self::QuickRestart => Duration::from_millis(1),
            Self::RestartAfterADay => DAY,
        }
    }
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Calendar {
    pub(crate) now: Duration,
    /// Whether the node can measure the time across a crash.
    pub(crate) knows_date: bool,
    /// Whether a start on the next day could set its date back.
    pub(crate) is_off_schedule: bool,
}

impl Calendar {
    /// Returns whether a running node has reached the day of its next start by this time.
    pub(crate) fn is_later_day(self, time: Duration) -> bool {
        time.as_secs() / DAY.as_secs() > self.now.as_secs() / DAY.as_secs()
    }

    /// Returns whether a start on the next day could give a false finding, and not only miss one.
    pub(crate) fn would_notice_setback(self) -> bool {
        self.knows_date && self.is_off_schedule
    }

    /// Returns the time of a crash, in whole milliseconds, if it matters.
    pub(crate) fn crash(self) -> Option<Duration> {
        (self.knows_date || self.is_off_schedule)
            .then(|| Duration::new(self.now.as_secs(), self.now.subsec_millis() * 1_000_000))
    }
}
