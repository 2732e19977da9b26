//! The graded suites of lab 3 with Paxos, compiled once and without the solution.
//!
//! The program of a suite, such as `tests/paxos/main.rs`, installs the solution and calls the suite's `main`.

#[path = "../../../members.rs"]
pub mod members;
#[path = "../../../paxos.rs"]
pub mod paxos;
#[path = "../../../synod.rs"]
pub mod synod;
