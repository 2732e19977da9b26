//! Limits on the history, the store, the recording and messages.

use std::time::{Duration, Instant};
use std::{env, fs};

use etcd_api::{self as api, ApiError, rpc};
use etcd_store::{KvCommand, Query};
use tokio::task::JoinSet;

use crate::{Group, Open, get, http, post, put, until, watch_of};

fn disk(group: &Group, server: u16) -> u64 {
    let files = fs::read_dir(group.path(&format!("server{server}"))).unwrap();
    files.filter_map(|file| file.ok()?.metadata().ok()).map(|file| file.len()).sum()
}

#[tokio::test]
async fn a_full_store_raises_its_alarm_and_recovers() {
    let group = Group::up("--servers 1 --quota-backend-bytes 35000");
    let (client, host) = (group.client(1), group.host(1));
    for _ in 0..3 {
        put(&client, "k", [0; 10_000]).await.unwrap();
    }
    assert_eq!(ApiError::NO_SPACE, put(&client, "k", [0; 10_000]).await.unwrap_err());
    assert_eq!(ApiError::NO_SPACE, put(&client, "k", "").await.unwrap_err());
    assert_eq!(
        ["GET /health", "GET /health?exclude=NOSPACE"].map(|page| http(&host, page, "", "").0),
        [503, 200]
    );
    assert_eq!(group.status(1).await.db_size, 3 * 10_033);

    let periodic = ["up", "--detach", "--auto-compaction-retention", "200ms"];
    group.fails(&periodic, "first run `cargo lab down");
    group.run(&["down"]);
    group.run(&periodic);
    until("it has compacted", async || group.status(1).await.db_size == 10_033).await;
    post(&host, "", "maintenance/alarm", r#"{"action":"DEACTIVATE","memberID":1,"alarm":"NOSPACE"}"#);
    put(&group.client(1), "k", [0; 10_000]).await.unwrap();
}

#[tokio::test]
async fn a_few_large_values_do_not_fill_the_disk() {
    let group = Group::up(
        "--servers 1 --record-limit 8M --auto-compaction-mode revision --auto-compaction-retention 1",
    );
    let client = group.client(1);
    // The bound on the disk is a multiple of the store, which grows by one round before it is compacted.
    for _ in 0..32 {
        let mut last = 0;
        for _ in 0..3 {
            last = put(&client, "k", vec![7; 1 << 20]).await.unwrap();
        }
        until("it has compacted", async || get(&client, "none", last - 2).await.is_err()).await;
        get(&client, "none", last - 1).await.unwrap();
    }
    assert!(group.replay().contains("oldest checkpoint"));
    assert!(disk(&group, 1) < 96 << 20, "{} bytes of the 192 MiB that were logged", disk(&group, 1));
    group.run(&["up", "--detach"]);
    assert_eq!(get(&group.client(1), "k", 0).await.unwrap()[0].version, 96);
}

#[tokio::test]
async fn a_follower_catches_up_and_asks_the_leader_about_leases() {
    let group = Group::up("--election-timeout 1000-2000");
    let [leader, follower, _] = group.roles().await;
    post(&group.host(leader), "", "lease/grant", r#"{"ID":7,"TTL":600}"#);
    let (granted, term) = (Instant::now(), group.status(leader).await.raft_term);
    group.kill(follower);
    for _ in 0..6 {
        put(&group.client(leader), "k", vec![7; 1 << 20]).await.unwrap();
    }
    tokio::time::sleep_until((granted + Duration::from_secs(2)).into()).await;
    group.start(follower).await;
    let client = group.client(follower);
    let mut watch = Open::new(&client, rpc::WATCH).await;
    assert_eq!(
        watch.ask(watch_of("k", 0)).await.header.unwrap().revision,
        7,
        "a watch from now has no old events"
    );
    let passed = granted.elapsed().as_secs().cast_signed();
    let left = client
        .call(rpc::LEASE_TIME_TO_LIVE, api::LeaseTimeToLiveRequest { id: 7, keys: false })
        .await
        .unwrap()
        .ttl;
    assert!(left < 600 - passed, "{left}");
    assert_eq!(group.status(leader).await.raft_term, term);
    group.replay();
}

#[tokio::test]
async fn a_follower_installs_a_snapshot_of_many_chunks() {
    let group = Group::up("--election-timeout 1000-2000 --snapshot-every 8 --pipelining false");
    let [leader, follower, _] = group.roles().await;
    let term = group.status(leader).await.raft_term;
    group.kill(follower);
    for i in 0..10 {
        put(&group.client(leader), &format!("k{i}"), vec![i; 1 << 20]).await.unwrap();
    }
    group.start(follower).await;
    let applied = group.status(leader).await.raft_applied_index;
    until("it has caught up", async || group.status(follower).await.raft_applied_index >= applied).await;
    let hash = |server| post(&group.host(server), "", "maintenance/hash", "")["hash"].as_u64().unwrap();
    assert_eq!(hash(follower), hash(leader));
    assert_eq!(group.status(leader).await.raft_term, term);
    group.replay();
}

/// The bytes of a server's durable state, as its newest log has it.
fn durable(group: &Group, server: u16) -> usize {
    let logs = deploy::logs(group.folder.path()).unwrap();
    let mut log = deploy::LogReader::open(logs[&framework::Address::server(server)].last().unwrap()).unwrap();
    log.by_ref().for_each(drop);
    log.durable().unwrap().len()
}

#[tokio::test]
async fn large_responses_do_not_stay_in_snapshots() {
    let group = Group::up("--servers 1");
    let (client, mut calls) = (group.client(1), JoinSet::new());
    put(&client, "k", vec![7; 100_000]).await.unwrap();
    for i in 0..40 {
        let put = api::OpRequest::Put(api::PutRequest { key: vec![b'k', i], ..Default::default() });
        let all = api::RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
        let success = [put, api::OpRequest::Range(all)].map(|op| api::RequestOp { request: Some(op) }).into();
        let client = client.clone();
        calls.spawn(async move {
            client.call(rpc::TXN, api::TxnRequest { success, ..Default::default() }).await.unwrap()
        });
    }
    calls.join_all().await;
    // The next process does not know which responses this one has left.
    group.kill(1);
    group.run(&["up", "--detach"]);
    post(&group.host(1), "", "kv/deleterange", r#"{"key":"aw==","range_end":"bA==","prev_kv":true}"#);
    let revision = put(&group.client(1), "last", "").await.unwrap();
    post(&group.host(1), "", "kv/compaction", &format!(r#"{{"revision":{revision}}}"#));
    post(&group.host(1), "", "maintenance/defragment", "");
    until("the snapshot is small", async || durable(&group, 1) < 50_000).await;
    group.replay();
}

#[tokio::test]
async fn a_follower_answers_a_range_from_its_own_store() {
    let group = Group::up("--election-timeout 1000-2000");
    let [leader, follower, _] = group.roles().await;
    let (writer, reader) = (group.client(leader), group.client(follower));
    for i in 1..=5 {
        let revision = put(&writer, &format!("k{i}"), vec![7; 1 << 20]).await.unwrap();
        assert_eq!(get(&reader, "k", 0).await.unwrap().len(), i, "it has every acknowledged write");
        post(&group.host(leader), "", "kv/compaction", &format!(r#"{{"revision":{revision}}}"#));
        assert_eq!(ApiError::COMPACTED, get(&reader, "k", revision - 1).await.unwrap_err());
        assert_eq!(ApiError::FUTURE_REV, get(&reader, "k", revision + 1).await.unwrap_err());
    }
    group.run(&["down"]);
    // The group has seen the range only where it refused it.
    let mut ranges = 0;
    for log in deploy::logs(group.folder.path()).unwrap().into_values().flatten() {
        for event in deploy::LogReader::open(&log).unwrap().flat_map(|batch| batch.unwrap().events) {
            if let deploy::Event::Request { message, .. } = event
                && let Ok(etcd_raft::Message::Request(request)) = framework::testing::decode(&message)
                && let KvCommand::Get { query: Query::Range(range), .. } = request.command
                && range.revision == 0
            {
                assert!(range.count_only && range.range.end.is_empty(), "{range:?}");
                ranges += 1;
            }
        }
    }
    assert!(ranges >= 5);
}

/// Overwrites 1,000 keys. Returns the largest disk and peak memory of a server in bytes, and the milliseconds of a restart.
async fn overwrite(count: u32, together: u32) -> [u64; 3] {
    let group = Group::up(&format!(
        "--auto-compaction-mode revision --auto-compaction-retention {}",
        10_000 / together
    ));
    let (client, mut writers) = (group.client(group.roles().await[0]), JoinSet::new());
    let clients = (64 / together).max(2);
    for first in 0..clients {
        let client = client.clone();
        writers.spawn(async move {
            for request in (first..count / together).step_by(clients as usize) {
                let keys = (0..together).map(|i| format!("k{}", (request * together + i) % 1000));
                let puts = keys.map(|key| api::PutRequest {
                    key: key.into(),
                    value: vec![7; 256],
                    ..Default::default()
                });
                let success =
                    puts.map(|put| api::RequestOp { request: Some(api::OpRequest::Put(put)) }).collect();
                client.call(rpc::TXN, api::TxnRequest { success, ..Default::default() }).await.unwrap();
            }
        });
    }
    writers.join_all().await;
    let memory = |server| {
        let process = fs::read_to_string(group.path(&format!("server{server}/running"))).unwrap();
        let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap();
        status.split_once("VmHWM:").unwrap().1.split_whitespace().next().unwrap().parse::<u64>().unwrap()
            << 10
    };
    let memory = (1..=3).map(memory).max().unwrap();
    group.run(&["down"]);
    let (disk, begun) = ((1..=3).map(|server| disk(&group, server)).max().unwrap(), Instant::now());
    group.run(&["up", "--detach"]);
    assert_eq!(
        get(&group.client(1), "k", 0).await.unwrap().iter().map(|kv| kv.version).sum::<i64>(),
        i64::from(count)
    );
    let restart = begun.elapsed().as_millis().try_into().unwrap();
    group.replay();
    [disk, memory, restart]
}

#[tokio::test]
#[ignore = "takes minutes, and wants `--release`; `PUTS_PER_REQUEST=100` is faster"]
async fn ten_times_the_overwrites_take_the_same_resources() {
    let together = env::var("PUTS_PER_REQUEST").map_or(1, |text| text.parse().unwrap());
    let (few, many) = (overwrite(200_000, together).await, overwrite(2_000_000, together).await);
    println!(
        "bytes of disk, bytes of memory, ms of a restart: {few:?} after 200,000 puts, {many:?} after 2,000,000"
    );
    assert!(2 * many[0] <= 3 * few[0] && 2 * many[1] <= 3 * few[1]);
}
