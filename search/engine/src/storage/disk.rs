//! The folder of a search that may outgrow memory: its settings, and everything that can be wrong with it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The name of the file with the last checkpoint.
pub(crate) const CHECKPOINT: &str = "checkpoint";

/// The name of the file with the states.
pub(crate) const STATES: &str = "states";

/// A folder for the states that memory has no room for, and for checkpoints from which the search can continue after its process
/// has ended in any way.
#[derive(Clone, Debug)]
pub struct Disk {
    /// The folder. It is made if it does not exist. The search leaves its files there.
    pub folder: PathBuf,
    /// Whether to continue the search in the folder. Limits, threads and memory may differ from before; all other settings
    /// must be the same. The program may be another build, if its handlers and predicates behave as before.
    pub resume: bool,
    /// The time between two checkpoints. A search also writes one when it nears or reaches a limit, or is canceled.
    pub interval: Duration,
}

impl Disk {
    /// The settings for a new search in a folder.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self { folder: folder.into(), resume: false, interval: Duration::from_secs(30) }
    }

    /// Continues the search in the folder if there is one.
    #[must_use]
    pub fn or_resume(self) -> Self {
        Self { resume: self.resume || self.folder.join(CHECKPOINT).exists(), ..self }
    }

    /// Returns whether the folder has a search that has saved more than its settings.
    pub fn has_progress(&self) -> bool {
        // Each such checkpoint adds a section to the file of states.
        let has_states = fs::metadata(self.folder.join(STATES)).is_ok_and(|file| file.len() > 0);
        has_states && self.folder.join(CHECKPOINT).exists()
    }
}

/// The reason why a search on disk has no results. The last checkpoint, if there was one, is still there.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DiskError {
    /// A file cannot be read or written, for example because the disk is full.
    #[error("`{}`: {source}", path.display())]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The folder has the files of another search.
    #[error("`{}` has a search already: continue that one, or delete the folder", _0.display())]
    Occupied(PathBuf),
    /// The folder has a file that a search would replace, and that is not as a search wrote it.
    #[error("`{}` is not a file of a search, or is damaged: give another folder", _0.display())]
    Foreign(PathBuf),
    /// The folder has no search that could continue.
    #[error("`{}` has no search to continue", _0.display())]
    Missing(PathBuf),
    /// Another process has the folder.
    #[error("another process is searching in `{}`", _0.display())]
    InUse(PathBuf),
    /// The file is not as the search wrote it.
    #[error("`{}` is damaged: its checksum is wrong", _0.display())]
    Damaged(PathBuf),
    /// The search in the folder is a different one.
    #[error("the search in `{}` cannot continue: {difference}", folder.display())]
    Different {
        /// The folder.
        folder: PathBuf,
        /// The difference.
        difference: String,
    },
}

impl DiskError {
    pub(crate) fn io(path: &Path, source: io::Error) -> Self {
        Self::Io { path: path.to_owned(), source }
    }
}
