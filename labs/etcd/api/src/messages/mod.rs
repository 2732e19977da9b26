//! The messages of etcd's API, version 3: the same names and field numbers as in its `.proto` files, whose comments explain each field.
#![expect(missing_docs, reason = "the fields are those of etcd's reference of the API, by the same names")]

mod auth;
mod cluster;
mod election;
mod health;
mod kv;
mod lease;
mod lock;
mod maintenance;
mod watch;

pub use auth::*;
pub use cluster::*;
pub use election::*;
pub use health::*;
pub use kv::*;
pub use lease::*;
pub use lock::*;
pub use maintenance::*;
pub use watch::*;
