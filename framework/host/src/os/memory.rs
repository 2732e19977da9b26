//! Limits the memory of this process.
//!
//! Linux can refuse an allocation past a limit on the address space. Wherever that limit cannot be set, a thread watches the memory in
//! use, and ends the process as a failed allocation would.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::terminal::Stream;
use super::usage::{machine_memory, own_memory};

/// The time between two looks, in which a loop can fill some tens of megabytes.
const LOOK: Duration = Duration::from_millis(10);

/// The limit of the watching thread, or [`UNWATCHED`].
static WATCHED: AtomicU64 = AtomicU64::new(UNWATCHED);
const UNWATCHED: u64 = 0;

/// Limits the address space to a number of bytes, or else the memory in use.
pub fn limit(bytes: u64) -> io::Result<()> {
    if limit_address_space(bytes) { Ok(()) } else { watch(bytes) }
}

/// Returns whether [`limit`] works on this system.
pub fn can_limit() -> bool {
    own_memory().is_some() || limit_address_space(address_space().soft.unwrap_or(u64::MAX))
}

/// Lowers the limit if it is on the memory in use, which needs no allowance for reserved addresses.
pub fn lower_watched_limit(bytes: u64) {
    WATCHED.fetch_min(bytes.max(1), Ordering::Relaxed);
}

/// The limits on the address space of this process.
#[derive(Clone, Copy, Debug, Default)]
pub struct AddressSpace {
    /// The one in effect.
    pub soft: Option<u64>,
    /// The one that it has inherited, and cannot raise.
    pub hard: Option<u64>,
}

/// Returns the present limits.
pub fn address_space() -> AddressSpace {
    cfg_select! {
        unix => {
            let limits = rustix::process::getrlimit(rustix::process::Resource::As);
            AddressSpace { soft: limits.current, hard: limits.maximum }
        }
        windows => AddressSpace::default(),
    }
}

/// Returns whether it has succeeded. A process of macOS starts with more address space than any useful limit.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
fn limit_address_space(bytes: u64) -> bool {
    cfg_select! {
        target_os = "linux" => {
            use rustix::process::{Resource, Rlimit, setrlimit};

            let maximum = address_space().hard;
            let current = Some(bytes.min(maximum.unwrap_or(u64::MAX)));
            let is_accepted = setrlimit(Resource::As, Rlimit { current, maximum }).is_ok();

            // An emulator may accept the call and ignore it.
            is_accepted && address_space().soft.unwrap_or(u64::MAX) <= bytes
        }
        _ => false,
    }
}

/// Aborts this process once it uses more than `bytes`, or more than the machine has.
pub fn watch(bytes: u64) -> io::Result<()> {
    own_memory().ok_or_else(|| io::Error::other("the system does not report the memory in use"))?;
    let installed = machine_memory().map_or(u64::MAX, |machine| machine.installed);
    if WATCHED.swap(bytes.min(installed).max(1), Ordering::Relaxed) != UNWATCHED {
        return Ok(());
    }

    // The runaway code may hold the lock of the stream, or have it redirected.
    let mut errors = Stream::Error.duplicate()?;
    let watcher = move || {
        let limit = || WATCHED.load(Ordering::Relaxed);
        while own_memory().is_none_or(|used| used <= limit()) {
            std::thread::sleep(LOOK);
        }

        let message = format!("\nmemory allocation of more than {} bytes failed\n", limit());
        let _nobody_reads = errors.write_all(message.as_bytes());
        std::process::abort()
    };
    std::thread::Builder::new().name("memory".to_owned()).spawn(watcher).map(drop)
}
