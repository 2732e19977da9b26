//! Checkpoints of nodes, from which a replay can start once older logs are deleted.
//!
//! A log names messages and does not contain them, so the checkpoints of all nodes must form a consistent cut. Each message carries
//! its sender's *epoch*. A node takes a checkpoint before it handles a message of a later epoch, and logs one of an earlier epoch in
//! full: the snapshot algorithm of Lai and Yang.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use framework::testing::Local;
use xxhash_rust::xxh3::xxh3_64;

use crate::log::{self, LogError, numbered};
use crate::private;

/// The ending of a checkpoint, whose name is its epoch. The file is empty until the state is written.
pub(crate) const ENDING: &str = "state";

/// The length of an encoded [`Position`] with its checksum.
const HEAD: usize = 48;

/// The place of a checkpoint in the recording of its node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    /// The node's epoch until then. The checkpoint belongs to the cut of each later epoch up to its own.
    pub(crate) previous: u32,
    /// The log file, and the number of its batches before the checkpoint.
    pub(crate) log: u32,
    pub(crate) batches: u64,
    /// The number of messages sent since the node's start.
    pub(crate) sent: u64,
    /// The oldest part that this log file or a later one names.
    pub(crate) part: u32,
}

impl Position {
    fn encode(self) -> Vec<u8> {
        let words = [self.previous.into(), self.log.into(), self.batches, self.sent, self.part.into()];
        let mut bytes = words.map(u64::to_le_bytes).concat();
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Reads the position of a checkpoint; `None` if it is incomplete or damaged.
    pub(crate) fn read(path: &Path) -> Option<Self> {
        let mut head = [[0; 8]; HEAD / 8];
        File::open(path).ok()?.read_exact(head.as_flattened_mut()).ok()?;
        let [previous, log, batches, sent, part, _] = head.map(u64::from_le_bytes);
        let [previous, log, part] = [previous, log, part].map(|word| u32::try_from(word).ok());
        let position = Self { previous: previous?, log: log?, batches, sent, part: part? };
        (position.encode() == head.as_flattened()).then_some(position)
    }
}

/// Durably enters an epoch, and returns the file for its checkpoint.
pub(crate) fn reserve(folder: &Path, epoch: u32) -> Result<PathBuf, LogError> {
    let path = folder.join(format!("{epoch:06}.{ENDING}"));
    let reserved = private::file(&path).and_then(|_| File::open(folder)?.sync_all());
    reserved.map_err(LogError::io("write", &path))?;
    Ok(path)
}

/// Writes a checkpoint. The durable state is left out: the log has it.
pub(crate) fn write(path: &Path, position: Position, mut local: Local) -> io::Result<()> {
    local.durable = None;
    let bytes = local.encode().map_err(io::Error::other)?;
    private::replace(path, &[&position.encode(), &bytes, &xxh3_64(&bytes).to_le_bytes()])
}

/// Reads the bytes of the node in a checkpoint.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, LogError> {
    let bytes = fs::read(path).map_err(LogError::io("read", path))?;
    match bytes.get(HEAD..).and_then(<[u8]>::split_last_chunk) {
        Some((node, sum)) if *sum == xxh3_64(node).to_le_bytes() => Ok(node.to_vec()),
        _ => Err(LogError::Damaged { path: path.to_owned(), offset: HEAD as u64 }),
    }
}

/// Returns the size of the files from a number on.
pub(crate) fn size_from(files: &BTreeMap<u32, PathBuf>, first: u32) -> u64 {
    files.range(first..).filter_map(|(_, path)| fs::metadata(path).ok()).map(|file| file.len()).sum()
}

/// Deletes the oldest part of a node's recording until it has at most `size` bytes, or begins at the newest checkpoint.
pub(crate) fn trim(folder: &Path, size: u64) -> Result<(), LogError> {
    let kinds = [numbered(folder, ENDING)?, numbered(folder, log::ENDING)?, numbered(folder, log::PART)?];
    let mut kept = [0; 3];
    for (epoch, path) in &kinds[0] {
        if kinds.iter().zip(kept).map(|(files, first)| size_from(files, first)).sum::<u64>() <= size {
            break;
        }
        if let Some(position) = Position::read(path) {
            kept = [*epoch, position.log, position.part];
        }
    }
    for (_, path) in kinds.iter().zip(kept).flat_map(|(files, first)| files.range(..first)) {
        fs::remove_file(path).map_err(LogError::io("delete", path))?;
    }
    Ok(())
}
