//! Tests of the engine from outside: each feature by itself, independence of threads, faulty nodes.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod analyses;
mod caches;
mod clocks;
mod edges;
mod effects;
mod fairness;
mod guided;
mod histories;
mod keep_going;
mod limits;
mod links;
mod long_rounds;
mod lookahead;
mod memory;
mod model_counts;
mod monitors;
mod on_disk;
mod reduced;
mod resumes;
mod situations;
mod specifications;
mod starts;
mod stateright_agrees;
mod step_predicates;
mod symmetry;
mod together;
mod traces;
mod zoo;
