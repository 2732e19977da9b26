//! The memory that a search and its process may use.

use std::process::Command;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The memory that is assumed if the system does not report it.
const UNKNOWN_MACHINE: u64 = 4 << 30;

/// Returns three quarters of the memory that is available to this process now.
pub fn default_limit() -> u64 {
    let available = available().unwrap_or(UNKNOWN_MACHINE);
    let limit = control_group_limit().map_or(available, |limit| limit.min(available));
    limit / 4 * 3
}

/// Returns the memory that the system could still provide, in bytes.
fn available() -> Option<u64> {
    if cfg!(target_os = "macos") {
        // macOS fills free memory with caches and compresses the rest, so only the installed size means anything.
        let output = Command::new("/usr/sbin/sysctl").args(["-n", "hw.memsize"]).output().ok()?;
        return portable::decode(&output.stdout)
            .trim()
            .parse::<u64>()
            .ok()
            .map(|installed| installed / 4 * 3);
    }
    let text = portable::read_text("/proc/meminfo").ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("MemAvailable:"))?;
    line.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib * 1024)
}

/// Returns the limit of the container that the process runs in, in bytes.
fn control_group_limit() -> Option<u64> {
    portable::read_text("/sys/fs/cgroup/memory.max").ok()?.trim().parse().ok()
}

/// Returns the resident size of this process in bytes, on Linux.
pub fn resident() -> Option<u64> {
    let pages: u64 = portable::read_text("/proc/self/statm").ok()?.split_whitespace().nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}

/// Limits the memory that this process may allocate. A larger request then fails at once and is reported; otherwise the
/// machine would become slow and kill some process.
pub fn limit_memory(bytes: u64) {
    let now = getrlimit(Resource::As);
    let least = now.maximum.map_or(bytes, |maximum| maximum.min(bytes));
    // If the system has no such limits, the search's own accounting must suffice.
    let _not_here = setrlimit(Resource::As, Rlimit { current: Some(least), maximum: now.maximum });
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_default_limit_is_plausible() {
        let limit = super::default_limit();
        assert!(limit > 64 << 20 && limit < 1 << 50, "{limit}");
    }
}
