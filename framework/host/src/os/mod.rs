//! Everything that differs between Linux, macOS and Windows. The students' tools call this, and have no `cfg` for a platform.

pub mod channel;
pub mod files;
pub mod memory;
pub mod process;
pub mod shell;
pub mod sockets;
pub mod terminal;
pub mod usage;

use std::io;
use std::time::Duration;

/// Refuses, on Windows, a feature that needs Unix. `feature` is a singular noun phrase, such as "a cluster".
pub fn require_unix(feature: &str) -> io::Result<()> {
    if cfg!(unix) { Ok(()) } else { Err(needs_wsl(feature)) }
}

/// Returns that refusal.
pub fn needs_wsl(feature: &str) -> io::Error {
    let sentence = format!("{feature} needs WSL 2 on Windows; the manual's installation page has the steps");
    io::Error::new(io::ErrorKind::Unsupported, sentence)
}

/// Reads a monotonic clock that keeps running while the machine sleeps. `Instant` does so only on Windows.
pub fn uptime() -> Duration {
    cfg_select! {
        unix => {
            let clock = cfg_select! {
                any(target_os = "linux", target_os = "android") => rustix::time::ClockId::Boottime,
                _ => rustix::time::ClockId::Monotonic,
            };
            Duration::try_from(rustix::time::clock_gettime(clock)).expect("a monotonic clock is not negative")
        }
        windows => {
            static START: std::sync::OnceLock<std::time::Instant> = std::sync::OnceLock::new();
            START.get_or_init(std::time::Instant::now).elapsed()
        }
    }
}
