//! Promotes or removes one member, without undoing a change that someone else makes at the same time.
//!
//! The lab's Raft takes a whole new set of voters, which may be out of date when it arrives. So a gateway sends a *proposal*: a joint
//! configuration of the voters that it has read and those that it wants. The leader passes it on to its Raft only if the former are
//! still in force, in the same event. After a refusal the gateway reads the configuration again.
//!
//! The messages are the student's and cannot be extended, so a proposal travels as an [`AdminReply`], which no client sends otherwise.

use std::collections::BTreeSet;

use etcd_raft::{AdminCommand, AdminReply, AdminRequest, AdminResponse, Configuration, Inspect, Role};
use framework::Address;
use serde::{Deserialize, Serialize};

/// A change of one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A learner becomes a voter.
    Promote(Address),
    /// A voter or a learner leaves.
    Remove(Address),
}

/// The next thing to do for a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The change is in force.
    Done,
    /// The server to promote is not a member.
    NoMember,
    /// Send this command.
    Command(AdminCommand),
    /// Send this [`proposal`].
    Propose(Configuration),
}

impl Change {
    /// Returns the next step, given the leader's configuration. If the leader answers that step with `Ok`, the change is done.
    pub fn step(self, known: &Configuration) -> Step {
        let mut voters = known.voters.clone();
        match self {
            Self::Promote(server) if voters.contains(&server) => return Step::Done,
            Self::Promote(server) if !known.learners.contains(&server) => return Step::NoMember,
            Self::Promote(server) => voters.insert(server),
            Self::Remove(server) if known.learners.contains(&server) => {
                return Step::Command(AdminCommand::RemoveLearner(server));
            }
            Self::Remove(server) if !voters.contains(&server) => return Step::Done,
            Self::Remove(server) => voters.remove(&server),
        };
        Step::Propose(Configuration { voters, outgoing: known.voters.clone(), ..Configuration::default() })
    }
}

/// Returns the message that proposes a joint configuration. It is numbered and answered like a request of its sender.
pub fn proposal(sequence: u64, joint: Configuration) -> AdminReply {
    AdminReply { sequence, response: AdminResponse::Configuration(joint) }
}

/// Returns the request that a server's Raft gets for a proposal, if any.
pub fn compare(raft: &impl Inspect, proposal: AdminReply) -> Option<AdminRequest> {
    let AdminReply { sequence, response: AdminResponse::Configuration(joint) } = proposal else {
        return None;
    };
    // A follower might forward the request, and it would be out of date on arrival.
    if raft.role() != Role::Leader {
        return None;
    }
    // A log without a configuration has seen no change.
    let is_current = raft.configuration().is_none_or(|current| current.voters == joint.outgoing);
    // Raft refuses an empty set, unless it knows by the number that it has executed an earlier copy.
    let voters = if is_current { joint.voters } else { BTreeSet::new() };
    Some(AdminRequest { sequence, command: AdminCommand::ChangeMembership { voters, retain: false } })
}
