//! Detects lost disks: a node's progress is also recorded outside its folder, by its peers and in the folder of the run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use framework::Address;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::log::LogError;
use crate::plan::{Plan, random};
use crate::private;

/// A node from one start to the next.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Life {
    /// A random number for each start.
    id: u64,
    /// A random number from the first start on this disk; 0 if unknown.
    disk: u64,
    start: u64,
    /// The number of durable writes in all starts.
    saved: u64,
}

impl Life {
    /// Returns why this life of a node cannot follow the last one that `witness` knows.
    fn loss(self, last: Self, node: Address, witness: &str) -> Option<String> {
        let is_other_disk = self.disk != 0 && last.disk != 0 && self.disk != last.disk;
        let is_behind = self.start <= last.start || self.saved < last.saved;
        (self.id != last.id && (is_behind || is_other_disk)).then(|| {
            format!(
                "{node} has lost some of what it had saved: its disk knows of {} starts and {} changes, and {witness} of {} and {}. \
                 It could undo acknowledged writes, so it may not run. Replace it by a spare: see \"A lost disk\" in docs/clusters.md",
                self.start.saturating_sub(1), self.saved, last.start, last.saved
            )
        })
    }
}

/// The file `witness.json` of a node.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Known {
    own: Life,
    /// The reason why a peer refused this disk. It stays, or enough restarts would hide the loss.
    lost: Option<String>,
    peers: BTreeMap<Address, Life>,
    /// The cluster that this disk belongs to. Earlier releases did not record it.
    cluster: Option<u64>,
}

/// A node's durable knowledge of its own progress and that of its peers.
#[derive(Debug)]
pub(crate) struct Witness {
    node: Address,
    file: PathBuf,
    /// A copy of its own life, beside its folder.
    outside: PathBuf,
    known: Mutex<Known>,
}

/// The start of the last field of a file, which is a checksum of the text before it. Earlier releases wrote none, and ignore it.
const CHECKSUM: &str = ",\"checksum\":";

fn sealed(fields: &str) -> String {
    format!("{fields}{CHECKSUM}\"{:016x}\"}}", xxh3_64(fields.as_bytes()))
}

/// Reads a file, if it exists. A wrong count in it would condemn a healthy peer, so damage is an error.
fn load<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, LogError> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        bytes => bytes.map_err(LogError::io("read", path))?,
    };
    let damaged = |offset: usize| LogError::Damaged { path: path.to_owned(), offset: offset as u64 };
    let text = str::from_utf8(&bytes).map_err(|error| damaged(error.valid_up_to()))?;
    let value = serde_json::from_str(text).map_err(|error| damaged(error.column().saturating_sub(1)))?;
    match text.rsplit_once(CHECKSUM) {
        Some((fields, _)) if sealed(fields) != text.trim_end() => Err(damaged(0)),
        _ => Ok(Some(value)),
    }
}

fn store(path: &Path, value: &impl Serialize) -> Result<(), LogError> {
    let text = serde_json::to_string(value).expect("it has plain fields");
    let text = sealed(text.strip_suffix('}').expect("it is an object"));
    private::replace(path, &[text.as_bytes()]).map_err(LogError::io("write", path))
}

/// Returns the file beside a node's folder that records its progress.
pub(crate) fn progress_file(folder: &Path) -> PathBuf {
    folder.with_added_extension("progress")
}

impl Witness {
    pub(crate) fn open(folder: &Path, node: Address) -> Result<Self, LogError> {
        let file = folder.join("witness.json");
        let known = Mutex::new(load(&file)?.unwrap_or_default());
        Ok(Self { node, file, outside: progress_file(folder), known })
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes this a disk of the plan's cluster. Returns `false` if it belongs to another.
    pub(crate) fn claim(&self, plan: &Plan) -> bool {
        plan.is_named(*self.known().cluster.get_or_insert(plan.identity()))
    }

    /// Returns whether the disk is known to have had more than this many durable writes.
    pub(crate) fn knows_more_than(&self, saved: u64) -> bool {
        self.known().lost.is_some()
            || matches!(load::<Life>(&self.outside), Ok(Some(last)) if last.saved > saved)
    }

    /// Begins a life of this node. Returns the reason if its disk is known to have lost data.
    pub(crate) fn begin(&self, start: u64, saved: u64) -> Result<Option<String>, LogError> {
        let mut known = self.known();
        let disk = if start == 1 { random() } else { known.own.disk };
        known.own = Life { id: random(), disk, start, saved };
        let last = load(&self.outside)?;
        let loss = last.and_then(|last| known.own.loss(last, self.node, "the cluster's folder"));
        Ok(known.lost.clone().or(loss))
    }

    pub(crate) fn life(&self) -> Life {
        self.known().own
    }

    /// Persists what it knows of its peers. Between two calls, the newest log file has the rest.
    pub(crate) fn save(&self) -> Result<(), LogError> {
        store(&self.file, &*self.known())
    }

    /// Records outside the node's folder that its log has this many durable writes.
    pub(crate) fn publish(&self, saved: u64) -> Result<(), LogError> {
        store(&self.outside, &Life { saved, ..self.life() })
    }

    /// Records that a peer has refused this disk.
    pub(crate) fn condemn(&self, why: &str) -> Result<(), LogError> {
        self.known().lost = Some(why.to_owned());
        self.save()
    }

    /// Records the life of a peer that connects, or returns why it may not take part.
    pub(crate) fn greet(&self, peer: Address, life: Life) -> Result<Option<String>, LogError> {
        let mut known = self.known();
        let last = known.peers.entry(peer).or_insert(life);
        if let Some(loss) = life.loss(*last, peer, &self.node.to_string()) {
            return Ok(Some(loss));
        }
        *last = Life { saved: last.saved.max(life.saved), ..life };
        store(&self.file, &*known).map(|()| None)
    }

    /// Notes the number of durable writes behind a peer's message.
    pub(crate) fn hear(&self, peer: Address, saved: u64) {
        if let Some(life) = self.known().peers.get_mut(&peer) {
            life.saved = life.saved.max(saved);
        }
    }

    /// Notes a past start of a peer, from the log of an earlier program, which may have kept no such file.
    pub(crate) fn recall(&self, peer: Address, start: u64) {
        let mut known = self.known();
        let life = known.peers.entry(peer).or_default();
        life.start = life.start.max(start);
    }
}
