//! Keeps the recording of a node within its limit: decides when a checkpoint is due, and writes it in the background.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

use framework::testing::Local;

use crate::checkpoint::{self, Position};
use crate::log::{self, LogError, numbered};
use crate::threads::spawn;

/// The number of checkpoints within the limit.
pub(crate) const SEGMENTS: u64 = 4;

/// The checkpoints of a running node.
#[derive(Debug)]
pub(crate) struct Retention {
    folder: PathBuf,
    pub(crate) limit: u64,
    pub(crate) epoch: u32,
    /// The bytes recorded since the last checkpoint.
    pub(crate) written: u64,
    /// Whether a crash interrupted the last checkpoint, which leaves its cut unusable.
    is_torn: bool,
    writer: Option<JoinHandle<()>>,
}

impl Retention {
    pub(crate) fn open(folder: &Path, limit: Option<u64>) -> Result<Self, LogError> {
        let all = numbered(folder, checkpoint::ENDING)?;
        for path in all.values() {
            let _was_complete = fs::remove_file(crate::private::temporary(path));
        }
        let (epoch, last) =
            all.last_key_value().map_or((0, None), |(epoch, path)| (*epoch, Position::read(path)));
        Ok(Self {
            folder: folder.to_owned(),
            limit: limit.unwrap_or(u64::MAX),
            epoch,
            written: checkpoint::size_from(&numbered(folder, log::ENDING)?, last.map_or(0, |last| last.log)),
            is_torn: epoch > 0 && last.is_none(),
            writer: None,
        })
    }

    /// Returns whether to begin an epoch. A large state is copied rarely enough that the cost per event stays constant.
    pub(crate) fn is_due(&self, state: u64) -> bool {
        (self.is_torn || self.written > (self.limit / SEGMENTS).max(4 * state))
            && self.writer.as_ref().is_none_or(JoinHandle::is_finished)
    }

    pub(crate) fn checkpoint(
        &mut self,
        epoch: u32,
        position: Position,
        local: Local,
    ) -> Result<(), LogError> {
        let path = checkpoint::reserve(&self.folder, epoch)?;
        (self.epoch, self.written, self.is_torn) = (epoch, 0, false);
        let (folder, size, earlier) =
            (self.folder.clone(), self.limit - self.limit / SEGMENTS, self.writer.take());
        self.writer = Some(spawn(move || {
            let _has_reported = earlier.map(JoinHandle::join);
            let written = checkpoint::write(&path, position, local).map_err(LogError::io("write", &path));
            // No data depends on a checkpoint, so the node continues.
            if let Err(error) = written.and(checkpoint::trim(&folder, size)) {
                tracing::warn!("the recording may exceed its limit: {error}");
            }
        }));
        Ok(())
    }

    /// Waits for the checkpoints that are being written.
    pub(crate) fn finish(&mut self) {
        let _has_reported = self.writer.take().map(JoinHandle::join);
    }
}
