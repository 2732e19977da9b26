//! The findings in `openraft` 0.9.26, on plain tokio. Each test passes while its finding exists; the last passes unless a write is lost.

mod cluster;

use std::collections::BTreeSet;

use cluster::{Cluster, Route, Rpc, wait};
use openraft::EmptyNode;

fn without(node: u64) -> impl Fn(Rpc) -> Route + Send {
    move |rpc| if rpc.from == node || rpc.to == node { Route::Cut } else { Route::Open }
}

#[tokio::test(start_paused = true)]
async fn the_last_voter_never_learns_that_it_is() {
    let cluster = Cluster::start().await;
    // The joint entry has index 2, and the final one 3.
    cluster.route(|rpc| if rpc.to == 3 && rpc.last_entry >= Some(3) { Route::Cut } else { Route::Open });
    let leader = cluster.raft(1);
    tokio::spawn(async move { leader.change_membership(BTreeSet::from([3]), true).await });
    wait(20).await;
    cluster.route(without(3));
    wait(2_000).await;

    cluster.route(|_| Route::Open);
    wait(120_000).await;
    assert_eq!([1, 2, 3].map(|id| cluster.leads(id)), [false; 3]);
    assert!([1, 2, 3].iter().all(|id| cluster.is_running(*id)));
}

#[tokio::test(start_paused = true)]
async fn a_deposed_leader_sends_entries_with_a_gap() {
    let cluster = Cluster::start().await;
    for id in 1..=3 {
        cluster.raft(id).runtime_config().elect(false);
    }
    cluster.route(without(2));
    cluster.raft(1).client_write(1).await.unwrap();
    wait(200).await;

    // Server 3 takes over, while server 1 still retries entries 2 and 3 for server 2.
    cluster.route(|_| Route::Cut);
    let old = cluster.raft(1);
    tokio::spawn(async move { old.client_write(2).await });
    cluster.raft(3).trigger().elect().await.unwrap();
    wait(900).await;
    cluster.route(without(2));
    cluster.raft(1).wait(None).metrics(|now| !now.state.is_leader(), "deposed").await.unwrap();
    cluster.raft(1).trigger().snapshot().await.unwrap();
    wait(10).await;
    assert!(cluster.is_running(2));

    cluster.route(|_| Route::Open);
    wait(5_000).await;
    assert!(!cluster.is_running(2));
}

#[tokio::test(start_paused = true)]
async fn a_crash_between_the_purge_and_the_install_stops_the_server() {
    let cluster = Cluster::start().await;
    cluster.raft(3).runtime_config().elect(false);
    cluster.route(without(3));
    cluster.raft(1).client_write(1).await.unwrap();
    wait(100).await;
    cluster.raft(1).trigger().snapshot().await.unwrap();
    wait(2_000).await;

    cluster.route(|_| Route::Open);
    let disk = cluster.disk_before_install(3).await;
    assert!(disk.purged > disk.machine.last_log_id, "the log is purged, and the snapshot not yet installed");
    cluster.raft(3).shutdown().await.unwrap();
    cluster.route(without(1));
    let restarted = tokio::spawn(cluster.clone().boot(3, disk)).await;
    wait(5_000).await;
    assert!(restarted.is_err() || !cluster.is_running(3));
}

#[tokio::test(start_paused = true)]
async fn a_removed_leader_fails_an_assertion_at_the_next_change() {
    let cluster = Cluster::start().await;
    cluster.raft(1).change_membership(BTreeSet::from([2, 3]), false).await.unwrap();
    assert!(cluster.is_running(1));
    let _no_answer = cluster.raft(1).add_learner(1, EmptyNode {}, false).await;
    wait(100).await;
    assert_eq!(cluster.is_running(1), !cfg!(debug_assertions));
}

/// Fails with 0.9.14.
#[tokio::test(start_paused = true)]
async fn a_candidate_without_an_acknowledged_write_loses() {
    let cluster = Cluster::start().await;
    // The leader hears of the candidate's vote from a rejected append, before it gets the request.
    cluster.route(|rpc| match rpc {
        Rpc { from: 3, .. } => Route::Slow(100),
        Rpc { to: 3, .. } => Route::Slow(30),
        _ => Route::Open,
    });
    cluster.raft(1).client_write(1).await.unwrap();
    cluster.raft(3).trigger().elect().await.unwrap();
    wait(110).await;
    assert!(!cluster.leads(3), "server 3 leads without the write");
}
