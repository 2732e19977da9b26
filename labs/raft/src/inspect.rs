//! The interface that tests have to a server. Every solution implements it, whatever its fields are.

use clientserver::{AmoCommand, KvCommand, KvStore};
use framework::Address;

use crate::configuration::Configuration;

/// The role of a server in its term, as the tests see it. (Section 5.1)
///
/// It is not serializable, so a server keeps its role in an enum of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It follows a leader, if there is one.
    Follower,
    /// It asks whether it could win an election. (Part 7)
    PreCandidate,
    /// It stands for election.
    Candidate,
    /// It leads.
    Leader,
}

/// A view of an entry of a log.
#[derive(Clone, Copy, Debug)]
pub struct EntryView<'a> {
    /// The term of the leader that made the entry.
    pub term: u64,
    /// The content.
    pub kind: EntryKind<'a>,
}

/// The content of an entry.
#[derive(Clone, Copy, Debug)]
pub enum EntryKind<'a> {
    /// A command of a client.
    Command(&'a AmoCommand<KvCommand>),
    /// Nothing: an entry that a leader makes for itself. Not every solution has such entries.
    Noop,
    /// The members of the group from here on. (Part 8)
    Configuration(&'a Configuration),
}

/// A view of the snapshot at the beginning of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotView<'a> {
    /// The index of the last entry that it replaces.
    pub last_included_index: u64,
    /// The term of that entry.
    pub last_included_term: u64,
    /// The newest configuration among the entries that it replaces, if there was one. (Part 8)
    pub configuration: Option<&'a Configuration>,
}

/// The questions that the tests of parts 2 and later ask a server.
///
/// Solutions differ in the fields, messages and timers of their servers, so tests never look at these. The answers are
/// functions of the server's fields: cheap, without side effects and without panics.
///
/// | part | needs |
/// |---|---|
/// | 1 | [`store`](Self::store) only, which is given |
/// | 2 | [`current_term`](Self::current_term), [`voted_for`](Self::voted_for), [`role`](Self::role) |
/// | 3, 4 | all but the following |
/// | 5 | [`first_index`](Self::first_index), [`snapshot`](Self::snapshot) |
/// | 8 | [`configuration`](Self::configuration) |
///
/// Indexes start at 1, as in the paper; term 0 is the time before the first election. A solution whose log begins with an
/// artificial entry hides it here.
///
/// Source: DSLabs' `PaxosServer.status`, `command`, `firstNonCleared` and `lastNonEmpty`.
pub trait Inspect {
    /// Returns the latest term that the server has seen.
    fn current_term(&self) -> u64;
    /// Returns the candidate that has its vote in that term.
    fn voted_for(&self) -> Option<Address>;
    /// Returns its role in that term.
    fn role(&self) -> Role;
    /// Returns the highest index that it knows to be committed; 0 before the first.
    fn commit_index(&self) -> u64;
    /// Returns the highest index that it has applied to its store; 0 before the first.
    fn last_applied(&self) -> u64;
    /// Returns the lowest index of which it still has the entry; one more than [`last_index`](Self::last_index) if its log
    /// is empty. It is 1 until part 5.
    fn first_index(&self) -> u64 {
        1
    }
    /// Returns the index of its last entry; 0 if there never was one.
    fn last_index(&self) -> u64;
    /// Returns the entry at an index, if it has one.
    fn entry(&self, index: u64) -> Option<EntryView<'_>>;
    /// Returns its key-value store, as of [`last_applied`](Self::last_applied).
    fn store(&self) -> &KvStore;
    /// Returns the snapshot that replaces the entries before [`first_index`](Self::first_index), if it has one. It has none
    /// until part 5.
    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        None
    }
    /// Returns the configuration that it uses, if this comes from its log or its snapshot; `None` if the server still uses
    /// the one that it was created with, as it does until part 8.
    fn configuration(&self) -> Option<&Configuration> {
        None
    }
}
