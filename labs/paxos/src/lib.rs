//! Lab 3, a key-value store replicated by Paxos: the assignment, the nodes, and the means by which tests drive and judge them.
//!
#![doc = include_str!("../README.md")]

// This crate is compiled without the standard library's slow debug assertions. Your own are still checked.
#[macro_use]
extern crate paxos_course;

mod client;
mod message;
mod server;
pub mod synod;
mod timer;

// The course's code that names your types. The rest is in `paxos_course`, which also compiles `inspect.rs` and `members.rs`.
#[path = "../course/adapter.rs"]
mod course;
use paxos_course::inspect;

pub use client::PaxosClient;
pub use course::{Handout, Paxos, install};
pub use message::*;
pub use paxos_course::{
    Design, Inspect, Installable, Installed, MEMBERS, PaxosLab, Reconfigurable, SlotStatus, changing_system,
    drawn, members, predicates, summary, system,
};
pub use server::PaxosServer;
pub use timer::{CLIENT_RETRY, HEARTBEAT_INTERVAL, LEADER_TIMEOUT, Timer};

/// The context of this lab's handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;
// BEGIN INSTRUCTOR ONLY

#[cfg(test)]
mod profile_tests {
    use std::hint::black_box;

    #[test]
    #[should_panic = "checked"]
    fn a_debug_assertion_is_checked() {
        debug_assert!(black_box(false), "checked");
    }

    #[test]
    #[should_panic = "overflow"]
    fn so_is_arithmetic() {
        black_box(black_box(0_u64) - 1);
    }
}
// END INSTRUCTOR ONLY
