//! The disk of one node: its log files, and the durable state that they amount to.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use framework::testing::{DurableEncoder, DurablePiece, EncodeError, Local, Payload};
use framework::{Address, Durable};

use crate::change::Change;
use crate::checkpoint::Position;
use crate::log::{self, LogError, LogReader, LogWriter, Mark, Parts, numbered};
use crate::plan::Plan;
use crate::private;
use crate::record::{Batch, Event, Header};
use crate::retention::{Retention, SEGMENTS};
use crate::witness::Witness;

/// The length of a log file at which the next one begins, unless the durable state alone is a quarter of that.
const LOG_MAX: u64 = 64 << 20;

/// The file that a running node locks. It contains the number of its process.
const LOCK: &str = "running";

/// The reason why a node has no disk.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DiskError {
    /// The folder of the node is gone.
    #[error(
        "the disk of {node} is lost: `{}` is missing. It has made promises that the others rely on: bring the folder back, or \
         see \"A lost disk\" in docs/clusters.md",
        folder.display()
    )]
    Lost {
        /// The node.
        node: Address,
        /// Its folder.
        folder: PathBuf,
    },
    /// The folder of the node was emptied, or replaced by an older copy.
    #[error("{0}")]
    RolledBack(String),
    /// Another process runs the node.
    #[error("{node} is already running, as process {process}")]
    Running {
        /// The node.
        node: Address,
        /// The number of the process.
        process: String,
    },
    /// A log file cannot be read or written.
    #[error(transparent)]
    Log(#[from] LogError),
    /// Another cluster, or another node, has written the folder.
    #[error(
        "`{}` is not the disk of this cluster's {node}: another cluster or node has written it. Bring back the right folder, or its \
         `cluster.json`",
        folder.display()
    )]
    Foreign {
        /// The node.
        node: Address,
        /// Its folder.
        folder: PathBuf,
    },
}

/// The disk of a running node.
#[derive(Debug)]
pub(crate) struct Disk {
    folder: PathBuf,
    /// The header of the next log file, but for the durable state.
    header: Header,
    log: LogWriter,
    mark: Mark,
    parts: Arc<Parts>,
    /// The files of parts that the log needs, with their lengths.
    needed: BTreeMap<u32, usize>,
    /// The state that was persisted last. Its bytes are needed only at the beginning of a log file.
    last: Option<Durable>,
    encoder: DurableEncoder,
    /// The bytes of the durable state on the disk, if they are known without encoding it.
    bytes: Option<Vec<u8>>,
    /// Their number.
    len: u64,
    record: bool,
    retention: Retention,
    /// The oldest part that a checkpoint may not delete. The newest always stays, so that no number is used twice.
    oldest_part: u32,
    pub(crate) witness: Arc<Witness>,
}

/// The folder of a node.
pub(crate) fn folder(run: &Path, node: Address) -> PathBuf {
    run.join(node.to_string())
}

/// The number of the process that runs a node, if one does.
pub(crate) fn process(run: &Path, node: Address) -> Option<i32> {
    holder(&folder(run, node))
}

/// The id of the process that has locked the folder of a node.
pub(crate) fn holder(folder: &Path) -> Option<i32> {
    let mut file = File::open(folder.join(LOCK)).ok()?;
    match file.try_lock_shared() {
        Err(TryLockError::WouldBlock) => {
            let mut text = String::new();
            file.read_to_string(&mut text).ok()?;
            text.trim().parse().ok()
        }
        _ => None,
    }
}

/// Locks the folder of a node, until the file is dropped.
pub(crate) fn lock(node: Address, folder: &Path) -> Result<File, DiskError> {
    if !folder.is_dir() {
        return Err(DiskError::Lost { node, folder: folder.to_owned() });
    }
    private::restrict(folder).map_err(LogError::io("restrict access to", folder))?;
    let path = folder.join(LOCK);
    let error = |action, source| LogError::Io { action, path: path.clone(), source };
    let open = File::options().read(true).write(true).create(true).truncate(false).open(&path);
    let mut file = open.map_err(|source| error("open", source))?;
    // Somebody who only looks holds the lock for a moment, and so does a process that is just being killed.
    for _ in 0..100 {
        match file.try_lock() {
            Ok(()) => {
                let written = file.set_len(0).and_then(|()| write!(file, "{}", std::process::id()));
                written.map_err(|source| error("write", source))?;
                return Ok(file);
            }
            Err(TryLockError::Error(source)) => return Err(error("lock", source).into()),
            Err(TryLockError::WouldBlock) => thread::sleep(Duration::from_millis(10)),
        }
    }
    let process = fs::read_to_string(&path).unwrap_or_default();
    Err(DiskError::Running { node, process })
}

impl Disk {
    /// Opens the [locked](lock) disk of a node for the next start. Also returns the state that it persisted before, if it has run before.
    pub(crate) fn open(run: &Path, plan: &Plan, node: Address) -> Result<(Self, Before), DiskError> {
        let folder = folder(run, node);
        let witness = Arc::new(Witness::open(&folder, node)?);
        let last = log::newest(&folder)?.map(|log| read(log, plan, &witness)).transpose()?;
        // A disk of an earlier release does not name its cluster, so its header has to do.
        let fits = |header: &Header| {
            header.node == node && header.lab == plan.lab && header.options.servers == plan.options.servers
        };
        if !last.as_ref().map(LogReader::header).is_none_or(fits) || !witness.claim(plan) {
            return Err(DiskError::Foreign { node, folder });
        }
        let end = last.as_ref().map(LogReader::position);
        let end = end.map(|(path, len)| format!(" (`{}` ends at byte {len})", path.display()));
        let (start, saved, durable) = last.map_or((1, 0, None), |log| {
            (log.header().start + 1, log.saved(), log.durable().map(<[u8]>::to_vec))
        });
        if let Some(loss) = witness.begin(start, saved)? {
            return Err(DiskError::RolledBack(loss + &end.unwrap_or_default()));
        }
        witness.save()?;
        let before = if start == 1 { Before::Never } else { Before::Persisted(durable.clone()) };
        let header = Header {
            lab: plan.lab.clone(),
            options: plan.options.clone(),
            node,
            program: plan.program,
            start,
            saved,
            durable,
        };
        let log = LogWriter::create(&folder, &header)?;
        let mark = Mark::create(&folder, &log)?;
        witness.publish(saved)?;
        let bytes = header.durable.clone();
        let parts = Arc::new(Parts::open(&folder)?);
        // The new log needs none.
        let old = parts.numbers()?;
        let mut disk = Self {
            retention: Retention::open(&folder, plan.record_limit.filter(|_| plan.record))?,
            oldest_part: old.last().copied().unwrap_or_default(),
            witness,
            folder,
            log,
            mark,
            parts,
            needed: BTreeMap::new(),
            last: bytes.clone().map(Payload::raw),
            encoder: DurableEncoder::default(),
            len: bytes.as_ref().map_or(0, Vec::len) as u64,
            bytes: Some(bytes.unwrap_or_default()),
            header: Header { durable: None, ..header },
            record: plan.record,
        };
        disk.forget_old(old)?;
        Ok((disk, before))
    }

    /// The large parts, which are saved apart.
    pub(crate) fn parts(&self) -> Arc<Parts> {
        Arc::clone(&self.parts)
    }

    /// The number of starts of the node, with this one.
    pub(crate) fn start(&self) -> u64 {
        self.header.start
    }

    /// The number of changes of the durable state that were saved in all starts.
    pub(crate) fn saved(&self) -> u64 {
        self.header.saved
    }

    /// Encodes the state that was persisted last, as far as it is new. Returns its difference from the state on the disk; `None` if
    /// both are the same. It has to be [saved](Self::save).
    ///
    /// # Errors
    ///
    /// When it has no canonical bytes.
    pub(crate) fn change(&mut self, durable: &Durable) -> Result<Option<Change>, EncodeError> {
        let mut pieces = self.encoder.encode(durable)?;
        if pieces.is_empty() {
            return Ok(None);
        }
        let len = |piece: &DurablePiece| match piece {
            DurablePiece::Old { len, .. } | DurablePiece::Saved { len, .. } => *len,
            DurablePiece::New(bytes) => bytes.len(),
        };
        self.len = pieces.iter().map(len).sum::<usize>() as u64;
        let is_first = self.last.is_none();
        self.last = Some(durable.clone());
        let old = self.bytes.take();
        // A state without parts is compared byte by byte.
        if let [DurablePiece::New(new)] = &mut pieces[..] {
            let new = self.bytes.insert(std::mem::take(new));
            return Ok(match old {
                Some(old) if old == *new && !is_first => None,
                Some(old) => Some(Change::between(&old, new)),
                None => Some(Change::of(vec![DurablePiece::New(new.clone())])),
            });
        }
        Ok(Some(self.without_deleted_parts(Change::of(pieces), durable)))
    }

    /// Returns the change, or the whole state if the node has kept a part unpersisted for so long that its file may be gone.
    fn without_deleted_parts(&self, change: Change, state: &Durable) -> Change {
        if change.files().all(|(file, _)| file >= self.oldest_part) {
            return change;
        }
        Change::of(vec![DurablePiece::New(state.bytes().to_vec())])
    }

    /// The size of the durable state.
    pub(crate) fn state_len(&self) -> u64 {
        self.len
    }

    /// The epoch of the last checkpoint.
    pub(crate) fn epoch(&self) -> u32 {
        self.retention.epoch
    }

    pub(crate) fn needs_checkpoint(&self) -> bool {
        self.retention.is_due(self.len)
    }

    /// Enters an epoch with a checkpoint of the node, all of whose events are saved.
    pub(crate) fn checkpoint(&mut self, epoch: u32, local: Local, sent: u64) -> Result<(), LogError> {
        self.sync()?;
        self.oldest_part = self.needed.keys().next().copied().unwrap_or(self.oldest_part);
        let (log, batches) = (self.log.number, self.log.batches);
        let position = Position { previous: self.epoch(), log, batches, sent, part: self.oldest_part };
        self.retention.checkpoint(epoch, position, local)
    }

    fn sync(&mut self) -> Result<(), LogError> {
        self.log.sync()?;
        self.mark.advance(&self.log)
    }

    /// Completes all writes before the process exits.
    pub(crate) fn close(&mut self) -> Result<(), LogError> {
        self.witness.publish(self.saved())?;
        self.retention.finish();
        Ok(())
    }

    /// The size of the newest log file with its parts.
    fn log_len(&self) -> u64 {
        self.log.len() + self.needed.values().sum::<usize>() as u64
    }

    /// Saves the events of a [time](Batch::time) and a change of the durable state. When this returns, that state survives whatever happens.
    pub(crate) fn save(
        &mut self,
        time: u64,
        events: Vec<Event>,
        change: Option<Change>,
    ) -> Result<(), LogError> {
        let events = if self.record { events } else { Vec::new() };
        if events.is_empty() && change.is_none() {
            return Ok(());
        }
        let (is_changed, before) = (change.is_some(), self.log_len());
        self.needed.extend(change.iter().flat_map(Change::files));
        self.log.append(&Batch { time, events, change })?;
        if is_changed {
            self.sync()?;
            self.header.saved += 1;
        }
        let len = self.log_len();
        self.retention.written += len - before;
        if len > LOG_MAX.min(self.retention.limit / (2 * SEGMENTS)).max(4 * self.len) {
            let state = self.last.as_ref().map(|last| {
                let pieces =
                    DurableEncoder::default().encode(last).expect("it was encoded when it was persisted");
                self.without_deleted_parts(Change::of(pieces), last)
            });
            self.witness.save()?;
            self.log = LogWriter::begin(&self.folder, &self.header, state.as_ref())?;
            self.mark.advance(&self.log)?;
            self.retention.written += self.log.len();
            let needed = state.iter().flat_map(Change::files).collect();
            let old = std::mem::replace(&mut self.needed, needed).into_keys();
            let old = old.filter(|number| !self.needed.contains_key(number)).collect();
            self.forget_old(old)?;
        }
        Ok(())
    }

    /// Deletes the log files before the last one and the parts that only they need, unless they are kept for a replay.
    fn forget_old(&mut self, parts: Vec<u32>) -> Result<(), LogError> {
        if self.record {
            return Ok(());
        }
        parts.into_iter().for_each(|number| self.parts.delete(number));
        for path in numbered(&self.folder, log::ENDING)?.into_values().filter(|path| path != self.log.path())
        {
            fs::remove_file(&path).map_err(|source| LogError::Io { action: "delete", path, source })?;
        }
        Ok(())
    }
}

/// The life of a node before this start.
#[derive(Debug)]
pub(crate) enum Before {
    /// It has never run.
    Never,
    /// It ran, and this is what it persisted last.
    Persisted(Option<Vec<u8>>),
}

/// Reads a log to its end, and tells the witness what it says about other nodes.
fn read(mut log: LogReader, plan: &Plan, witness: &Witness) -> Result<LogReader, LogError> {
    let is_upgrade = log.header().program != plan.program;
    for batch in &mut log {
        for event in batch?.events {
            if let Event::Deliver { from, start, saved, .. } = event {
                if is_upgrade {
                    witness.recall(from, start);
                }
                witness.hear(from, saved);
            }
        }
    }
    if log.torn() > 0 {
        let (path, end) = log.position();
        tracing::warn!("dropped a torn write of {} bytes at byte {end} of `{}`", log.torn(), path.display());
    }
    Ok(log)
}

#[cfg(test)]
mod tests;
