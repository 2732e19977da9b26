//! Log files: written in pieces that are complete or torn, and read back.

mod frame;
mod mark;
mod parts;
mod reader;
mod tail;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use framework::Address;

pub(crate) use mark::{Mark, newest};
pub(crate) use parts::{ENDING as PART, Parts};
pub use reader::LogReader;
pub use writer::LogWriter;

/// The first bytes of every log file. The last one is the version of the format.
const MAGIC: [u8; 8] = *b"lab-log\x03";

/// The ending of a complete log file.
pub(crate) const ENDING: &str = "log";

/// The reason why a log cannot be written or read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// The system refused.
    #[error("cannot {action} `{}`: {source}", path.display())]
    Io {
        /// The action that failed: `write`, `save`, `read`, …
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// The file was changed or cut after it had been written.
    #[error(
        "`{}` is damaged at byte {offset}: this is not a torn last write, and what follows cannot be trusted; \
         see \"A damaged disk\" in docs/clusters.md",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The place of the first record that is not as it was written.
        offset: u64,
    },
    /// The newest log file of a node is gone.
    #[error("`{}` is missing, with all writes from byte 0 on; see \"A damaged disk\" in docs/clusters.md", path.display())]
    Missing {
        /// The file.
        path: PathBuf,
    },
    /// Another file, or one of another version.
    #[error("`{}` is not a log file of this version, or is damaged at byte 0", path.display())]
    NotALog {
        /// The file.
        path: PathBuf,
    },
}

impl LogError {
    /// For `map_err`: the action on a file that failed.
    pub(crate) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { action, path, source }
    }
}

/// Returns the log files of each node of a run, the oldest first.
///
/// # Errors
///
/// When a folder cannot be read.
pub fn logs(run: &Path) -> Result<BTreeMap<Address, Vec<PathBuf>>, LogError> {
    let mut all = BTreeMap::new();
    for folder in entries(run)? {
        let name = folder.file_name().and_then(|name| name.to_str()).and_then(|name| name.parse().ok());
        if let (Some(node), true) = (name, folder.is_dir()) {
            let files = numbered(&folder, ENDING)?.into_values().collect::<Vec<_>>();
            if !files.is_empty() {
                all.insert(node, files);
            }
        }
    }
    Ok(all)
}

/// The files of one node with an ending, by number.
pub(crate) fn numbered(folder: &Path, ending: &str) -> Result<BTreeMap<u32, PathBuf>, LogError> {
    let number = |path: &Path| path.file_stem()?.to_str()?.parse().ok();
    let logs = entries(folder)?.into_iter().filter(|path| path.extension().is_some_and(|e| e == ending));
    Ok(logs.filter_map(|path| Some((number(&path)?, path))).collect())
}

fn entries(folder: &Path) -> Result<Vec<PathBuf>, LogError> {
    let entries = fs::read_dir(folder).map_err(LogError::io("read", folder))?;
    entries.map(|entry| Ok(entry.map_err(LogError::io("read", folder))?.path())).collect()
}
