//! The view of a `RawNode`: all of it that affects its behavior between two Ready loops.
//!
//! It omits the clocks, since `tick` is never called, and the windows of messages in flight, which never fill.

use raft::{ProgressState, RawNode, StateRole};
use serde::{Deserialize, Serialize};

use super::storage::Disk;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Role {
    #[default]
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Flow {
    Probe,
    Replicate,
    Snapshot,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Progress {
    pub id: u64,
    pub matched: u64,
    pub next: u64,
    pub flow: Flow,
    paused: bool,
    active: bool,
    pending_snapshot: u64,
    requested_snapshot: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PendingRead {
    context: String,
    from: u64,
    index: u64,
    acks: Vec<u64>,
}

/// A client's read, which must see the index `after`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Read {
    pub after: u64,
    pub index: Option<u64>,
}

/// The volatile state of the application.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Application {
    pub read: Option<Read>,
    /// Whether a proposal waits to share a Ready with the next message.
    pub queued: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Replica {
    pub role: Role,
    pub leader: u64,
    pub disk: Disk,
    pub promotable: bool,
    pub persisted: u64,
    /// The number of writes in flight. The view lacks their contents, so a slow disk needs history identity.
    pub writes: usize,
    votes: Vec<(u64, bool)>,
    /// Only that of a leader; an election resets it.
    pub progress: Vec<Progress>,
    pub pending_conf_index: u64,
    transferee: Option<u64>,
    pub requested_snapshot: u64,
    pub pending_reads: Vec<PendingRead>,
    pub application: Application,
}

fn sorted<T>(items: impl Iterator<Item = T>, id: impl Fn(&T) -> u64) -> Vec<T> {
    let mut items: Vec<T> = items.collect();
    items.sort_unstable_by_key(id);
    items
}

impl Replica {
    pub fn of(RawNode { raft, .. }: &RawNode<Disk>, application: Application, writes: usize) -> Self {
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate,
            StateRole::Leader => Role::Leader,
        };
        let progress = raft.prs().iter().map(|(id, peer)| Progress {
            id: *id,
            matched: peer.matched,
            next: peer.next_idx,
            flow: match peer.state {
                ProgressState::Probe => Flow::Probe,
                ProgressState::Replicate => Flow::Replicate,
                ProgressState::Snapshot => Flow::Snapshot,
            },
            paused: peer.paused,
            active: peer.recent_active,
            pending_snapshot: peer.pending_snapshot,
            requested_snapshot: peer.pending_request_snapshot,
        });
        let pending_reads = raft.read_only.read_index_queue.iter().map(|context| {
            let status = &raft.read_only.pending_read_index[context];
            PendingRead {
                context: String::from_utf8_lossy(context).into_owned(),
                from: status.req.from,
                index: status.index,
                acks: sorted(status.acks.iter().copied(), |id| *id),
            }
        });
        Self {
            role,
            leader: raft.leader_id,
            disk: raft.store().clone(),
            promotable: raft.promotable(),
            persisted: raft.raft_log.persisted,
            writes,
            votes: sorted(raft.prs().votes().iter().map(|(id, granted)| (*id, *granted)), |vote| vote.0),
            progress: if role == Role::Leader { sorted(progress, |peer| peer.id) } else { Vec::new() },
            pending_conf_index: raft.pending_conf_index,
            transferee: raft.lead_transferee,
            requested_snapshot: raft.pending_request_snapshot,
            pending_reads: pending_reads.collect(),
            application,
        }
    }

    pub fn leads(&self) -> bool {
        self.role == Role::Leader
    }

    /// Returns how it replicates to a peer, if it leads one with this id.
    pub fn flow_to(&self, id: u64) -> Option<Flow> {
        self.progress.iter().find(|peer| peer.id == id && id != self.leader).map(|peer| peer.flow)
    }
}
