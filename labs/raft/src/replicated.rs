//! The nodes of this lab over another store: the root of packages that replicate something else with the same files.
//!
//! Such a package has no sources of its own. Its manifest names this file and gives the name `clientserver` to a crate with another store:
//!
//! ```toml
//! [lib]
//! path = "../../raft/src/replicated.rs"
//! test = false
//! doctest = false
//!
//! [dependencies]
//! clientserver = { package = "etcd-store", path = "../store" }
//! ```
//!
//! That crate exports the store as `KvStore`, its commands as `KvCommand` and its responses as `KvResponse`, and `AmoApplication`,
//! `AmoCommand` and `AmoResponse` of lab 1. Commands that only read are variants with the name `Get { .. }`, as in lab 1.
//!
//! `labs/paxos` has such a file, too. What is below has the same names there, so that one line of a manifest, the path above, decides which
//! of the two replicates.

mod admin;
mod client;
mod configuration;
#[path = "../course/adapter/handout.rs"]
mod course;
#[path = "../course/design/mod.rs"]
mod design;
mod inspect;
mod message;
mod options;
mod server;
mod timer;

pub use admin::{AdminCommand, AdminParser, AdminReply, AdminRequest, AdminResponse, AdminWorkload};
pub use client::RaftClient;
pub use configuration::Configuration;
pub use course::{AdminClient, Handout};
pub use design::{Design, Reconfigurable, Timeouts, add_servers, server_addresses, system};
pub use inspect::{EntryKind, EntryView, Inspect, Role, SnapshotView};
pub use message::*;
pub use options::Options;
pub use server::RaftServer;
pub use timer::{CLIENT_RETRY, ELECTION_TIMEOUT, HEARTBEAT_INTERVAL, Timer};

/// The context of these nodes' handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;

/// Whether this is lab 4's stand-in for a replicated log.
pub const IS_IDEAL: bool = false;

/// A server of a group.
pub type Replica = RaftServer;

/// A client of a group.
pub type ReplicaClient = RaftClient;

/// Creates a server of the group `servers`, which includes it, that has never run.
pub fn replica(servers: Vec<framework::Address>) -> Replica {
    Replica::new(servers, Options::default())
}

/// Returns whether a server leads, as far as it knows. The others ignore commands.
pub fn leads(replica: &Replica) -> bool {
    replica.role() == Role::Leader
}

/// Returns the place in the log of the last command that a server has executed; 0 before the first.
pub fn last_executed(replica: &Replica) -> u64 {
    replica.last_applied()
}

/// Returns the store of a server, as of that command.
pub fn store(replica: &Replica) -> &clientserver::KvStore {
    replica.store()
}

/// Returns whether a server has entries that it has not executed. After a restart, these may be some that it had executed before.
pub fn is_behind(replica: &Replica) -> bool {
    replica.last_applied() < Inspect::last_index(replica)
}

/// Returns whether a leader has entries of earlier terms that it can commit only together with a new command. (Section 5.4.2)
pub fn awaits_command(replica: &Replica) -> bool {
    let last = Inspect::last_index(replica);
    leads(replica)
        && Inspect::commit_index(replica) < last
        && Inspect::entry(replica, last).is_some_and(|entry| entry.term < Inspect::current_term(replica))
}
