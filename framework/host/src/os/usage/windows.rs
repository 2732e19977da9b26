//! The accounts of Windows.

use std::time::Duration;

use winsafe::{FILETIME, HPROCESS, co};

use super::{MachineMemory, Sample};

/// Returns the activity of a process.
pub fn sample(process: u32) -> Option<Sample> {
    let process = HPROCESS::OpenProcess(co::PROCESS::QUERY_LIMITED_INFORMATION, false, process).ok()?;
    let (_created, _exited, system, user) = process.GetProcessTimes().ok()?;
    Some(Sample { cpu: duration(system) + duration(user), runnable: None })
}

fn duration(time: FILETIME) -> Duration {
    let ticks = u64::from(time.dwHighDateTime) << 32 | u64::from(time.dwLowDateTime);
    Duration::from_nanos(ticks) * 100
}

/// Returns the commit charge of this process. Unlike the working set, it includes compressed and swapped pages.
pub fn own_memory() -> Option<u64> {
    Some(HPROCESS::GetCurrentProcess().GetProcessMemoryInfo().ok()?.PagefileUsage as u64)
}

/// Returns the memory of the machine.
pub fn machine_memory() -> Option<MachineMemory> {
    Some(MachineMemory::estimated(winsafe::GlobalMemoryStatusEx().ok()?.ullTotalPhys))
}
