//! A server as the invariants and the traces see it.

use std::collections::BTreeSet;

use openraft::{EmptyNode, EntryPayload, Membership, RaftMetrics};
use serde::{Deserialize, Serialize};

use super::storage::{Disk, Entry, LogId};

/// A term and a candidate. The library orders leaders by both, and allows several in one term.
pub type Ballot = (u64, u64);

pub fn ballot(vote: &openraft::Vote<u64>) -> Ballot {
    (vote.leader_id.term, vote.leader_id.node_id)
}

/// Returns a set of servers as a number, such as 13 for servers 1 and 3.
pub fn digits<'a>(servers: impl IntoIterator<Item = &'a u64>) -> u64 {
    servers.into_iter().fold(0, |number, server| 10 * number + server)
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Change {
    Blank,
    Put(u8),
    /// The voters, as [`digits`].
    Voters(u64),
    Joint(u64, u64),
}

impl Change {
    fn of(members: &Membership<u64, EmptyNode>) -> Self {
        match &members.get_joint_config()[..] {
            [old, new] => Self::Joint(digits(old), digits(new)),
            single => Self::Voters(digits(single.iter().flat_map(BTreeSet::iter))),
        }
    }
}

/// An entry, with the leader that made it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Item(pub Ballot, pub Change);

impl Item {
    pub fn new(id: &LogId, change: Change) -> Self {
        Self((id.leader_id.term, id.leader_id.node_id), change)
    }

    pub fn of(entry: &Entry) -> Self {
        let change = match &entry.payload {
            EntryPayload::Blank => Change::Blank,
            EntryPayload::Normal(value) => Change::Put(*value),
            EntryPayload::Membership(members) => Change::of(members),
        };
        Self::new(&entry.log_id, change)
    }
}

/// An acknowledged write, with the server's vote at that time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Ack {
    pub index: usize,
    pub item: Item,
    pub vote: Ballot,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Replica {
    pub leads: bool,
    pub vote: Ballot,
    /// The membership in force.
    pub members: Option<Change>,
    /// The number of entries before `log`.
    pub purged: usize,
    pub log: Vec<Item>,
    /// The number of its last entries that are not yet durable.
    pub unflushed: usize,
    pub applied: Vec<Item>,
    /// The number of entries in the snapshot.
    pub snapshot: usize,
    pub installs: u32,
    pub acked: Vec<Ack>,
    /// The error with which the core has stopped.
    pub fatal: Option<String>,
}

impl Replica {
    pub fn of(metrics: &RaftMetrics<u64, EmptyNode>, disk: &Disk) -> Self {
        let members = &metrics.membership_config;
        Self {
            leads: metrics.state.is_leader(),
            vote: ballot(&metrics.vote),
            members: members.log_id().map(|_| Change::of(members.membership())),
            purged: disk.purged.map_or(0, |last| last.index as usize + 1),
            log: disk.log.iter().map(|entry| Item::of(entry)).collect(),
            unflushed: disk.unflushed,
            applied: disk.machine.applied.clone(),
            snapshot: disk.snapshot.as_ref().map_or(0, |snapshot| snapshot.applied.len()),
            installs: disk.installs,
            acked: disk.acked.clone(),
            fatal: metrics.running_state.as_ref().err().map(ToString::to_string),
        }
    }

    /// Returns the applied entries, and then the rest of the log.
    pub fn entries(&self) -> impl Iterator<Item = &Item> {
        self.applied.iter().chain(self.log.iter().skip(self.applied.len().saturating_sub(self.purged)))
    }

    pub fn has(&self, ack: &Ack) -> bool {
        let entry = match ack.index.checked_sub(self.purged) {
            Some(place) if ack.index >= self.applied.len() => self.log.get(place),
            _ => self.applied.get(ack.index),
        };
        entry == Some(&ack.item)
    }
}

/// Returns the value of the register after some entries.
pub fn register<'a>(entries: impl DoubleEndedIterator<Item = &'a Item>) -> Option<u8> {
    entries.rev().find_map(|item| if let Change::Put(value) = item.1 { Some(value) } else { None })
}
