//! Optional features of a server beyond parts 1 to 4: the tests of each part turn on those that the part is about.

use serde::{Deserialize, Serialize};

/// The features that a server shall have. They are the same for all servers of a group and never change.
///
/// By default all are off. Then a server behaves as parts 1 to 4 ask, so that the tests of these parts can search far,
/// whatever is built later. A server ignores features that are not written yet.
///
/// Source: `PreVote` and `CheckQuorum` in the `Config` of etcd's raft library.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options {
    /// Part 5: the number of applied entries in its log at which a server replaces them by a snapshot. It may keep some,
    /// but never more than twice this number.
    pub snapshot_every: Option<u64>,
    /// Parts 6 and 8: a new leader appends an empty entry. If this is off, it may, but need not.
    pub noop: bool,
    /// Part 6: a `Get` is answered without an entry in the log. If this is off, it may be, but need not.
    pub read_index: bool,
    /// Part 7: a server that wants to stand for election asks first whether it could win, without a new term. If this is
    /// off, it must not.
    pub pre_vote: bool,
    /// Part 7: a leader that hears from no majority for a while steps down, and a server that hears from its leader
    /// ignores requests for votes. If this is off, they must not.
    pub check_quorum: bool,
    /// For servers that run as processes: a leader sends entries once for all commands that arrive together, and does not wait
    /// for acknowledgments of earlier ones, and a server continues while its snapshot is saved. The tests leave it off. Your
    /// solution may ignore it, and may pipeline without it.
    pub pipelining: bool,
}
