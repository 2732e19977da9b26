//! The system's accounts of CPU time and memory. Each function returns `None` if the system does not tell.

#[cfg(target_os = "macos")]
mod macos;
#[cfg(not(any(target_os = "macos", windows)))]
mod procfs;
#[cfg(windows)]
mod windows;

use std::time::Duration;

#[cfg(target_os = "macos")]
pub use macos::{machine_memory, own_memory, sample};
#[cfg(not(any(target_os = "macos", windows)))]
pub use procfs::{machine_memory, own_memory, sample};
#[cfg(windows)]
pub use windows::{machine_memory, own_memory, sample};

/// The activity of a process.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    /// The user and system time of all its threads so far.
    pub cpu: Duration,
    /// The threads that run, or wait for a core. Windows does not tell.
    pub runnable: Option<u32>,
}

/// The memory of the machine or the container, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct MachineMemory {
    /// All of it.
    pub installed: u64,
    /// The part that a process could get now.
    pub available: u64,
}

impl MachineMemory {
    /// These systems fill free memory with caches and compress the rest, so only the installed size means anything.
    #[cfg(any(target_os = "macos", windows))]
    fn estimated(installed: u64) -> Self {
        Self { installed, available: installed / 4 * 3 }
    }
}

/// Returns the CPU time of this process, as precisely as possible.
pub fn own_cpu_time() -> Option<Duration> {
    cfg_select! {
        unix => rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime).try_into().ok(),
        windows => sample(std::process::id()).map(|sample| sample.cpu),
    }
}
