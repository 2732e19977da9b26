//! The instances of the properties for the solution, which both suites link to; `raftkit` has the same for Raft.

use std::hint::black_box;

use paxos::{ErasedDesign, Handout};

use crate::guided;

/// Mentions the instances. Nothing calls it.
#[inline(never)]
pub fn instances() {
    // A guided test uses all properties and rules.
    black_box(guided::replication::<ErasedDesign<Handout>, 0> as fn(_) -> _);
}
