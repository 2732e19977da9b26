//! The oldest consistent state of a recording whose beginning was deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use framework::Address;

use super::outcome::ReplayError;
use super::tape::{Next, Tape};
use crate::checkpoint::{self, Position};
use crate::log::{self, LogError, LogReader, logs, numbered};

/// The point at which the replay of a node starts.
#[derive(Debug)]
pub(super) enum Origin {
    /// Its first start.
    Beginning,
    /// A checkpoint.
    Checkpoint(PathBuf, Position),
    /// The end of its log: no message from after the cut has reached it, so it counts as crashed.
    End,
}

/// The files of one node.
#[derive(Debug)]
pub(super) struct Recording {
    pub(super) origin: Origin,
    logs: BTreeMap<u32, PathBuf>,
    checkpoints: BTreeMap<u32, PathBuf>,
}

impl Recording {
    /// Returns the node's place in the cut of an epoch, if it still has it.
    fn cut(&self, epoch: u32) -> Option<Origin> {
        let Some((_, path)) = self.checkpoints.range(epoch..).next() else { return Some(Origin::End) };
        let position = Position::read(path)?;
        (position.previous < epoch && self.logs.contains_key(&position.log))
            .then(|| Origin::Checkpoint(path.clone(), position))
    }

    /// Opens the log at the origin.
    pub(super) fn tape(&self) -> Result<Tape, LogError> {
        let (first, skipped) = match &self.origin {
            Origin::Beginning => (0, 0),
            // The file's header comes before its batches.
            Origin::Checkpoint(_, position) => (position.log, position.batches + 1),
            Origin::End => (self.logs.keys().next_back().copied().unwrap_or_default(), u64::MAX),
        };
        let mut tape = Tape::new(self.logs.range(first..).map(|(_, path)| path.clone()).collect());
        for _ in 0..skipped {
            if let Next::End = tape.next()? {
                break;
            }
        }
        Ok(tape)
    }
}

/// Returns the recordings of all nodes, from the oldest cut that all of them have.
pub(super) fn recordings(run: &Path) -> Result<BTreeMap<Address, Recording>, ReplayError> {
    let mut all = BTreeMap::new();
    for node in logs(run)?.into_keys() {
        let folder = run.join(node.to_string());
        let (logs, checkpoints) = (numbered(&folder, log::ENDING)?, numbered(&folder, checkpoint::ENDING)?);
        all.insert(node, Recording { origin: Origin::Beginning, logs, checkpoints });
    }
    let mut firsts =
        all.iter().filter_map(|(node, recording)| Some((*node, recording.logs.first_key_value()?)));
    let Some((node, (_, first))) = firsts.find(|(_, (number, _))| **number > 1) else { return Ok(all) };
    let epochs: BTreeSet<u32> =
        all.values().flat_map(|recording| recording.checkpoints.keys()).copied().collect();
    let cut = |epoch| all.values().map(|recording| recording.cut(epoch)).collect::<Option<Vec<_>>>();
    let Some(origins) = epochs.into_iter().find_map(cut) else {
        return Err(ReplayError::NoBeginning { node, start: LogReader::open(first)?.header().start });
    };
    all.values_mut().zip(origins).for_each(|(recording, origin)| recording.origin = origin);
    Ok(all)
}

/// Returns whether a run still has its beginning. If not, its replay starts from checkpoints, and cannot judge the responses to clients.
///
/// # Errors
///
/// When the logs cannot be read, or have no state to start from.
pub fn is_complete(run: &Path) -> Result<bool, ReplayError> {
    Ok(recordings(run)?.values().all(|recording| matches!(recording.origin, Origin::Beginning)))
}
