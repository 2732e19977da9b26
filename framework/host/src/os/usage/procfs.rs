//! The accounts of Linux, in `/proc`.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{MachineMemory, Sample};
use crate::read_text;

/// Returns the activity of a process. A thread that waits for a disk counts as runnable.
pub fn sample(process: u32) -> Option<Sample> {
    // In a PID namespace, `/proc` may be that of the parent, where the number means another process.
    if fs::read_link("/proc/self").ok()? != Path::new(&std::process::id().to_string()) {
        return None;
    }

    let folder = PathBuf::from(format!("/proc/{process}"));
    let threads = fs::read_dir(folder.join("task")).ok()?.flatten();
    let runnable = threads.filter(|thread| matches!(stat(&thread.path()), Some(('R' | 'D', _))));
    let runnable = u32::try_from(runnable.count()).ok();

    let ticks_per_second = u32::try_from(rustix::param::clock_ticks_per_second()).ok()?;
    Some(Sample { cpu: Duration::from_secs(stat(&folder)?.1).checked_div(ticks_per_second)?, runnable })
}

/// Returns the state of a process or thread, and its user and system time in ticks; see `proc_pid_stat(5)`.
fn stat(folder: &Path) -> Option<(char, u64)> {
    let bytes = fs::read(folder.join("stat")).ok()?;
    // The name before the fields may contain any byte.
    let mut fields = str::from_utf8(bytes.rsplit(|byte| *byte == b')').next()?).ok()?.split_whitespace();

    let state = fields.next()?.chars().next()?;
    let user: u64 = fields.nth(10)?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    Some((state, user + system))
}

/// Returns the resident size of this process.
pub fn own_memory() -> Option<u64> {
    let pages: u64 = read_text("/proc/self/statm").ok()?.split_whitespace().nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}

/// Returns the memory of the machine, or of the control group if that has less.
pub fn machine_memory() -> Option<MachineMemory> {
    let of_group = read_text("/sys/fs/cgroup/memory.max").ok().and_then(|text| text.trim().parse().ok());
    let text = read_text("/proc/meminfo").unwrap_or_default();
    let of_machine = |name: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(name))?;
        line.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib * 1024)
    };

    let least = |name| of_machine(name).into_iter().chain(of_group).min();
    Some(MachineMemory { installed: least("MemTotal:")?, available: least("MemAvailable:")? })
}
