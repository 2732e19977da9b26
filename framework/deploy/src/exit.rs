//! The reason why a node's process exited, kept in its folder for `status`.
//!
//! The file is allocated at the start and overwritten in place, so the reason also survives a full disk.

use std::fs;
use std::io::Write;
use std::path::Path;

use host::os::files;

const FILE: &str = "exit";

/// The size of the file: one block.
const SIZE: usize = 4096;

/// The reason that stands while a process runs.
pub(crate) const KILLED: &str = "it was killed or crashed, and recorded no reason";

/// The reason after a clean stop.
pub(crate) const STOPPED: &str = "it was stopped";

/// Records the reason of this process.
pub(crate) fn record(folder: &Path, reason: &str) {
    let mut line = format!("{} {}", std::process::id(), reason.replace(char::is_control, " ")).into_bytes();
    line.resize(SIZE - 1, b' ');
    line.push(b'\n');
    let file = files::private_options().write(true).create(true).truncate(false).open(folder.join(FILE));
    // Standard error has the reason too.
    let _not_recorded = file.and_then(|mut file| file.write_all(&line));
}

/// Returns the id of the node's last process, and its reason.
pub(crate) fn recorded(folder: &Path) -> Option<(u32, String)> {
    let bytes = fs::read(folder.join(FILE)).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let (process, reason) = text.trim_end().split_once(' ')?;
    Some((process.parse().ok()?, reason.replace(char::is_control, " ")))
}

/// Exits the process of the node whose disk is `folder`, for a [`Gateway`](crate::Gateway) that cannot continue. `status` shows the reason.
pub fn abort(folder: &Path, reason: &str) -> ! {
    record(folder, reason);
    let _nobody_reads = writeln!(std::io::stderr(), "error: {reason}");
    std::process::exit(1)
}
