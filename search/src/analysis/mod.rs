//! Questions about a whole state space, answered after a breadth-first search has stored it.

pub(crate) mod livelock;
pub(crate) mod predecessors;
pub(crate) mod profile;
pub(crate) mod temporal;
pub(crate) mod trap;
