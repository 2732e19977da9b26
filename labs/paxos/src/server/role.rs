// SOLUTION FILE
//! The role of a server under its ballot, with the state that only this role needs.

use std::collections::{BTreeMap, BTreeSet};

use framework::Address;
use serde::{Deserialize, Serialize};

use crate::server::log::Slots;

/// The role of a server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Role {
    /// It accepts what the leader proposes.
    Follower {
        /// Whether it heard from a leader, or from a server that wants to lead, since its timer fired.
        heard: bool,
    },
    /// Phase 1: it wants to lead, and waits for promises.
    Candidate {
        /// The servers that have promised, itself included.
        promised: BTreeSet<Address>,
        /// The values that they have accepted: for each slot that of the latest ballot.
        found: Slots,
    },
    /// Phase 2: it leads.
    Leader(Leader),
    /// It is not a member any more, and the members do not need it. (Part 3)
    Left,
    /// It has heard that it is not a member any more, but not yet that the members can do without it. (Part 3)
    Leaving {
        /// The servers that know of the change.
        informed: BTreeSet<Address>,
    },
}

/// The state of a leader.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Leader {
    /// For each slot that is proposed and not chosen, the servers that have accepted its value.
    pub(crate) accepted: BTreeMap<u64, BTreeSet<Address>>,
    /// The last slot that each other server has executed, as far as it said so.
    pub(crate) executed: BTreeMap<Address, u64>,
    /// Whether it needs further promises before it proposes new commands: members have changed, or it has found values in slots whose
    /// members it did not know. (Part 3)
    pub(crate) asks_again: bool,
}
