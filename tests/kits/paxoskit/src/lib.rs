//! The common parts of the suites of lab 3 with Paxos, `tests/paxos.rs` and `tests/members.rs`: groups of servers of any design, runs until
//! they agree, and the stages of a search.
//!
//! It reads servers only through [`Inspect`](paxos::Inspect), and knows no message or timer of any solution. It has no tests of its own:
//! other correct designs and seeded bugs test the suites.

pub mod guided;
mod setup;
mod stage;

pub use setup::{Setup, agree};
pub use stage::{EVENTS, lead, reach};
