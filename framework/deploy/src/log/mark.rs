//! The sync mark: how much of a node's newest log has been fsynced.
//!
//! A log alone cannot tell a torn last write from an acknowledged one that was cut or overwritten later. So the mark is written after
//! each fsync of the log, and before any message leaves that depends on it. It is not fsynced itself: it is exact after a crash of the
//! process, and may be stale after a power cut, but is never ahead of the log.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use host::os::files::FileExt;
use xxhash_rust::xxh3::xxh3_64;

use super::{ENDING, LogError, LogReader, LogWriter, numbered};
use crate::private;

const FILE: &str = "synced";

/// The mark of a running node.
#[derive(Debug)]
pub(crate) struct Mark {
    path: PathBuf,
    file: File,
}

/// Encodes the number and the length of a log, with a checksum.
fn encode(number: u64, len: u64) -> Vec<u8> {
    let mut bytes = [number, len].map(u64::to_le_bytes).concat();
    bytes.extend(xxh3_64(&bytes).to_le_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<(u32, u64)> {
    let ([number, len, _], []) = bytes.as_chunks() else { return None };
    let (number, len) = (u64::from_le_bytes(*number), u64::from_le_bytes(*len));
    (encode(number, len) == bytes).then_some((number.try_into().ok()?, len))
}

impl Mark {
    /// Marks a log that was just created.
    pub(crate) fn create(folder: &Path, log: &LogWriter) -> Result<Self, LogError> {
        let path = folder.join(FILE);
        let created = private::replace(&path, &[&encode(log.number.into(), log.len())]);
        let file = created.and_then(|()| File::options().write(true).open(&path));
        Ok(Self { file: file.map_err(LogError::io("write", &path))?, path })
    }

    /// Marks the end of a log that was just fsynced.
    pub(crate) fn advance(&self, log: &LogWriter) -> Result<(), LogError> {
        let written = self.file.write_all_at(&encode(log.number.into(), log.len()), 0);
        written.map_err(|source| LogError::Io { action: "write", path: self.path.clone(), source })
    }
}

/// Opens the newest log of a stopped node, if it has one. The reader fails unless the log is intact up to the mark.
pub(crate) fn newest(folder: &Path) -> Result<Option<LogReader>, LogError> {
    let (path, last) = (folder.join(FILE), numbered(folder, ENDING)?.pop_last());
    let mark = match fs::read(&path) {
        // Earlier releases wrote none.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return last.map(|(_, log)| LogReader::open(&log)).transpose();
        }
        bytes => decode(&bytes.map_err(LogError::io("read", &path))?),
    };
    if let Some((number, _)) = mark
        && last.as_ref().is_none_or(|(last, _)| *last < number)
    {
        return Err(LogError::Missing { path: folder.join(format!("{number:06}.{ENDING}")) });
    }
    let Some((last, log)) = last else { return Ok(None) };
    let synced = match mark {
        Some((number, len)) if number == last => len,
        Some(_) => 0,
        None => {
            tracing::warn!("`{}` is damaged, so the log must not end in a torn write", path.display());
            fs::metadata(&log).map_err(LogError::io("read", &log))?.len()
        }
    };
    Ok(Some(LogReader::open(&log)?.synced_to(synced)))
}
