//! The accounts of macOS.

use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use libproc::libproc::pid_rusage::{RUsageInfoV0, pidrusage};
use libproc::libproc::proc_pid::pidinfo;
use libproc::libproc::task_info::TaskInfo;

use super::{MachineMemory, Sample};

/// Returns the activity of a process.
pub fn sample(process: u32) -> Option<Sample> {
    /// The kernel counts in ticks of its time base, which are nanoseconds only on Intel.
    static TICKS_PER_SECOND: LazyLock<Option<u64>> = LazyLock::new(|| sysctl("hw.tbfrequency"));

    let task: TaskInfo = pidinfo(process.try_into().ok()?, 0).ok()?;
    let ticks = task.pti_total_user + task.pti_total_system;
    let cpu = Duration::from_secs(ticks).checked_div((*TICKS_PER_SECOND)?.try_into().ok()?)?;
    Some(Sample { cpu, runnable: task.pti_numrunning.try_into().ok() })
}

/// Returns the physical footprint of this process. Unlike the resident size, it includes compressed pages.
pub fn own_memory() -> Option<u64> {
    let usage: RUsageInfoV0 = pidrusage(std::process::id().try_into().ok()?).ok()?;
    Some(usage.ri_phys_footprint)
}

/// Returns the memory of the machine.
pub fn machine_memory() -> Option<MachineMemory> {
    static INSTALLED: LazyLock<Option<u64>> = LazyLock::new(|| sysctl("hw.memsize"));
    INSTALLED.map(MachineMemory::estimated)
}

fn sysctl(name: &str) -> Option<u64> {
    let output = Command::new("/usr/sbin/sysctl").args(["-n", name]).output().ok()?;
    crate::decode(&output.stdout).trim().parse().ok()
}
