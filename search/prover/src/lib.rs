//! Proves the invariants of a protocol with rounds, such as Raft's terms, by computing a superset of its reachable states.
//!
//! A node has few states; a search is slow because it lists their combinations. The prover keeps the combinations as a decision diagram,
//! and leaves the network out of them. If no combination violates a property, neither does any execution. If one does, that is only a
//! suspicion, until [`Prover::confirm`] finds a real execution. "Proofs by a superset" in `docs/engine.md` has the argument.
//!
//! This crate knows no lab, and is not a stable interface.
//!
//! | File | Responsibility |
//! |---|---|
//! | `problem.rs` | what a lab supplies, and the answers |
//! | `rounds.rs` | the proof, round by round and leader by leader |
//! | `saturation.rs`, `moves.rs` | the fixpoint of one case, and the steps that it may take |
//! | `properties.rs`, `partition.rs`, `tuple.rs` | the properties of several nodes |
//! | `confirm.rs` | the search for a real execution |
//! | `growth.rs` | the likely reason why a proof did not end |
//! | `audit.rs` | the comparison with the engine, for tests |
//! | `table.rs`, `nodes.rs`, `events.rs`, `history.rs` | what is known about single nodes |
//! | `diagram.rs`, `intern.rs` | data structures |
#![doc(hidden)]

mod audit;
mod confirm;
mod diagram;
mod events;
mod growth;
mod history;
mod intern;
mod moves;
mod nodes;
mod partition;
mod problem;
mod properties;
mod rounds;
mod saturation;
mod table;
mod tuple;

pub use growth::Growth;
pub use problem::{NODES_MAX, Problem, Protocol, Reads, Standing, Stop, Suspicion};
pub use rounds::{Proof, Prover};
