//! The clock of a process. Leases are timed by it, so it has to run while the process is stopped or the machine sleeps.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use host::os::uptime;

/// The most time between the two readings of a [`Moment`].
const SAME_MOMENT: u64 = 100_000;

/// Counts the nanoseconds since it was made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    begun: Duration,
}

/// One instant on two clocks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Moment {
    /// By the [`Clock`].
    pub(crate) at: u64,
    /// Nanoseconds since 1970, which orders the events of different nodes in a replay.
    pub(crate) wall: u64,
}

impl Clock {
    pub(crate) fn new() -> Self {
        Self { begun: uptime() }
    }

    pub(crate) fn now(self) -> u64 {
        nanos(uptime().saturating_sub(self.begun))
    }

    /// Reads both clocks, again if the process was paused in between. A few attempts are enough unless reading itself is slow.
    pub(crate) fn moment(self) -> Moment {
        let mut moment = Moment::default();
        for _ in 0..4 {
            let at = self.now();
            moment =
                Moment { at, wall: nanos(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()) };
            if self.now().saturating_sub(at) < SAME_MOMENT {
                break;
            }
        }
        moment
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
