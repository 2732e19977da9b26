//! The nodes of this lab over another store: the root of packages that replicate something else with the same files.
//!
//! Such a package has no sources of its own. Its manifest names this file, and gives the name `clientserver` to a crate with another
//! store, as `labs/raft/src/replicated.rs` explains.

mod client;
mod inspect;
mod message;
mod server;
mod timer;

pub use client::PaxosClient;
pub use inspect::{Inspect, SlotStatus};
pub use message::*;
pub use server::PaxosServer;
pub use timer::{CLIENT_RETRY, HEARTBEAT_INTERVAL, LEADER_TIMEOUT, Timer};

/// The context of these nodes' handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;

/// Whether this is lab 4's stand-in for a replicated log.
pub const IS_IDEAL: bool = false;

/// A server of a group.
pub type Replica = PaxosServer;

/// A client of a group.
pub type ReplicaClient = PaxosClient;

/// Returns the members that a store names: `None`, because these stores have no place for them, and so the groups never change.
pub fn members(_: &clientserver::KvStore) -> Option<std::collections::BTreeSet<framework::Address>> {
    None
}

/// Creates a server of the group `servers`, which includes it, that has never run.
pub fn replica(servers: Vec<framework::Address>) -> Replica {
    Replica::new(servers)
}

/// Returns whether a server leads, as far as it knows. The others ignore commands.
pub fn leads(replica: &Replica) -> bool {
    replica.leads()
}

/// Returns the place in the log of the last command that a server has executed; 0 before the first.
pub fn last_executed(replica: &Replica) -> u64 {
    replica.last_executed()
}

/// Returns whether a server has slots that it has not executed. After a restart, these may be some that it had executed before.
pub fn is_behind(replica: &Replica) -> bool {
    Inspect::last_executed(replica) < Inspect::last_non_empty(replica)
}

/// Returns whether a leader needs a new command to finish the log of its predecessor. Only Raft's does.
pub fn awaits_command(_: &Replica) -> bool {
    false
}

/// Returns the store of a server, as of that command.
pub fn store(replica: &Replica) -> &clientserver::KvStore {
    replica.store()
}
