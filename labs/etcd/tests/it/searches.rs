//! Searches of the server, with the reference and with other right designs of Raft inside.

use etcd::{EtcdServer, Replica, store_linearizable};
use etcd_raft::{Handout, Inspect, Options, RaftServer};
use framework::testing::Predicate;
use framework::testing::predicate::client_has_results;
use search::Settings;

use crate::designs::{ALL, CURT, QUIRKY};
use crate::support::{
    SERVER, assert_covered, assert_nothing_wrong, bfs, client, led, random_dfs, safety, stage,
};

/// A lease that one client holds and keeps alive, and that ends if its time is over before that.
const LEASE: &[&[&str]] = &[&["GRANT:7:5", "HOLD:7:k:v", "KEEP:7"], &["GET:k"]];

/// Searches everything that can happen within some events after a client has the lease: its time may be over at any moment, servers
/// stand for election, and messages are late or lost. Among that is the end of the lease.
fn leases_are_right<D: etcd::TypedDesign>(design: &D, depth: u32)
where
    D::Server: Replica,
{
    let start = led(design, 3, &Options::default(), LEASE);
    let held = Settings::default().goal(client_has_results(client(1), 2)).with_delivery(|d| {
        d.timers(false);
    });
    let held = stage(&start, &held);
    let depth = held.depth() + depth;
    assert_covered(&bfs(&held, &safety::<D::Server>().max_depth(depth)), depth);
    let ended = Predicate::for_each("the lease has ended", |server, node: &EtcdServer<D::Server>| {
        (server != SERVER || node.is_leader() && node.store().leases().get(7).is_none()).into()
    });
    let alone = safety::<D::Server>().goal(ended).with_delivery(|d| {
        d.timers(false).node_timers(SERVER, true);
    });
    stage(&held, &alone);
}

#[test]
fn leases_last_whoever_leads() {
    leases_are_right(&Handout, 7);
}

#[test]
fn leases_last_with_any_right_raft() {
    for variant in ALL.map(|(_, variant)| variant).iter().chain(&QUIRKY).chain([&CURT]) {
        leases_are_right(variant, 4);
    }
}

/// Random walks go further: several leaders, leases that end, crashes.
#[test]
fn leases_last_in_long_walks() {
    let start = led(&Handout, 3, &Options::default(), LEASE);
    let settings = safety::<RaftServer>().max_depth(start.depth() + 100).crashes(2).restarts(2);
    assert_nothing_wrong(&random_dfs(&start, &settings, 1, 500));
}

/// Responses are those of one store, with the same revisions, also of transactions.
#[test]
fn results_are_linearizable() {
    let clients: &[&[&str]] = &[&["PUT:k:a", "GET:k"], &["SWAP:k:a:b"]];
    let options = Options { noop: true, read_index: true, ..Options::default() };
    let start = led(&Handout, 3, &options, clients);
    let settings = safety::<RaftServer>().monitor(store_linearizable());
    let depth = start.depth() + 6;
    assert_covered(&bfs(&start, &settings.clone().max_depth(depth)), depth);
    assert_nothing_wrong(&random_dfs(&start, &settings.max_depth(start.depth() + 80), 1, 500));
}
