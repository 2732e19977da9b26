//! The I/O errors that leave a search without a result.

use crate::storage::disk::DiskError;
use crate::storage::peers::Lost;

/// A failure of a search's files or of its connection to other processes.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Another process of the search is gone.
    #[error(transparent)]
    Lost(#[from] Lost),
}

pub(crate) type Fallible<T> = Result<T, Failure>;

/// The reason to expect no [`Failure`].
pub(crate) const IN_MEMORY: &str = "a search in the memory of one process does no I/O";
