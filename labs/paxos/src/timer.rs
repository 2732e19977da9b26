//! The timers of servers and clients, and their lengths.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The time that a server waits for its leader. A range, so that not all servers try to lead at once: in a run the length is drawn
/// from it, and a search tries the timers of all servers in every order.
pub const LEADER_TIMEOUT: RangeInclusive<Duration> = Duration::from_millis(150)..=Duration::from_millis(300);

/// The time between two heartbeats of a leader. Well below [`LEADER_TIMEOUT`], so that some heartbeats may be lost.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);

/// The time that a client waits for a reply before it sends its request again.
pub const CLIENT_RETRY: Duration = Duration::from_millis(100);

/// The timers of this lab. It cancels no timer, so one that no longer matters has to be recognized when it fires.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// A client has waited for the reply to this command.
    Retry {
        /// The number of the command.
        sequence: u64,
    },
    // BEGIN SOLUTION
    /// A server has waited for its leader. Every server has exactly one of these, all the time.
    Leader,
    /// A leader has to send a heartbeat.
    Heartbeat {
        /// The number of its ballot; under a later one the timer no longer matters.
        round: u64,
    },
    // END SOLUTION
    // STUB: // Your timers.
}
