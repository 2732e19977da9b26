//! A key-value store with revisions, transactions, leases and a history, as etcd has it: what a Raft of the lab replicates.
//!
//! ```
//! use etcd_store::{Answer, KvCommand, KvStore, Put, Update};
//! use framework::Application;
//!
//! let mut store = KvStore::default();
//! let put = Put { key: "k".into(), value: Some("v".into()), lease: Some(0), prev_kv: false };
//! let response = store.execute(&KvCommand::update(Update::Put(put)));
//! assert_eq!((response.revision, response.answer), (2, Answer::Put { prev_kv: None }));
//! ```

mod auth;
mod backup;
mod bytes;
mod check;
mod command;
mod keys;
mod lease;
mod read;
mod response;
mod store;
mod workload;
mod write;

pub use auth::{Auth, User};
pub use backup::Backup;
pub use bytes::Bytes;
pub use clientserver::{AmoApplication, AmoCommand, AmoResponse, Said, responses_match};
pub use command::*;
pub use keys::Change;
pub use lease::{Lease, Leases};
pub use response::*;
pub use store::KvStore;
pub use workload::{KvParser, KvWorkload};
