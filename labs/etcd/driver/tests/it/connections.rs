//! No client takes a server down, or the other calls of its connection.

use std::net::TcpStream;
use std::time::Duration;

use etcd_api::{self as api, rpc};
use framework::Address;
use framework::testing::Lab;
use rustix::process::{Pid, Signal, kill_process};
use tokio::task::JoinSet;

use crate::{Group, Open, get, http, post, put, until, watch_of, with_open_files};

/// Starts one server that may open 256 files.
fn cramped() -> Group {
    let group = Group::empty(etcd_bench::free_ports(1).start);
    let up = format!("up --detach --servers 1 --record-limit 1M --client-port {} --dir", group.port);
    let output = with_open_files(256).args(up.split(' ')).arg(group.folder.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    group
}

#[tokio::test]
async fn clients_of_the_peer_port_leave_descriptors_and_free_their_places() {
    let group = cramped();
    let cluster = group.cluster();
    let system = etcd::Etcd.scenario(&cluster.plan().options).unwrap().system;
    let (_, worker) = system.nodes().find(|(_, node)| node.as_worker().is_some()).unwrap();
    let clients: Vec<_> = (0..90).map(|_| cluster.clients(vec![worker.boxed()]).unwrap()).collect();
    until("one is refused", async || {
        group.log(1).contains("clients have all 8 connections of the peer port")
    })
    .await;
    for _ in 0..20 {
        put(&group.client(1), "k", vec![7; 200_000]).await.unwrap();
    }
    until("the peer port answers", async || group.output(&["status"]).status.success()).await;
    drop(clients);
    group.run(&["ask", "--timeout", "60s", "PUT:k:v"]);
    assert!(!group.log(1).contains("open files"), "{}", group.log(1));
}

#[tokio::test]
async fn idle_connections_leave_descriptors_for_the_disk_and_for_others() {
    let group = cramped();
    let client = group.client(1);
    put(&client, "k", "v").await.unwrap();
    let peer_port = group.cluster().plan().nodes[&Address::server(1)].clone();
    let _idle: Vec<_> = [(group.host(1), 200), (peer_port, 100)]
        .iter()
        .flat_map(|(host, count)| (0..*count).map(move |_| TcpStream::connect(host).unwrap()))
        .collect();
    // Each few of these begin a new log file.
    for _ in 0..20 {
        put(&client, "k", vec![7; 200_000]).await.unwrap();
    }
    assert_eq!(http(&group.host(1), "GET /health", "", "").0, 200);
    until("the peer port answers", async || group.output(&["status"]).status.success()).await;
    let log = group.log(1);
    assert!(log.contains("clients have all 106 connections") && !log.contains("open files"), "{log}");
}

#[tokio::test]
async fn thousands_of_renewals_on_one_stream_are_answered_in_order() {
    let group = Group::up("--servers 1");
    post(&group.host(1), "", "lease/grant", r#"{"ID":7,"TTL":600}"#);
    let mut stream = Open::new(&group.client(1), rpc::LEASE_KEEP_ALIVE).await;
    for id in 1..=4000 {
        stream.requests.send(api::LeaseKeepAliveRequest { id }).unwrap();
        // One frame for each, as etcd's client sends them.
        tokio::task::yield_now().await;
    }
    for id in 1..=4000 {
        let response = stream.next().await.unwrap();
        assert_eq!((response.id, response.ttl), (id, if id == 7 { 600 } else { 0 }));
    }
}

#[tokio::test]
async fn a_watch_outlives_the_calls_that_time_out_during_a_pause() {
    let group = Group::up("--servers 1");
    let client = group.client(1);
    let mut watch = Open::new(&client, rpc::WATCH).await;
    watch.ask(watch_of("k", 0)).await;
    let process = Pid::from_raw(group.cluster().process(Address::server(1)).unwrap()).unwrap();
    kill_process(process, Signal::STOP).unwrap();
    let mut calls = JoinSet::new();
    for _ in 0..500 {
        let client = client.clone().with_timeout(Duration::from_millis(500));
        calls.spawn(async move { get(&client, "k", 0).await });
    }
    let answers = calls.join_all().await;
    kill_process(process, Signal::CONT).unwrap();
    assert!(answers.iter().all(Result::is_err));
    put(&client, "k", "v").await.unwrap();
    assert_eq!(watch.next().await.unwrap().events.len(), 1);
}

#[tokio::test]
async fn watches_that_require_a_leader_outlast_a_slow_election() {
    let group = Group::up("--servers 2 --election-timeout 1000-2000");
    let [leader, ..] = group.roles().await;
    let client = group.client(3 - leader).requiring_leader();
    let mut open = Open::new(&client, rpc::WATCH).await;
    open.ask(watch_of("k", 0)).await;
    group.kill(leader);
    // Longer than the patience with the default timeout.
    tokio::time::sleep(Duration::from_secs(4)).await;
    group.start(leader).await;
    let mut new = Open::new(&group.client(leader).requiring_leader(), rpc::WATCH).await;
    new.ask(watch_of("k", 0)).await;
    put(&client, "k", "v").await.unwrap();
    for mut watch in [open, new] {
        assert_eq!(watch.next().await.unwrap().events.len(), 1);
    }
}
