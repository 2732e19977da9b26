//! The common parts of the suites of lab 4: runs in which an operator moves shards, and the first stages of searches.
//!
//! It is **not** a harness (that is `testkit`), and has no tests of its own: the suites that use it test it.

mod churn;
mod cluster;
pub mod guided;
mod stages;

use format::Choice;
use framework::Address;
use shardedstore::{master, server};
use testkit::Part;

pub use cluster::{Cluster, SOON, get, put};
pub use stages::{ALONE, asked, begun, ordered, start};

/// Returns a suite without tests. On the stand-in, where a handout begins, it has points only if the graders use that too.
#[doc(hidden)]
pub fn part(target: &'static str, title: &'static str) -> Part {
    const MANIFEST: &[u8] = include_bytes!("../../../../labs/shardedstore/group-replica/Cargo.toml");
    if !shardedstore::IS_IDEAL {
        return Part::new(target, "shardedstore", title);
    }

    let part = Part::new(target, "shardedstore", format!("{title} (on a stand-in for your lab 3)").leak());
    let choice = Choice::of("labs/shardedstore/group-replica/Cargo.toml", MANIFEST);
    if choice.is_some_and(|choice| choice.ideal_earns_points()) {
        return part;
    }
    part.ungraded(
        "These results earn no points: graders use your lab 3, not the stand-in. Run `cargo lab choose raft` (or `paxos`), and test again.",
    )
}

/// The first server of the shard master: in searches, the only one.
pub const M1: Address = master(1);
/// The first server of group 1: in searches, the only one.
pub const S11: Address = server(1, 1);
/// The first server of group 2.
pub const S21: Address = server(2, 1);
