//! The timers of all nodes, and their lengths.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The time between two pings of a server.
pub const PING_INTERVAL: Duration = Duration::from_millis(25);

/// The time between two checks of the view server. A server that does not ping between two checks is taken for dead.
pub const PING_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The time that a client waits for a reply before it asks again.
pub const CLIENT_RETRY: Duration = Duration::from_millis(100);

/// The timers of this lab. It cancels no timer, so one that no longer matters has to be recognized when it fires.
///
/// Source: DSLabs `PingCheckTimer`, `PingTimer`, `ClientTimer`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// The view server has to check which servers have pinged.
    PingCheck,
    /// A server has to ping the view server.
    Ping,
    /// A client has waited for the reply to this command.
    Retry {
        /// The number of the command.
        sequence: u64,
    },
    // STUB: // Your timers, if you need more.
}
