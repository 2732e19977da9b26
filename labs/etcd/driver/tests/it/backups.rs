//! Backups of this store and of a real etcd are restored whole, or refused.

use std::{env, fs};

use etcd_api::{self as api, ApiError, Client, rpc};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::{Group, Open, get, login, post, put, secure, watch_of};

/// Fills a store, and returns its backup.
async fn backup(host: &str) -> Vec<u8> {
    let client = Client::new(&[host]).unwrap();
    put(&client, "k", "v").await.unwrap();
    post(host, "", "kv/deleterange", r#"{"key":"aw=="}"#);
    post(host, "", "kv/compaction", r#"{"revision":3,"physical":true}"#);
    for i in 0..30 {
        put(&client, &format!("a{}", i % 20), vec![i; 700 * usize::from(i)]).await.unwrap();
    }
    post(host, "", "lease/grant", r#"{"ID":7,"TTL":600}"#);
    post(host, "", "kv/put", r#"{"key":"YQ==","lease":7}"#);
    let [root, _] = secure(host);
    post(host, &root, "maintenance/alarm", r#"{"action":"ACTIVATE","memberID":1,"alarm":"NOSPACE"}"#);
    let client = client.with_token(&root).unwrap();
    let mut parts = client.stream(rpc::SNAPSHOT, tokio_stream::once(api::SnapshotRequest {})).await.unwrap();
    let mut file = Vec::new();
    while let Some(part) = parts.message().await.unwrap() {
        file.extend(part.blob);
    }
    file
}

async fn content(host: &str) -> ([Vec<api::KeyValue>; 2], [Value; 5]) {
    let (client, root) = (Client::new(&[host]).unwrap(), login(host, "root"));
    assert_eq!(ApiError::USER_EMPTY, get(&client, "a", 0).await.unwrap_err());
    let client = client.with_token(&root).unwrap();
    assert_eq!(ApiError::COMPACTED, get(&client, "a", 2).await.unwrap_err());
    let rest = [
        ("lease/timetolive", r#"{"ID":7,"keys":true}"#, "/keys"),
        ("maintenance/alarm", "{}", "/alarms"),
        ("auth/role/get", r#"{"role":"ann"}"#, "/perm"),
        ("auth/user/get", r#"{"name":"ann"}"#, "/roles"),
        ("kv/range", r#"{"key":"aw=="}"#, "/header/revision"),
    ];
    let rest = rest.map(|(path, body, field)| post(host, &root, path, body).pointer(field).unwrap().clone());
    ([get(&client, "a", 0).await.unwrap(), get(&client, "a", 12).await.unwrap()], rest)
}

async fn restored(source: &str, backup: &[u8]) -> Group {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, backup).unwrap();
    let restore = format!("--restore={}", file.path().display());
    let group = Group::up(&restore);
    group.fails(&["up", "--detach", &restore], "already has a cluster");
    drop(file);
    group.replay();
    group.run(&["up", "--detach"]);
    assert!(content(source).await == content(&group.host(2)).await);
    group
}

#[tokio::test]
async fn a_backup_is_restored_whole_or_not_at_all() {
    let source = Group::up("--servers 1");
    let file = backup(&source.host(1)).await;
    let group = restored(&source.host(1), &file).await;
    let client = group.client(1).with_token(&login(&group.host(1), "root")).unwrap();
    let mut watch = Open::new(&client, rpc::WATCH).await;
    watch.ask(watch_of("k", 3)).await;
    assert_eq!(watch.next().await.unwrap().events[0].kind(), api::EventKind::Delete);

    let (mut flipped, half) = (file.clone(), &file[..file.len() / 2]);
    flipped[half.len()] ^= 1;
    for damaged in [&[][..], half, &flipped, &[half, &Sha256::digest(half)].concat()] {
        let (new, path) = (Group::empty(0), source.path("damaged"));
        fs::write(&path, damaged).unwrap();
        new.fails(&["up", "--detach", "--restore", path.to_str().unwrap()], "cannot restore");
        assert_eq!(fs::read_dir(&new.folder).unwrap().count(), 0);
    }
}

#[test]
fn a_backup_of_etcd_is_restored() {
    let etcd = match etcd_bench::Group::of_etcd(&env::temp_dir(), 1) {
        Err(error @ etcd_bench::GroupError::NoEtcd) => return etcd_bench::skip_test(error),
        etcd => etcd.unwrap(),
    };
    let host = &etcd.endpoints()[0];
    tokio::runtime::Runtime::new().unwrap().block_on(async { restored(host, &backup(host).await).await });
}
