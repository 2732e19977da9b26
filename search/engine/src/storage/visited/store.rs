//! The file of a search on disk. It only grows: each section that was written stays as it is, and has a checksum.

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use host::os::files::FileExt;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::storage::disk::DiskError;

/// The file.
pub(crate) struct Store {
    path: PathBuf,
    file: File,
    end: AtomicU64,
}

/// The place of some bytes in the file.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Section {
    offset: u64,
    len: u32,
    checksum: u64,
}

impl Store {
    /// Takes over a file whose sections end at `end`.
    pub(crate) fn new(path: PathBuf, file: File, end: u64) -> Self {
        Self { path, file, end: AtomicU64::new(end) }
    }

    /// Returns the end of the last section.
    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Relaxed)
    }

    /// Removes everything.
    pub(crate) fn clear(&self) -> Result<(), DiskError> {
        self.end.store(0, Ordering::Relaxed);
        self.file.set_len(0).map_err(|error| DiskError::io(&self.path, error))
    }

    /// Writes a section.
    pub(crate) fn append(&self, bytes: &[u8]) -> Result<Section, DiskError> {
        let len = u32::try_from(bytes.len()).expect("a section is smaller than 4 GiB");
        let offset = self.end.fetch_add(u64::from(len), Ordering::Relaxed);
        self.file.write_all_at(bytes, offset).map_err(|error| DiskError::io(&self.path, error))?;
        Ok(Section { offset, len, checksum: xxh3_64(bytes) })
    }

    /// Reads a section into `bytes`.
    pub(crate) fn read(&self, section: Section, bytes: &mut Vec<u8>) -> Result<(), DiskError> {
        bytes.resize(section.len as usize, 0);
        let read = self.file.read_exact_at(bytes, section.offset);
        read.map_err(|error| DiskError::io(&self.path, error))?;
        if xxh3_64(bytes) != section.checksum {
            return Err(DiskError::Damaged(self.path.clone()));
        }
        Ok(())
    }

    /// Waits until everything that was written is on the disk.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        self.file.sync_data().map_err(|error| DiskError::io(&self.path, error))
    }
}
