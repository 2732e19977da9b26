//! Writes a log file.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use framework::testing::{DurablePiece, encode_into};
use serde::Serialize;

use super::frame::{HEAD, seal};
use super::{ENDING, LogError, MAGIC, numbered};
use crate::change::Change;
use crate::record::{Batch, Header};

/// A log file to which batches are added.
///
/// After an error the state of the file is unknown, and nothing more may be written: after a failed `sync` the
/// system may have forgotten what it could not save.
#[derive(Debug)]
pub struct LogWriter {
    path: PathBuf,
    file: File,
    len: u64,
    /// The number of the file, and that of its batches.
    pub(crate) number: u32,
    pub(crate) batches: u64,
    /// The memory of the last record, which is used again.
    record: Vec<u8>,
}

impl LogWriter {
    /// Creates the next log file in the folder of a node. When this returns, the header is on the disk.
    ///
    /// # Errors
    ///
    /// When it cannot be written. Then the folder is as before.
    pub fn create(folder: &Path, header: &Header) -> Result<Self, LogError> {
        let state = header.durable.clone().map(|bytes| Change::of(vec![DurablePiece::New(bytes)]));
        Self::begin(folder, header, state.as_ref())
    }

    /// As [`create`](Self::create), with the durable state as a change of nothing.
    pub(crate) fn begin(folder: &Path, header: &Header, state: Option<&Change>) -> Result<Self, LogError> {
        let (lab, options) = (header.lab.clone(), header.options.clone());
        let header = Header { lab, options, durable: None, ..*header };
        let number = numbered(folder, ENDING)?.last_key_value().map_or(1, |(last, _)| last + 1);
        let path = folder.join(format!("{number:06}.{ENDING}"));
        let temporary = path.with_extension("new");
        let file = crate::private::file(&temporary).map_err(LogError::io("write", &temporary))?;
        let mut log = Self { path: temporary.clone(), file, len: 0, number, batches: 0, record: Vec::new() };
        let written = log.write(&MAGIC).and_then(|()| log.add(&(header, state))).and_then(|()| log.sync());
        if let Err(error) = written {
            // Also this may fail; then the next file replaces it.
            let _left_over = fs::remove_file(&temporary);
            return Err(error);
        }
        fs::rename(&temporary, &path).map_err(LogError::io("write", &path))?;
        let folder_itself = File::open(folder).map_err(LogError::io("save", folder))?;
        folder_itself.sync_all().map_err(LogError::io("save", folder))?;
        log.path = path;
        Ok(log)
    }

    /// Adds a batch, in one write. It survives the end of this process, and after `sync` also that of the machine.
    ///
    /// # Errors
    ///
    /// When it cannot be written completely.
    pub fn append(&mut self, batch: &Batch) -> Result<(), LogError> {
        self.batches += 1;
        self.add(batch)
    }

    /// Waits until everything is on the disk.
    ///
    /// # Errors
    ///
    /// When the system could not save it.
    pub fn sync(&mut self) -> Result<(), LogError> {
        self.file.sync_data().map_err(LogError::io("save", &self.path))
    }

    /// The length of the file.
    #[expect(clippy::len_without_is_empty, reason = "a log always has its header")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// The file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    fn add<T: Serialize>(&mut self, value: &T) -> Result<(), LogError> {
        let mut record = std::mem::take(&mut self.record);
        record.clear();
        record.resize(HEAD, 0);
        encode_into(value, &mut record).expect("records have plain fields");
        seal(&mut record);
        let written = self.write(&record);
        self.record = record;
        written
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), LogError> {
        self.file.write_all(bytes).map_err(LogError::io("write", &self.path))?;
        self.len += bytes.len() as u64;
        Ok(())
    }
}
