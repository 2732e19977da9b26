// INSTRUCTOR ONLY
//! The stand-in for lab 3, over the store of lab 1: no package of the workspace is built on it by default.

#[expect(dead_code, unreachable_pub, reason = "it is the root of a library")]
#[path = "../group-replica/ideal/src/replicated.rs"]
mod ideal;

use clientserver::{append_same_key_workload, appends_linearizable};
use framework::Address;
use framework::testing::System;
use framework::testing::predicate::clients_done;
use search::{Query, Settings, State, Verdict};

#[test]
fn clients_get_linearizable_results_although_the_leader_restarts() {
    let servers = vec![Address::server(1), Address::server(2)];
    let mut system = System::new();
    for server in &servers {
        system.add(*server, ideal::replica(servers.clone())).unwrap();
    }
    for client in [1, 2].map(Address::client) {
        system
            .add_client(client, ideal::ReplicaClient::new(servers.clone()), append_same_key_workload(1))
            .unwrap();
    }
    let start = State::initial(&system).unwrap();
    let mut settings = Settings { monitors: vec![appends_linearizable()], ..Settings::default() };
    settings.faults.crashes(1).restarts(1);
    let verdict = |settings: &Settings| Query::new(settings.clone()).run(&start).unwrap().results.verdict;
    assert_eq!(verdict(&settings), Verdict::Exhausted);
    settings.goals.push(clients_done());
    assert!(matches!(verdict(&settings), Verdict::GoalFound { .. }));
}
