//! Lab 4, a key-value store whose keys are divided among groups: the assignment, the nodes, and the means by which tests drive and
//! judge them.
//!
#![doc = include_str!("../README.md")]

mod careless;
mod client;
mod design;
pub mod drawn;
mod inspect;
mod lab;
mod master_server;
mod message;
mod operator;
mod picture;
pub mod predicates;
mod server;
mod timer;
mod workload;

pub use client::StoreClient;
pub use design::{Design, Handout, Layout, MessageOf, OPERATOR, SingleKeys, joins, master, server, system};
pub use inspect::Inspect;
pub use lab::ShardedStore;
pub use master_server::MasterServer;
pub use message::Message;
pub use operator::Operator;
pub use server::StoreServer;
pub use timer::{CLIENT_RETRY, Timer};
pub use workload::{MasterParser, StoreParser, StoreWorkload};

pub use shardgroup::{StoreCommand, StoreResponse};
pub use shardgroup_replica::IS_IDEAL;
pub use shardmaster::{Configuration, MasterCommand, MasterResponse, SHARDS, shard_of};

/// The context of this lab's handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;
