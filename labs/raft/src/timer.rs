//! The timers of servers and clients, and their lengths.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The time that a follower waits for its leader. A range, so that servers do not all stand for election at once (section
/// 5.2): in a run the length is drawn from it, and a search tries the timers of all servers in every order.
pub const ELECTION_TIMEOUT: RangeInclusive<Duration> =
    Duration::from_millis(150)..=Duration::from_millis(300);

/// The time between two heartbeats of a leader. Well below [`ELECTION_TIMEOUT`], so that some heartbeats may be lost.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);

/// The time that a client waits for a reply before it sends its request again.
pub const CLIENT_RETRY: Duration = Duration::from_millis(100);

/// The timers of this lab. Cancel one that no longer matters, or recognize it when it fires.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// A client has waited for the reply to this command.
    Retry {
        /// The number of the command.
        sequence: u64,
    },
    // BEGIN SOLUTION
    /// A server has waited for its leader. Every server has exactly one of these, all the time.
    Election,
    /// A leader has to send a heartbeat.
    Heartbeat {
        /// The term in which it leads; in a later one the timer no longer matters.
        term: u64,
    },
    /// With pipelining, a leader has handled everything that arrived together, and sends what is new.
    Flush,
    /// With pipelining, a leader has sent new entries, and saves them.
    Save,
    // END SOLUTION
    // STUB: // Your timers.
}
