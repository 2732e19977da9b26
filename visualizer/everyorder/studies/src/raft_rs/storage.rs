//! The disk of a server, and the library's `Storage` on it.

use std::sync::Arc;

use framework::testing::{decode, encode};
use protobuf::Message as _;
use raft::eraftpb::{self as pb, ConfChangeType, EntryType};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Change {
    AddVoter(u64),
    AddLearner(u64),
    Remove(u64),
}

/// Returns the change that enters a joint configuration, which the library leaves by itself.
pub fn joint(changes: &[Change]) -> pb::ConfChangeV2 {
    let single = |change: &Change| {
        let (change_type, node_id) = match *change {
            Change::AddVoter(id) => (ConfChangeType::AddNode, id),
            Change::AddLearner(id) => (ConfChangeType::AddLearnerNode, id),
            Change::Remove(id) => (ConfChangeType::RemoveNode, id),
        };
        pb::ConfChangeSingle { change_type, node_id, ..Default::default() }
    };
    let changes = changes.iter().map(single).collect();
    pb::ConfChangeV2 { transition: pb::ConfChangeTransition::Implicit, changes, ..Default::default() }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    Noop,
    Put(u8),
    EnterJoint(Vec<Change>),
    LeaveJoint,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub term: u64,
    pub command: Command,
}

impl Entry {
    pub fn of(entry: &pb::Entry) -> Self {
        let change = |single: &pb::ConfChangeSingle| match single.change_type {
            ConfChangeType::AddNode => Change::AddVoter(single.node_id),
            ConfChangeType::AddLearnerNode => Change::AddLearner(single.node_id),
            ConfChangeType::RemoveNode => Change::Remove(single.node_id),
        };
        let command = match (entry.entry_type, &entry.data[..]) {
            (EntryType::EntryNormal, []) => Command::Noop,
            (EntryType::EntryNormal, [value, ..]) => Command::Put(*value),
            (_, []) => Command::LeaveJoint,
            (_, data) => {
                let joint = pb::ConfChangeV2::parse_from_bytes(data).expect("only `joint` proposes changes");
                Command::EnterJoint(joint.changes.iter().map(change).collect())
            }
        };
        Self { term: entry.term, command }
    }

    fn at(&self, index: u64) -> pb::Entry {
        let (entry_type, data) = match &self.command {
            Command::Noop => (EntryType::EntryNormal, Vec::new()),
            Command::Put(value) => (EntryType::EntryNormal, vec![*value]),
            Command::EnterJoint(changes) => {
                (EntryType::EntryConfChangeV2, joint(changes).write_to_bytes().expect("no field is required"))
            }
            Command::LeaveJoint => (EntryType::EntryConfChangeV2, Vec::new()),
        };
        pb::Entry { entry_type, term: self.term, index, data: data.into(), ..Default::default() }
    }
}

/// A `ConfState` in a canonical order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Members {
    pub voters: Vec<u64>,
    pub outgoing: Vec<u64>,
    pub learners: Vec<u64>,
    pub next_learners: Vec<u64>,
    pub auto_leave: bool,
}

impl Members {
    pub fn of(state: pb::ConfState) -> Arc<Self> {
        let mut lists = [state.voters, state.voters_outgoing, state.learners, state.learners_next];
        lists.iter_mut().for_each(|ids| ids.sort_unstable());
        let [voters, outgoing, learners, next_learners] = lists;
        Arc::new(Self { voters, outgoing, learners, next_learners, auto_leave: state.auto_leave })
    }

    fn conf_state(&self) -> pb::ConfState {
        let Self { voters, outgoing: voters_outgoing, learners, next_learners: learners_next, auto_leave } =
            self.clone();
        pb::ConfState { voters, voters_outgoing, learners, learners_next, auto_leave, ..Default::default() }
    }
}

/// The durable state. The state machine is the applied prefix of `log`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Disk {
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    pub applied: u64,
    /// The last index that is hidden from the library.
    pub compacted: u64,
    pub log: Arc<Vec<Entry>>,
    pub members: Arc<Members>,
    /// The number of reads so far, which keeps their contexts unique across crashes.
    pub reads: u8,
}

impl Disk {
    pub fn append(&mut self, entries: &[pb::Entry]) {
        if let Some(first) = entries.first() {
            let log = Arc::make_mut(&mut self.log);
            log.splice(first.index as usize - 1.., entries.iter().map(Entry::of));
        }
    }

    pub fn install(&mut self, snapshot: &pb::Snapshot) {
        let metadata = snapshot.get_metadata();
        self.log = decode(&snapshot.data).expect("a snapshot holds a log");
        self.members = Members::of(metadata.get_conf_state().clone());
        (self.applied, self.compacted) = (metadata.index, metadata.index);
    }

    pub fn committed(&self) -> &[Entry] {
        &self.log[..self.commit as usize]
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let Self { term, vote, commit, .. } = *self;
        Ok(RaftState::new(
            pb::HardState { term, vote, commit, ..Default::default() },
            self.members.conf_state(),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<pb::Entry>> {
        if low < self.first_index()? {
            return Err(StorageError::Compacted.into());
        }
        let mut entries = (low..high).map(|index| self.log[index as usize - 1].at(index)).collect();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.compacted {
            return Err(StorageError::Compacted.into());
        }
        let prefix = self.log.get(..index as usize).ok_or(StorageError::Unavailable)?;
        Ok(prefix.last().map_or(0, |entry| entry.term))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.compacted + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.log.len() as u64)
    }

    fn snapshot(&self, request_index: u64, _: u64) -> raft::Result<pb::Snapshot> {
        let applied = &self.log[..self.applied as usize];
        let last = applied.last().filter(|_| self.applied >= request_index);
        let metadata = pb::SnapshotMetadata {
            term: last.ok_or(StorageError::SnapshotTemporarilyUnavailable)?.term,
            index: self.applied,
            conf_state: Some(self.members.conf_state()).into(),
            ..Default::default()
        };
        let data = encode(&applied).expect("entries derive Serialize").into();
        Ok(pb::Snapshot { data, metadata: Some(metadata).into(), ..Default::default() })
    }
}
