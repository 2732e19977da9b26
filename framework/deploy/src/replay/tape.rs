//! The log files of one node as one sequence of batches.

use std::path::PathBuf;
use std::vec;

use framework::testing::LabOptions;

use crate::log::{LogError, LogReader};
use crate::record::Batch;

/// The log of a node, read from its beginning.
#[derive(Debug)]
pub(super) struct Tape {
    files: vec::IntoIter<PathBuf>,
    log: Option<LogReader>,
}

/// The next thing on a tape.
#[derive(Debug)]
pub(super) enum Next {
    /// Another file begins.
    File {
        /// The number of the start that it belongs to.
        start: u64,
    },
    /// Events and their effect on the disk.
    Batch(Batch),
    /// The log is over.
    End,
}

impl Tape {
    pub(super) fn new(files: Vec<PathBuf>) -> Self {
        Self { files: files.into_iter(), log: None }
    }

    pub(super) fn next(&mut self) -> Result<Next, LogError> {
        if let Some(batch) = self.log.as_mut().and_then(LogReader::next) {
            return batch.map(Next::Batch);
        }
        let Some(file) = self.files.next() else { return Ok(Next::End) };
        let log = self.log.insert(LogReader::open(&file)?);
        Ok(Next::File { start: log.header().start })
    }

    /// The start to which the last batch belongs; 0 before the first file.
    pub(super) fn start(&self) -> u64 {
        self.log.as_ref().map_or(0, |log| log.header().start)
    }

    /// The options of that start.
    pub(super) fn options(&self) -> Option<&LabOptions> {
        self.log.as_ref().map(|log| &log.header().options)
    }

    /// The number of changes of the durable state that were saved up to the last batch, in all starts.
    pub(super) fn saved(&self) -> u64 {
        self.log.as_ref().map_or(0, LogReader::saved)
    }

    /// The durable state on the disk after the last batch; `None` if nothing was persisted.
    pub(super) fn durable(&self) -> Option<&[u8]> {
        self.log.as_ref().and_then(LogReader::durable)
    }
}
