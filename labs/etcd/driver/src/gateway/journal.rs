//! Logs a server's elections and snapshots. They are derived from its state, so any Raft of the lab gets them.

use etcd::EtcdServer;
use etcd_raft::{Inspect, Role};
use framework::Address;

/// The state that was last logged.
#[derive(Default)]
pub(crate) struct Journal {
    role: Option<(Role, u64)>,
    vote: Option<(Address, u64)>,
    snapshot: u64,
    applied: u64,
}

impl Journal {
    pub(crate) fn observe(&mut self, own: Address, server: &EtcdServer) {
        let (role, term, is_start) = (server.role(), server.current_term(), self.role.is_none());
        if self.role.replace((role, term)) != Some((role, term)) {
            match role {
                Role::Leader => tracing::info!("{own} won the election, and is the leader of term {term}"),
                Role::Candidate => tracing::info!("{own} starts an election as a candidate of term {term}"),
                Role::PreCandidate => tracing::info!("{own} starts a pre-vote after term {term}"),
                Role::Follower => tracing::info!("{own} is a follower in term {term}"),
            }
        }
        if let Some(candidate) = server.voted_for().filter(|candidate| *candidate != own)
            && self.vote.replace((candidate, term)) != Some((candidate, term))
        {
            tracing::info!("{own} voted for {candidate} in term {term}");
        }
        let index = server.first_index().saturating_sub(1);
        if index != self.snapshot {
            // A server's own snapshot may also cover entries of the same batch.
            let how = match index > self.applied {
                _ if is_start => "recovered from",
                true => "advanced to",
                false => "compacted its log into",
            };
            tracing::info!("{own} {how} a snapshot at index {index}");
        }
        (self.snapshot, self.applied) = (index, server.last_applied());
    }
}
