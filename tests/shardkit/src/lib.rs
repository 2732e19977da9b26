//! The common parts of the suites of lab 4: runs in which an operator moves shards, and the first stages of searches.
//!
//! It is **not** a harness (that is `testkit`), and has no tests of its own: the suites that use it test it.

mod churn;
mod cluster;
pub mod guided;
mod stages;

use framework::Address;
use shardedstore::{master, server};

pub use cluster::{Cluster, SOON, get, put};
pub use stages::{ALONE, asked, begun, ordered, start};

/// Returns the title of a suite. It says if the groups are the stand-in, on which a handout begins.
#[doc(hidden)]
pub fn title(step: &'static str) -> &'static str {
    if shardedstore::IS_IDEAL {
        format!("{step} (on a stand-in for your lab 3; see `cargo lab choose`)").leak()
    } else {
        step
    }
}

/// The first server of the shard master: in searches, the only one.
pub const M1: Address = master(1);
/// The first server of group 1: in searches, the only one.
pub const S11: Address = server(1, 1);
/// The first server of group 2.
pub const S21: Address = server(2, 1);
