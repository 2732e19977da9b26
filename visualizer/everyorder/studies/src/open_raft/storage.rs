//! The disk of a server, and the library's two storage traits on it. Only the writes of the log store can be slow.

use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

use everyorder::asynchronous::Io;
use framework::testing::{decode, encode};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    EmptyNode, EntryPayload, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot, SnapshotMeta,
    StorageError, StoredMembership,
};
use serde::{Deserialize, Serialize};

use super::server::Server;
use super::view::{Ack, Item};

openraft::declare_raft_types!(pub Types: D = u8, R = (), Node = EmptyNode);

pub type Entry = openraft::Entry<Types>;
pub type LogId = openraft::LogId<u64>;
type Vote = openraft::Vote<u64>;
type Members = StoredMembership<u64, EmptyNode>;
type Outcome<T> = Result<T, StorageError<u64>>;

/// The state machine: a register that remembers every entry.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Machine {
    pub applied: Vec<Item>,
    last: Option<LogId>,
    members: Arc<Members>,
}

impl Machine {
    fn apply(&mut self, entry: Entry) {
        self.applied.push(Item::of(&entry));
        self.last = Some(entry.log_id);
        if let EntryPayload::Membership(members) = entry.payload {
            self.members = Arc::new(Members::new(self.last, members));
        }
    }

    fn snapshot(&self) -> Snapshot<Types> {
        let meta = SnapshotMeta {
            last_log_id: self.last,
            last_membership: Members::clone(&self.members),
            snapshot_id: self.applied.len().to_string(),
        };
        Snapshot { meta, snapshot: Box::new(Cursor::new(encode(self).expect("it has no maps of hashes"))) }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Disk {
    vote: Option<Vote>,
    pub purged: Option<LogId>,
    pub log: Vec<Arc<Entry>>,
    /// The number of last entries that can be read, but are not yet durable.
    pub unflushed: usize,
    pub machine: Arc<Machine>,
    pub snapshot: Option<Arc<Machine>>,
    /// The number of snapshots that came from a leader; only for the goals.
    pub installs: u32,
    /// The writes that the application was told are committed; only for the invariants.
    pub acked: Vec<Ack>,
}

/// When the writes of the log store end.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Flush {
    AtOnce,
    Later,
    /// Later, with a seeded bug: an append is reported as flushed when it begins.
    ReportedEarly,
}

#[derive(Clone)]
pub struct Storage {
    flush: Flush,
    io: Io<Server>,
    disk: Arc<Mutex<Disk>>,
}

impl Storage {
    pub fn new(io: Io<Server>, disk: Disk, flush: Flush) -> Self {
        Self { flush, io, disk: Arc::new(Mutex::new(disk)) }
    }

    pub fn disk(&self) -> MutexGuard<'_, Disk> {
        self.disk.lock().expect("a panic ends the node")
    }

    pub fn write(&self, change: impl FnOnce(&mut Disk)) {
        let mut disk = self.disk();
        change(&mut disk);
        if disk.unflushed == 0 {
            return self.io.persist(&disk);
        }
        let log = disk.log[..disk.log.len() - disk.unflushed].to_vec();
        self.io.persist(&Disk { log, unflushed: 0, ..disk.clone() });
    }

    /// Changes the vote or the log. The library wants such writes in order, so this also flushes earlier appends.
    async fn write_log(&self, change: impl FnOnce(&mut Disk)) {
        if self.flush != Flush::AtOnce {
            self.io.pause().await;
        }
        self.disk().unflushed = 0;
        self.write(change);
    }

    fn buffer(&self, entry: Entry) {
        let mut disk = self.disk();
        disk.log.push(Arc::new(entry));
        disk.unflushed += 1;
    }
}

impl RaftLogReader<Types> for Storage {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(&mut self, range: R) -> Outcome<Vec<Entry>> {
        let disk = self.disk();
        Ok(disk
            .log
            .iter()
            .filter(|entry| range.contains(&entry.log_id.index))
            .map(|entry| Entry::clone(entry))
            .collect())
    }
}

impl RaftLogStorage<Types> for Storage {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Outcome<LogState<Types>> {
        let Disk { purged, log, .. } = &*self.disk();
        Ok(LogState {
            last_purged_log_id: *purged,
            last_log_id: log.last().map_or(*purged, |last| Some(last.log_id)),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Outcome<()> {
        self.write_log(|disk| disk.vote = Some(*vote)).await;
        Ok(())
    }

    async fn read_vote(&mut self) -> Outcome<Option<Vote>> {
        Ok(self.disk().vote)
    }

    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<Types>) -> Outcome<()>
    where
        I: IntoIterator<Item = Entry> + Send,
    {
        entries.into_iter().for_each(|entry| self.buffer(entry));
        let storage = self.clone();
        let flush = async move { storage.write_log(|_| {}).await };
        match self.flush {
            Flush::AtOnce => {
                flush.await;
                flushed.log_io_completed(Ok(()));
            }
            Flush::Later => {
                tokio::spawn(async move {
                    flush.await;
                    flushed.log_io_completed(Ok(()));
                });
            }
            Flush::ReportedEarly => {
                flushed.log_io_completed(Ok(()));
                tokio::spawn(flush);
            }
        }
        Ok(())
    }

    async fn truncate(&mut self, first: LogId) -> Outcome<()> {
        self.write_log(|disk| disk.log.retain(|entry| entry.log_id.index < first.index)).await;
        Ok(())
    }

    async fn purge(&mut self, last: LogId) -> Outcome<()> {
        self.write_log(|disk| {
            disk.purged = Some(last);
            disk.log.retain(|entry| entry.log_id.index > last.index);
        })
        .await;
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Storage {
    async fn build_snapshot(&mut self) -> Outcome<Snapshot<Types>> {
        self.write(|disk| disk.snapshot = Some(Arc::clone(&disk.machine)));
        Ok(self.disk().machine.snapshot())
    }
}

impl RaftStateMachine<Types> for Storage {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Outcome<(Option<LogId>, Members)> {
        let machine = &self.disk().machine;
        Ok((machine.last, Members::clone(&machine.members)))
    }

    async fn apply<I: IntoIterator<Item = Entry> + Send>(&mut self, entries: I) -> Outcome<Vec<()>> {
        let mut results = Vec::new();
        self.write(|disk| {
            let machine = Arc::make_mut(&mut disk.machine);
            results.extend(entries.into_iter().map(|entry| machine.apply(entry)));
        });
        Ok(results)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Outcome<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, EmptyNode>,
        data: Box<Cursor<Vec<u8>>>,
    ) -> Outcome<()> {
        let machine: Arc<Machine> = decode(data.get_ref()).expect("`Machine::snapshot` made it");
        self.write(|disk| {
            (disk.machine, disk.snapshot) = (Arc::clone(&machine), Some(machine));
            disk.installs += 1;
        });
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Outcome<Option<Snapshot<Types>>> {
        Ok(self.disk().snapshot.as_deref().map(Machine::snapshot))
    }
}
