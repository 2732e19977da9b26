//! This lab beside a real etcd: the same commands and requests have the same effects and answers, but for ids and times.
//!
//! ```sh
//! cargo test -p etcd-driver --test comparison                                  # sessions of `etcdctl`, and some random requests
//! cargo test -p etcd-driver --test comparison -- --ignored                     # 100,000 random requests, and etcd beside itself
//! ```
//!
//! On 2026-12-23, 100,000 random requests had equal answers, in 51 minutes beside other work, with their files
//! in memory (`TMPDIR=/dev/shm`).
//!
//! The tests need `etcd` and `etcdctl`, which Debian has in its packages `etcd-server` and `etcd-client`, and are skipped where these
//! are missing. If the variable `CI` is set, they fail instead.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod clients;
mod random;
mod session;

use std::env;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_api::Client;
use etcd_bench::{Group, GroupError};

/// Three servers of this lab. They wait for their leader as long as those of etcd do, so that it stays the same on a busy machine.
fn lab() -> Group {
    let program = Path::new(env!("CARGO_BIN_EXE_etcd-driver"));
    let options = ["--election-timeout", "1000-2000"];
    Group::of_lab(program, &env::temp_dir(), 3, &options).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the index of the leader, as soon as there is one.
async fn leader(client: &Client) -> usize {
    let begun = Instant::now();
    loop {
        match client.find_leader().await {
            Some(leader) => return leader,
            None => assert!(
                begun.elapsed() < Duration::from_secs(60),
                "the group has been without a leader for a minute"
            ),
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Three servers of the real etcd; `None` where it is missing.
fn etcd() -> Option<Group> {
    match Group::of_etcd(&env::temp_dir(), 3) {
        Ok(group) => Some(group),
        Err(error @ GroupError::NoEtcd) => {
            etcd_bench::skip_test(error);
            None
        }
        Err(error) => panic!("{error}"),
    }
}
