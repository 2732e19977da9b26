//! Reads a log file back, up to a write that was cut off.

use std::cell::OnceCell;
use std::fs::File;
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use framework::testing::decode;
use serde::de::DeserializeOwned;

use super::frame::{HEAD, Head};
use super::{LogError, MAGIC, parts, tail};
use crate::change::{Change, Slices};
use crate::record::{Batch, Header};

/// Iterates over the batches of a log file, and knows the durable state after each.
#[derive(Debug)]
pub struct LogReader {
    records: Records,
    header: Header,
    saved: u64,
    durable: Option<Slices>,
    /// `durable` in one piece, if somebody has asked for it.
    joined: OnceCell<Vec<u8>>,
}

#[derive(Debug)]
struct Records {
    path: PathBuf,
    file: BufReader<File>,
    at: u64,
    end: u64,
    torn: u64,
    /// The length that is known to have been fsynced, if the node keeps a mark.
    synced: Option<u64>,
}

impl LogReader {
    /// Opens a file and reads its header.
    ///
    /// # Errors
    ///
    /// When it cannot be read, or is not a log file.
    pub fn open(path: &Path) -> Result<Self, LogError> {
        let file = File::open(path).map_err(LogError::io("read", path))?;
        let end = file.metadata().map_err(LogError::io("read", path))?.len();
        let mut records =
            Records { path: path.to_owned(), file: BufReader::new(file), at: 0, end, torn: 0, synced: None };
        if end < MAGIC.len() as u64 || records.take(MAGIC.len())? != MAGIC {
            return Err(LogError::NotALog { path: path.to_owned() });
        }
        // A file gets its name when its header is on the disk, so a torn header is damage.
        let first = records.next()?.ok_or_else(|| records.damaged(MAGIC.len() as u64))?;
        let (header, state): (Header, Option<Change>) = first;
        let mut log = Self { records, saved: header.saved, header, durable: None, joined: OnceCell::new() };
        if let Some(state) = state {
            log.make(MAGIC.len() as u64, &state)?;
            log.header.durable = log.durable().map(<[u8]>::to_vec);
        }
        Ok(log)
    }

    /// Makes it an error if the file is not intact up to this length.
    pub(super) fn synced_to(mut self, len: u64) -> Self {
        self.records.synced = Some(len);
        self
    }

    /// The file, and the end of the records that were read so far.
    pub(crate) fn position(&self) -> (&Path, u64) {
        (&self.records.path, self.records.at - self.records.torn)
    }

    /// The first record.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// The number of bytes of a last write that was cut off; 0 if the end is whole, or if not all batches were read. Nothing that it
    /// would have saved was ever acknowledged.
    pub(crate) fn torn(&self) -> u64 {
        self.records.torn
    }

    /// The number of changes of its durable state that the node had saved after the batches that were read so far, in all its starts.
    pub fn saved(&self) -> u64 {
        self.saved
    }

    /// The canonical bytes of the state that the node had persisted after the batches that were read so far; `None` if it had not
    /// persisted anything.
    pub fn durable(&self) -> Option<&[u8]> {
        let slices = self.durable.as_ref()?;
        Some(self.joined.get_or_init(|| slices.joined()))
    }

    /// Makes the change of the record at a place.
    fn make(&mut self, at: u64, change: &Change) -> Result<(), LogError> {
        let (mut problem, folder) = (None, self.records.path.parent().unwrap_or(Path::new("")));
        let mut read = |file, len| parts::read(folder, file, len).map_err(|error| problem = Some(error)).ok();
        let new = change.make(self.durable.as_ref().unwrap_or(&Slices::default()), &mut read);
        self.durable = Some(new.ok_or_else(|| problem.unwrap_or_else(|| self.records.damaged(at)))?);
        self.joined = OnceCell::new();
        Ok(())
    }

    /// Reads the next batch, and makes its change.
    fn advance(&mut self) -> Result<Option<Batch>, LogError> {
        let at = self.records.at;
        let Some(batch) = self.records.next::<Batch>()? else { return Ok(None) };
        if let Some(change) = &batch.change {
            self.make(at, change)?;
            self.saved += 1;
        }
        Ok(Some(batch))
    }
}

impl Iterator for LogReader {
    type Item = Result<Batch, LogError>;

    fn next(&mut self) -> Option<Self::Item> {
        let batch = self.advance().transpose();
        if matches!(batch, Some(Err(_))) {
            // Nothing after damage can be read.
            (self.records.at, self.records.synced) = (self.records.end, None);
        }
        batch
    }
}

impl Records {
    fn damaged(&self, offset: u64) -> LogError {
        LogError::Damaged { path: self.path.clone(), offset }
    }

    fn take(&mut self, len: usize) -> Result<Vec<u8>, LogError> {
        let mut bytes = vec![0; len];
        self.file.read_exact(&mut bytes).map_err(LogError::io("read", &self.path))?;
        self.at += len as u64;
        Ok(bytes)
    }

    /// Returns the next record; `None` at the end, and before a write that was cut off.
    fn next<T: DeserializeOwned>(&mut self) -> Result<Option<T>, LogError> {
        let (begin, left) = (self.at, self.end - self.at);
        if left < HEAD as u64 {
            return self.tear(begin);
        }
        let head = self.take(HEAD)?;
        let Some(known) = Head::read(head[..].try_into().expect("it has this length")) else {
            return self.torn_or_damaged(begin, head);
        };
        if u64::from(known.len) > left - HEAD as u64 {
            return self.tear(begin);
        }
        let body = self.take(known.len as usize)?;
        if !known.matches(&body) {
            return self.torn_or_damaged(begin, [head, body].concat());
        }
        decode(&body).map(Some).map_err(|_| LogError::NotALog { path: self.path.clone() })
    }

    /// Decides about a record that fails a checksum.
    fn torn_or_damaged<T>(&mut self, begin: u64, mut record: Vec<u8>) -> Result<Option<T>, LogError> {
        if self.was_synced(begin) {
            return Err(self.damaged(begin));
        }
        record.extend(self.take(usize::try_from(self.end - self.at).unwrap_or(usize::MAX))?);
        let is_torn = tail::is_torn(begin, &record, self.synced.is_some());
        if is_torn { self.tear(begin) } else { Err(self.damaged(begin)) }
    }

    fn was_synced(&self, at: u64) -> bool {
        self.synced.is_some_and(|synced| at < synced)
    }

    /// Ends the file before an incomplete record, unless more had been fsynced.
    fn tear<T>(&mut self, begin: u64) -> Result<Option<T>, LogError> {
        if self.was_synced(begin) {
            return Err(self.damaged(begin));
        }
        (self.torn, self.at) = (self.torn + self.end - begin, self.end);
        Ok(None)
    }
}
