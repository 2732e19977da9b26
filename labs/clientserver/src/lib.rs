//! Lab 1, a key-value store behind a server that executes every command exactly once: the assignment, the
//! store, the nodes, and what tests use to drive and to judge them.
//!
#![doc = include_str!("../README.md")]

mod amo;
mod client;
mod clients;
mod drawn;
mod kvstore;
mod lab;
mod message;
mod predicates;
mod responses;
mod server;
mod situations;
mod timer;
mod workload;

pub use amo::{AmoApplication, AmoCommand, AmoResponse};
pub use client::SimpleClient;
pub use clients::{DEFAULT_WORKLOAD, LabClients, commands_by_client};
pub use drawn::{client_options, drawn_clients, small_clients};
pub use kvstore::{KvCommand, KvResponse, KvStore};
pub use lab::ClientServer;
pub use message::Message;
pub use predicates::{Appends, appends_linearizable, store_linearizable, store_specification};
pub use responses::{Said, responses_linearizable, responses_match};
pub use server::SimpleServer;
pub use situations::{MemberChange, delivers_snapshot, observe_request};
pub use timer::{CLIENT_RETRY, ClientTimer};
pub use workload::{
    KvParser, KvWorkload, append_append_get, append_different_key_workload, append_same_key_workload,
    different_keys_infinite_workload, put_append_get_workload, put_get_workload, put_workload,
    simple_workload,
};

/// The context of this lab's handlers, with which they send messages and set timers.
pub type Context = framework::Context<Message, ClientTimer>;
