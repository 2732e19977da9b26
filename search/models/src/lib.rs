//! Small reference systems with known numbers of states, and systems for benchmarks of the engine.
//!
//! Tests compare the counts of the search with those of other checkers; benchmarks and the demo of the `lab` command
//! run the same systems. This crate is *not* a lab, and not an example for one: some systems are wrong on purpose, lack
//! parts that a lab must have (durable state, bounded logs), or are built to be hard for the engine. Students get
//! `labs`.
//!
//! | module | system | a size | distinct states | counted by |
//! |---|---|---|---|---|
//! | [`timer_ring`] | timers with overlapping ranges | 2 nodes, limit 2 | 1,936 | DSLabs |
//! | [`paxos`] | single-decree Paxos, right and wrong | 2 proposers, 3 acceptors, depth 11 | 443,829 | DSLabs |
//! | [`register`] | a lab with a mistake, for tests of reports and viewers | 1 client | 4 | by hand |
//! | [`two_phase_commit`] | two-phase commit | 7 resource managers | 296,448 | TLC, Stateright |
//! | [`adversarial::delivery_log`] | a server that logs the order of messages | 3 senders of 3 | 9,510,278 | a formula |
//! | [`adversarial::flood`] | a system in which only the server changes | 3 senders of 50 | 140,608 | a formula |
//!
//! Each module has a table with more sizes. A count is the number of states that are reached without faults, including
//! the initial state. With a depth limit, states at the limit are counted and not expanded.
//!
//! # The smallest example
//!
//! ```
//! let system = models::two_phase_commit::system(3);
//! let names: Vec<String> = system.nodes().map(|(address, _)| address.to_string()).collect();
//! assert_eq!(names, ["tm", "rm1", "rm2", "rm3"]);
//! assert_eq!(models::two_phase_commit::consistent().name(), "consistent");
//! ```
//!
//! `search/tests/it/model_counts.rs` enumerates the systems without the engine, as plainly as possible.

use framework::testing::System;
use framework::{Address, Node};

pub mod adversarial;
pub mod paxos;
#[doc(hidden)]
pub mod quorum;
pub mod register;
pub mod timer_ring;
pub mod two_phase_commit;

/// The reason why adding a node to a system of this crate cannot fail.
const ADDED: &str = "a model gives every node its own address and the same message and timer types";

fn add(system: &mut System, address: Address, node: impl Node) {
    system.add(address, node).expect(ADDED);
}
