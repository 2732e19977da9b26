//! A server with the API of etcd on top of the Raft of lab 3: the node that is searched, simulated and deployed.
//!
//! The program that speaks gRPC is in `driver`; nothing here knows of it.

mod client;
mod lab;
pub mod members;
pub mod predicates;
pub mod queue;
mod responses;
mod server;
mod timer;

pub use client::EtcdClient;
pub use lab::{Etcd, TypedDesign, election_timeout, store_linearizable, system};
pub use server::{EtcdServer, LIMIT_MESSAGES, Optional, Replica, TAKE_SNAPSHOT};
pub use timer::Timer;
