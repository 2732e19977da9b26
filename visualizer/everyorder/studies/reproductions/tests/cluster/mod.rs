//! Three `openraft` servers in one process: storage in memory, and a network of direct calls that a test can cut or delay.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::io::{self, Cursor};
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    Config, EmptyNode, Entry, EntryPayload, LogId, LogState, Raft, RaftLogReader, RaftNetwork,
    RaftNetworkFactory, RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote,
};

openraft::declare_raft_types!(pub Types: D = u8, R = (), Node = EmptyNode);

type Outcome<T> = Result<T, StorageError<u64>>;
type Reply<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;
/// The state machine has no data, only a position and a membership.
type Machine = SnapshotMeta<u64, EmptyNode>;

pub async fn wait(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

#[derive(Clone, Default)]
pub struct Disk {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    pub purged: Option<LogId<u64>>,
    pub machine: Machine,
    snapshot: Option<Machine>,
}

#[derive(Clone)]
struct Store(Arc<Mutex<Disk>>);

impl Store {
    fn disk(&self) -> std::sync::MutexGuard<'_, Disk> {
        self.0.lock().unwrap()
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(
        &mut self,
        range: R,
    ) -> Outcome<Vec<Entry<Types>>> {
        Ok(self.disk().log.values().filter(|entry| range.contains(&entry.log_id.index)).cloned().collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Outcome<LogState<Types>> {
        let disk = self.disk();
        let last = disk.log.values().next_back().map(|entry| entry.log_id);
        Ok(LogState { last_purged_log_id: disk.purged, last_log_id: last.max(disk.purged) })
    }
    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }
    async fn save_vote(&mut self, vote: &Vote<u64>) -> Outcome<()> {
        self.disk().vote = Some(*vote);
        Ok(())
    }
    async fn read_vote(&mut self) -> Outcome<Option<Vote<u64>>> {
        Ok(self.disk().vote)
    }
    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<Types>) -> Outcome<()>
    where
        I: IntoIterator<Item = Entry<Types>> + Send,
    {
        self.disk().log.extend(entries.into_iter().map(|entry| (entry.log_id.index, entry)));
        flushed.log_io_completed(Ok(()));
        Ok(())
    }
    async fn truncate(&mut self, first: LogId<u64>) -> Outcome<()> {
        self.disk().log.split_off(&first.index);
        Ok(())
    }
    async fn purge(&mut self, last: LogId<u64>) -> Outcome<()> {
        let mut disk = self.disk();
        (disk.purged, disk.log) = (Some(last), disk.log.split_off(&(last.index + 1)));
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> Outcome<Snapshot<Types>> {
        let meta = self.disk().machine.clone();
        self.disk().snapshot = Some(meta.clone());
        Ok(Snapshot { meta, snapshot: Box::default() })
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Outcome<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        let machine = self.disk().machine.clone();
        Ok((machine.last_log_id, machine.last_membership))
    }
    async fn apply<I: IntoIterator<Item = Entry<Types>> + Send>(&mut self, entries: I) -> Outcome<Vec<()>> {
        let (machine, mut results) = (&mut self.disk().machine, Vec::new());
        for Entry { log_id, payload } in entries {
            machine.last_log_id = Some(log_id);
            if let EntryPayload::Membership(members) = payload {
                machine.last_membership = StoredMembership::new(Some(log_id), members);
            }
            results.push(());
        }
        Ok(results)
    }
    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }
    async fn begin_receiving_snapshot(&mut self) -> Outcome<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }
    async fn install_snapshot(&mut self, meta: &Machine, _: Box<Cursor<Vec<u8>>>) -> Outcome<()> {
        wait(500).await;
        let mut disk = self.disk();
        (disk.machine, disk.snapshot) = (meta.clone(), Some(meta.clone()));
        Ok(())
    }
    async fn get_current_snapshot(&mut self) -> Outcome<Option<Snapshot<Types>>> {
        Ok(self.disk().snapshot.clone().map(|meta| Snapshot { meta, snapshot: Box::default() }))
    }
}

#[derive(Clone, Copy)]
pub struct Rpc {
    pub from: u64,
    pub to: u64,
    /// The index of the last entry of an append.
    pub last_entry: Option<u64>,
}

pub enum Route {
    Open,
    /// The request takes this many milliseconds.
    Slow(u64),
    Cut,
}

struct Shared {
    servers: BTreeMap<u64, (Raft<Types>, Store)>,
    route: Box<dyn Fn(Rpc) -> Route + Send>,
}

#[derive(Clone)]
pub struct Cluster(Arc<Mutex<Shared>>);

impl Cluster {
    /// Returns three voters, of which the first leads.
    pub async fn start() -> Self {
        let cluster =
            Self(Arc::new(Mutex::new(Shared { servers: BTreeMap::new(), route: Box::new(|_| Route::Open) })));
        for id in 1..=3 {
            cluster.clone().boot(id, Disk::default()).await;
        }
        cluster.raft(1).initialize(BTreeSet::from([1, 2, 3])).await.unwrap();
        wait(100).await;
        assert!(cluster.leads(1));
        cluster
    }

    pub async fn boot(self, id: u64, disk: Disk) {
        // One election timeout for each server, so that the library draws no random numbers.
        let timeout = 150 + 40 * id;
        let config = Config {
            election_timeout_min: timeout,
            election_timeout_max: timeout + 1,
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        let (store, link) =
            (Store(Arc::new(Mutex::new(disk))), Link { cluster: self.clone(), from: id, to: id });
        let raft = Raft::new(id, Arc::new(config), link, store.clone(), store.clone()).await.unwrap();
        self.0.lock().unwrap().servers.insert(id, (raft, store));
    }

    pub fn route(&self, route: impl Fn(Rpc) -> Route + Send + 'static) {
        self.0.lock().unwrap().route = Box::new(route);
    }

    pub fn raft(&self, id: u64) -> Raft<Types> {
        self.0.lock().unwrap().servers[&id].0.clone()
    }

    pub fn leads(&self, id: u64) -> bool {
        self.raft(id).metrics().borrow().state.is_leader()
    }

    /// Returns whether the server's core task is alive.
    pub fn is_running(&self, id: u64) -> bool {
        self.raft(id).metrics().has_changed().is_ok()
    }

    /// Waits until a server has purged its log, and returns a copy of its disk.
    pub async fn disk_before_install(&self, id: u64) -> Disk {
        let store = self.0.lock().unwrap().servers[&id].1.clone();
        for _ in 0..1_000 {
            wait(10).await;
            if store.disk().purged.is_some() {
                return store.disk().clone();
            }
        }
        panic!("server {id} gets no snapshot");
    }
}

struct Link {
    cluster: Cluster,
    from: u64,
    to: u64,
}

impl Link {
    #[expect(clippy::result_large_err, reason = "openraft chooses the type of its errors")]
    async fn reach<E: Error>(&self, last_entry: Option<u64>) -> Reply<Raft<Types>, E> {
        let route = (self.cluster.0.lock().unwrap().route)(Rpc { from: self.from, to: self.to, last_entry });
        match route {
            Route::Open => {}
            Route::Slow(millis) => wait(millis).await,
            Route::Cut => return Err(Unreachable::new(&io::Error::other("the link is cut")).into()),
        }
        Ok(self.cluster.raft(self.to))
    }
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Self;

    async fn new_client(&mut self, to: u64, _: &EmptyNode) -> Self {
        Self { cluster: self.cluster.clone(), from: self.from, to }
    }
}

impl RaftNetwork<Types> for Link {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Reply<AppendEntriesResponse<u64>> {
        let peer = self.reach(request.entries.last().map(|entry| entry.log_id.index)).await?;
        Ok(peer.append_entries(request).await.map_err(|error| Unreachable::new(&error))?)
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Reply<VoteResponse<u64>> {
        Ok(self.reach(None).await?.vote(request).await.map_err(|error| Unreachable::new(&error))?)
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Reply<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        Ok(self
            .reach(None)
            .await?
            .install_snapshot(request)
            .await
            .map_err(|error| Unreachable::new(&error))?)
    }
}
