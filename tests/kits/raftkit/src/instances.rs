//! The instances of the properties and of this crate's helpers for the solution, which all suites link to.
//!
//! The servers are erased, so incremental compilation keeps these when the solution changes. In `raft` they would share units of
//! compilation with code that does change, such as the methods of `Vec`.

use std::hint::black_box;

use raft::{ErasedDesign, Handout};

use crate::{Talk, guided};

type Solution = ErasedDesign<Handout>;

/// Mentions the instances. Nothing calls it.
#[inline(never)]
pub fn instances() {
    // A guided test uses all properties and rules.
    black_box(guided::replication::<Solution, 3> as fn(_) -> _);
    black_box(guided::elections::<Solution> as fn(_) -> _);
    black_box(Talk::<Solution>::new as fn(_, _, _, _) -> _);
}
