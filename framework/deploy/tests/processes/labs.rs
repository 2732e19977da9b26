//! All labs run as they are, and what goes wrong is said in a sentence.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::net::TcpListener;
use std::thread;
use std::time::{Duration, Instant};

use clientserver::ClientServer;
use deploy::{Cluster, replay};
use framework::Address;
use framework::testing::{AnyNode, Lab, LabOptions};
use paxos::Paxos;
use pingpong::PingPong;
use primarybackup::PrimaryBackup;
use raft::Raft;
use shardedstore::ShardedStore;

use crate::arena::{Arena, last_words};

/// Longer than anything takes on the slowest machine.
const LONG: Duration = Duration::from_secs(60);

/// Sends a command as `cargo lab ask` does, and returns the response.
fn ask(cluster: &Cluster, lab: &dyn Lab, command: &str) -> String {
    let workload = Some(LabOptions::quoted(command));
    let options = LabOptions { clients: Some(1), workload, ..cluster.plan().options.clone() };
    let system = lab.scenario(&options).unwrap().system;
    let workers = system.nodes().filter(|(_, node)| node.as_worker().is_some()).map(|(_, node)| node.boxed());
    let mut clients = cluster.clients(workers.collect::<Vec<Box<dyn AnyNode>>>()).unwrap();
    let begun = Instant::now();
    clients.run_until(|clients| clients.are_done() || begun.elapsed() > LONG).unwrap();
    clients.names().flat_map(|name| clients.results(name)).collect()
}

pub(crate) fn all_labs_answer() {
    let (command, response) = ("APPEND:k-1:a,b", r#"AppendResult { value: "a,b" }"#);
    let labs: [(&dyn Lab, &str, &str, &[&str]); 6] = [
        (&PingPong, "100 %, or more", r#"Pong("100 %, or more")"#, &["server1"]),
        (&ClientServer, command, response, &["server1"]),
        (&PrimaryBackup, command, response, &["viewserver"]),
        (&Paxos, command, response, &[]),
        (&Raft, command, response, &[]),
        (&ShardedStore, command, response, &[]),
    ];
    for (lab, command, response, forgetful) in labs {
        let mut arena = Arena::start(lab, None);
        let answer = ask(&arena.cluster, lab, command);
        assert!(answer.contains(response), "{}: {answer}", lab.name());
        // The answer needed only a majority of one group, so other servers may have had nothing to persist yet.
        let begun = Instant::now();
        while !arena.cluster.without_durable_state().is_ok_and(|found| found.len() <= forgetful.len())
            && begun.elapsed() < LONG
        {
            thread::sleep(Duration::from_millis(10));
        }
        arena.cluster.stop();
        let found = arena.cluster.without_durable_state().unwrap();
        assert_eq!(found.iter().map(Address::to_string).collect::<Vec<_>>(), forgetful, "{}", lab.name());
    }
}

pub(crate) fn a_cluster_goes_on_where_it_was() {
    let mut arena = Arena::start(&Raft, Some(3));
    assert_eq!(ask(&arena.cluster, &Raft, "PUT:k:v"), "PutOk");
    arena.cluster.stop();
    assert!(arena.nodes().into_iter().all(|node| arena.cluster.process(node).is_none()));
    let arena = arena.started();
    assert_eq!(ask(&arena.cluster, &Raft, "GET:k"), r#"GetResult { value: "v" }"#);
    // Another process sees the same cluster.
    leader(&mut Cluster::open(arena.path()).unwrap());
}

/// The first spare turns on the no-op entry of the other servers.
pub(crate) fn a_cluster_without_spares_gets_one_and_replays() {
    let mut arena = Arena::start(&Raft, Some(1));
    assert_eq!(ask(&arena.cluster, &Raft, "PUT:k:v"), "PutOk");
    arena.cluster.stop();
    let mut options = arena.cluster.plan().options.clone();
    options.own.insert("spare".to_owned(), "1".to_owned());
    arena.cluster.grow(&Raft, options).unwrap();
    let mut arena = arena.started();
    assert_eq!(ask(&arena.cluster, &Raft, "GET:k"), r#"GetResult { value: "v" }"#);
    arena.replay(&Raft);
}

/// Each machine has a folder of its own, and sees the others only through the network.
pub(crate) fn several_machines_run_one_cluster() {
    let program = env::current_exe().unwrap();
    let own = Raft.options().into_iter().map(|own| (own.name.to_owned(), own.default.to_owned()));
    let options = LabOptions { servers: Some(3), own: own.collect(), ..LabOptions::default() };
    // The ports stay reserved until all are known.
    let listeners = [1, 2, 3].map(|i| (Address::server(i), TcpListener::bind("127.0.0.1:0").unwrap()));
    let hosts: BTreeMap<Address, String> = listeners
        .iter()
        .map(|(node, listener)| (*node, listener.local_addr().unwrap().to_string()))
        .collect();
    drop(listeners);
    let folders = tempfile::tempdir().unwrap();
    let mut machines: Vec<(Address, Cluster)> = Vec::new();
    for node in hosts.keys() {
        let folder = folders.path().join(format!("machine-of-{node}"));
        Cluster::join(&folder, &Raft, options.clone(), &program, hosts.clone(), *node).unwrap();
        let mut machine = Cluster::open(&folder).unwrap();
        machine.start(*node, true).unwrap();
        machines.push((*node, machine));
    }
    leader(&mut machines[0].1);
    assert_eq!(ask(&machines[1].1, &Raft, "PUT:k:v"), "PutOk");
    // A cluster from before an option existed continues with its default, and with no other value. It may have one that is gone.
    let (older, node) = (folders.path().join("older"), Address::server(1));
    let join =
        |options: &LabOptions| Cluster::join(&older, &Raft, options.clone(), &program, hosts.clone(), node);
    let mut changed = options.clone();
    changed.own.remove("lease");
    changed.own.insert("steps".to_owned(), "false".to_owned());
    join(&changed).unwrap();
    join(&options).unwrap();
    assert_eq!(Cluster::open(&older).unwrap().plan().cluster, machines[0].1.plan().cluster);
    changed.own.insert("lease".to_owned(), "true".to_owned());
    assert!(matches!(join(&changed), Err(deploy::ClusterError::OtherCluster { .. })));
    // A machine is gone. The others still answer, and know only that it does not.
    let (gone, machine) = &mut machines[0];
    machine.kill(*gone);
    let gone = *gone;
    assert_eq!(ask(&machines[2].1, &Raft, "GET:k"), r#"GetResult { value: "v" }"#);
    let problem = machines[1].1.status(gone).unwrap_err();
    assert!(problem.starts_with("it does not answer: "), "{problem}");
    // Afterwards the folders of the nodes come together, and the run is checked as one.
    for (node, machine) in &mut machines {
        machine.kill(*node);
    }
    let all = machines[0].1.run();
    for (node, machine) in &machines[1..] {
        fs::rename(machine.run().join(node.to_string()), all.join(node.to_string())).unwrap();
    }
    let scenario = Raft.scenario(&machines[0].1.plan().options).unwrap();
    let replayed = replay::replay(all, &Raft, &scenario, &replay::Settings::default()).unwrap();
    assert!(replayed.finding.is_none() && replayed.events > 0, "{:?}", replayed.finding);
}

/// Waits until exactly one node says that it leads, and returns it.
pub(crate) fn leader(cluster: &mut Cluster) -> Address {
    let nodes: Vec<Address> = cluster.plan().nodes.keys().copied().collect();
    let begun = Instant::now();
    loop {
        let leaders =
            nodes.iter().filter(|node| cluster.status(**node).is_ok_and(|status| status.ready == Some(true)));
        if let [leader] = leaders.collect::<Vec<_>>()[..] {
            return *leader;
        }
        assert!(begun.elapsed() < LONG, "no leader within {LONG:?}");
        thread::sleep(Duration::from_millis(10));
    }
}

pub(crate) fn problems_are_sentences() {
    let mut arena = Arena::start(&Raft, Some(3));
    let node = arena.nodes()[0];
    // Another program has the port.
    arena.cluster.kill(node);
    let host = arena.cluster.plan().nodes[&node].clone();
    let taken = TcpListener::bind(&host).unwrap();
    arena.cluster.start(node, true).unwrap();
    let problem = arena.cluster.wait_until_ready(LONG).unwrap_err().to_string();
    let expected = format!("server1 does not run: server1 cannot listen on {host}: Address already in use");
    assert!(problem.starts_with(&expected), "{problem}");
    drop(taken);
    // The disk is lost.
    let folder = arena.path().join("server1");
    fs::rename(&folder, arena.path().join("elsewhere")).unwrap();
    let problem = arena.cluster.start(node, true).unwrap_err().to_string();
    assert!(problem.starts_with("the disk of server1 is lost: `"), "{problem}");
    // Somebody replaces it by an empty one; but the others remember.
    fs::create_dir(&folder).unwrap();
    arena.cluster.start(node, true).unwrap();
    let problem = last_words(&mut arena.cluster, node);
    assert!(
        problem.starts_with("server1 has lost some of what it had saved: its disk knows of 0 starts"),
        "{problem}"
    );
}
