//! Large parts of durable states, each in a file of its own: they are saved while their node continues.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use framework::testing::{EncodeError, LargePart, Payload};
use xxhash_rust::xxh3::xxh3_64;

use super::{LogError, numbered};

/// The ending of such a file.
pub(crate) const ENDING: &str = "part";

/// The least number of bytes of a large part. Smaller ones are written into the log.
const LARGE: usize = 1 << 20;

/// The number of bytes that are saved at once. The log of the same node may have to wait for them.
const CHUNK: usize = 1 << 20;

/// The number of bytes of the checksum at the end of a file.
const SUM: usize = 8;

/// The files in the folder of a node. Any thread may add one.
#[derive(Debug)]
pub(crate) struct Parts {
    folder: PathBuf,
    next: AtomicU32,
}

impl Parts {
    /// Looks which files there are.
    pub(crate) fn open(folder: &Path) -> Result<Self, LogError> {
        let last = numbered(folder, ENDING)?.into_keys().next_back().unwrap_or_default();
        Ok(Self { folder: folder.to_owned(), next: AtomicU32::new(last + 1) })
    }

    /// Saves the large parts of a message that its node will get when this returns. If the disk refuses, the node writes them into its log
    /// when it persists them, and reports why that fails.
    ///
    /// # Errors
    ///
    /// When the message has no canonical bytes.
    pub(crate) fn save(&self, message: &Payload) -> Result<(), EncodeError> {
        for part in LargePart::all(message, LARGE)? {
            let number = self.next.fetch_add(1, Ordering::Relaxed);
            if write(&self.folder, number, part.bytes()).is_ok() {
                part.is_saved_in(number);
            } else {
                self.delete(number);
            }
        }
        Ok(())
    }

    /// The numbers of all files.
    pub(crate) fn numbers(&self) -> Result<Vec<u32>, LogError> {
        Ok(numbered(&self.folder, ENDING)?.into_keys().collect())
    }

    /// Deletes a file that no log needs.
    pub(crate) fn delete(&self, number: u32) {
        // One that stays only takes space.
        let _stays = fs::remove_file(path(&self.folder, number));
    }
}

fn path(folder: &Path, number: u32) -> PathBuf {
    folder.join(format!("{number:06}.{ENDING}"))
}

fn write(folder: &Path, number: u32, bytes: &[u8]) -> io::Result<()> {
    let mut file = crate::private::file(&path(folder, number))?;
    for chunk in bytes.chunks(CHUNK) {
        file.write_all(chunk)?;
        file.sync_data()?;
    }
    file.write_all(&xxh3_64(bytes).to_le_bytes())?;
    file.sync_all()?;
    File::open(folder)?.sync_all()
}

/// Reads a part that a log names.
pub(super) fn read(folder: &Path, number: u32, len: usize) -> Result<Vec<u8>, LogError> {
    let path = path(folder, number);
    let mut bytes = fs::read(&path).map_err(LogError::io("read", &path))?;
    let sum = bytes.split_off(len.min(bytes.len()));
    if sum.len() == SUM && sum == xxh3_64(&bytes).to_le_bytes() {
        Ok(bytes)
    } else {
        Err(LogError::Damaged { path, offset: 0 })
    }
}
