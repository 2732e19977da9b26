//! The memory that a search and its process may use.

use std::io::{self, Write};
use std::sync::Once;

use crate::os::{memory, usage};

/// The memory that is assumed if the system does not report it.
const UNKNOWN_MACHINE: u64 = 4 << 30;

/// Returns three quarters of the memory that is available to this process now, and less if it has inherited a limit on its address space.
pub fn default_limit() -> u64 {
    // Growing tables take up to four times their size. A supervisor sets only the soft limit, and allows for that itself.
    let granted = memory::address_space().hard.map_or(u64::MAX, |bytes| bytes / 4);
    limit_of_machine().min(granted)
}

/// Returns the memory beyond which this process would abort, or slow the machine down.
pub fn limit_of_process() -> u64 {
    limit_of_machine().min(memory::address_space().hard.unwrap_or(u64::MAX))
}

/// Returns three quarters of the memory that is available to all processes together.
pub fn limit_of_machine() -> u64 {
    usage::machine_memory().map_or(UNKNOWN_MACHINE, |machine| machine.available) / 4 * 3
}

/// Returns the memory that this process uses, in bytes.
pub fn resident() -> Option<u64> {
    usage::own_memory()
}

/// Limits the address space of this process, or its memory in use where that is impossible. Past the limit, it ends as after a failed
/// allocation; otherwise the machine would become slow and kill some process. Prints a warning if there can be no limit.
pub(crate) fn limit_memory(bytes: u64) {
    if memory::limit(bytes).is_err() {
        warn();
    }
}

/// Gives that warning in a supervisor, since the output of its processes is rarely shown.
pub(crate) fn warn_once_if_unlimited() {
    static CHECKED: Once = Once::new();
    CHECKED.call_once(|| {
        if !memory::can_limit() {
            warn();
        }
    });
}

fn warn() {
    let warning = "warning: memory cannot be limited on this system, so a handler that allocates without end may fill the machine";
    let _nobody_reads = writeln!(io::stderr(), "{warning}");
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_default_limit_is_plausible() {
        let limit = super::default_limit();
        assert!(limit > 64 << 20 && limit < 1 << 50, "{limit}");
    }
}
