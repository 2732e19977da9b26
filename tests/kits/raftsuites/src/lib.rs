//! The graded suites of lab 3 with Raft, compiled once and without the solution.
//!
//! The program of a suite, such as `tests/part3/main.rs`, installs the solution and calls the suite's `main`.

#[path = "../../../part1.rs"]
pub mod part1;
#[path = "../../../part2.rs"]
pub mod part2;
#[path = "../../../part3.rs"]
pub mod part3;
#[path = "../../../part4.rs"]
pub mod part4;
#[path = "../../../part5.rs"]
pub mod part5;
#[path = "../../../part6.rs"]
pub mod part6;
#[path = "../../../part7.rs"]
pub mod part7;
#[path = "../../../part8.rs"]
pub mod part8;
#[path = "../../../part9.rs"]
pub mod part9;
