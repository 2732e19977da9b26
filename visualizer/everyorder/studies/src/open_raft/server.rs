//! A server as a `Service`: the library's transport, the requests of clients, and the calls of an operator.

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::Arc;

use everyorder::asynchronous::{Io, Service};
use framework::Address;
use openraft::error::{InstallSnapshotError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{Config, EmptyNode, Raft, RaftNetwork, RaftNetworkFactory};
use serde::{Deserialize, Serialize};

use super::storage::{Disk, Flush, Storage, Types};
use super::view::{Ack, Change, Item, Replica, ballot, register};

pub const SERVERS: [u64; 3] = [1, 2, 3];

pub fn address(id: u64) -> Address {
    Address::server(id as u16)
}

/// A client's command to the register. Its result is the value that was written or read.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Command {
    Put(u8),
    Get,
}

type InstallError = RaftError<u64, InstallSnapshotError>;

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
    Install(InstallSnapshotRequest<Types>),
    Command(Command),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Response {
    Appended(AppendEntriesResponse<u64>),
    Voted(VoteResponse<u64>),
    Installed(Result<InstallSnapshotResponse<u64>, InstallError>),
    Value(Option<u8>),
    NotLeader,
}

impl From<Command> for Request {
    fn from(command: Command) -> Self {
        Self::Command(command)
    }
}

impl TryFrom<Response> for Option<u8> {
    type Error = Response;

    fn try_from(response: Response) -> Result<Self, Response> {
        if let Response::Value(value) = response { Ok(value) } else { Err(response) }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Call {
    Write,
    Snapshot,
    /// With `retain`, removed voters stay as learners.
    ChangeVoters {
        voters: BTreeSet<u64>,
        retain: bool,
    },
}

struct Link {
    io: Io<Server>,
    peer: u64,
}

type Reply<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

impl Link {
    #[expect(clippy::result_large_err, reason = "openraft chooses the type of its errors")]
    async fn ask<E: Error>(&self, request: Request) -> Reply<Response, E> {
        Ok(self.io.rpc(address(self.peer), request).await.map_err(|error| Unreachable::new(&error))?)
    }
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Self;

    async fn new_client(&mut self, peer: u64, _: &EmptyNode) -> Self {
        Self { io: self.io.clone(), peer }
    }
}

impl RaftNetwork<Types> for Link {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Reply<AppendEntriesResponse<u64>> {
        match self.ask(Request::Append(request)).await? {
            Response::Appended(response) => Ok(response),
            other => unreachable!("{other:?} answers an append"),
        }
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Reply<VoteResponse<u64>> {
        match self.ask(Request::Vote(request)).await? {
            Response::Voted(response) => Ok(response),
            other => unreachable!("{other:?} answers a vote"),
        }
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Reply<InstallSnapshotResponse<u64>, InstallError> {
        match self.ask(Request::Install(request)).await? {
            Response::Installed(result) => Ok(result.map_err(|error| RemoteError::new(self.peer, error))?),
            other => unreachable!("{other:?} answers a snapshot"),
        }
    }
}

#[derive(Debug)]
pub struct Server {
    pub id: u64,
    /// A seeded bug of the application: a leader reads without asking a quorum.
    pub reads_locally: bool,
    /// Whether the election timeout has one value, which makes the library deterministic without isolation.
    pub has_fixed_timeout: bool,
    pub flush: Flush,
}

pub struct Running {
    id: u64,
    reads_locally: bool,
    raft: Raft<Types>,
    storage: Storage,
}

impl Running {
    async fn write(&self, value: u8) -> Option<()> {
        let id = self.raft.client_write(value).await.ok()?.log_id;
        let vote = ballot(&self.raft.metrics().borrow().vote);
        let ack = Ack { index: id.index as usize, item: Item::new(&id, Change::Put(value)), vote };
        self.storage.write(|disk| disk.acked.push(ack));
        Some(())
    }

    /// A write that fails may still take effect, so it gets no reply.
    async fn execute(&self, command: Command) -> Option<Response> {
        if !self.raft.metrics().borrow().state.is_leader() {
            return Some(Response::NotLeader);
        }
        Some(match command {
            Command::Put(value) => self.write(value).await.map(|()| Response::Value(Some(value)))?,
            Command::Get if !self.reads_locally && self.raft.ensure_linearizable().await.is_err() => {
                Response::NotLeader
            }
            Command::Get => Response::Value(register(self.storage.disk().machine.applied.iter())),
        })
    }
}

impl Service for Server {
    type Node = Running;
    type Request = Request;
    type Response = Response;
    type Call = Call;
    type Disk = Disk;
    type View = Replica;

    async fn start(&self, io: Io<Self>, disk: Option<Disk>) -> Running {
        let (&Self { id, reads_locally, has_fixed_timeout, flush }, is_new) = (self, disk.is_none());
        let mut config = Config { max_in_snapshot_log_to_keep: 0, ..Config::default() };
        if has_fixed_timeout {
            config.election_timeout_max = config.election_timeout_min + 1;
        }
        let storage = Storage::new(io.clone(), disk.unwrap_or_default(), flush);
        let raft = Raft::new(id, Arc::new(config), Link { io, peer: id }, storage.clone(), storage.clone());
        let raft = raft.await.expect("the storage never fails");
        if is_new && id == SERVERS[0] {
            raft.initialize(BTreeSet::from(SERVERS)).await.expect("the server is new");
        }
        Running { id, reads_locally, raft, storage }
    }

    async fn serve(node: &Running, _: Address, request: Request) -> Option<Response> {
        match request {
            Request::Append(request) => node.raft.append_entries(request).await.ok().map(Response::Appended),
            Request::Vote(request) => node.raft.vote(request).await.ok().map(Response::Voted),
            Request::Install(request) => Some(Response::Installed(node.raft.install_snapshot(request).await)),
            Request::Command(command) => node.execute(command).await,
        }
    }

    /// The library may refuse any of these.
    async fn call(node: &Running, call: Call) {
        let raft = &node.raft;
        match call {
            Call::Write => _ = node.write(node.id as u8).await,
            Call::Snapshot => _ = raft.trigger().snapshot().await,
            Call::ChangeVoters { voters, retain } => {
                let members = Arc::clone(&raft.metrics().borrow().membership_config);
                for id in voters.iter().filter(|id| members.membership().get_node(id).is_none()) {
                    _ = raft.add_learner(*id, EmptyNode {}, false).await;
                }
                _ = raft.change_membership(voters, retain).await;
            }
        }
    }

    fn view(node: &Running) -> Replica {
        Replica::of(&node.raft.metrics().borrow(), &node.storage.disk())
    }
}
