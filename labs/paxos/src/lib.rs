//! Lab 3, a key-value store replicated by Paxos: the assignment, the nodes, and the means by which tests drive and judge them.
//!
#![doc = include_str!("../README.md")]

mod client;
mod design;
pub mod drawn;
mod inspect;
mod lab;
mod members;
mod message;
pub mod predicates;
mod server;
pub mod synod;
mod timer;

pub use client::PaxosClient;
#[doc(hidden)]
pub use design::erased::ErasedDesign;
pub use design::{Design, Handout, Reconfigurable, changing_system, system};
pub use inspect::{Inspect, SlotStatus};
pub use lab::{Paxos, summary};
pub use members::{MEMBERS, members};
pub use message::*;
pub use server::PaxosServer;
pub use timer::{CLIENT_RETRY, HEARTBEAT_INTERVAL, LEADER_TIMEOUT, Timer};

/// The context of this lab's handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;
