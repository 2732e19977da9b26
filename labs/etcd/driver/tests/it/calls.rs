//! Calls that stay open while users and leases change, tokens, and the edges of requests.

use std::time::Duration;

use etcd_api::{self as api, ApiError, rpc};
use tokio::time::sleep;
use tonic::Code;

use crate::{Group, Open, get, http, login, post, put, secure, until, watch_of};

#[tokio::test]
async fn open_calls_follow_the_users_and_leases_of_the_moment() {
    let group = Group::up("");
    let [leader, follower, _] = group.roles().await;
    let host = group.host(leader);
    let mut early = Open::new(&group.client(follower), rpc::WATCH).await;
    early.ask(watch_of("a", 0)).await;
    let [root, ann] = secure(&host);
    assert!(early.next().await.unwrap().canceled, "a watch without a user ends when users begin");
    let client = group.client(follower).with_token(&ann).unwrap();
    let mut campaigns = Vec::new();
    for lease in 1..=4 {
        post(&host, &ann, "lease/grant", &format!(r#"{{"ID":{lease},"TTL":600}}"#));
        let (own, request) =
            (client.clone(), api::CampaignRequest { name: "a".into(), lease, value: "v".into() });
        campaigns.push(tokio::spawn(async move { own.call(rpc::CAMPAIGN, request).await }));
        until("it is in the queue", async || get(&client, "a/", 0).await.unwrap().len() == campaigns.len())
            .await;
    }
    let [first, second, third, fourth] = campaigns.try_into().unwrap();
    let leader = first.await.unwrap().unwrap().leader;
    let mut keeper = Open::new(&client, rpc::LEASE_KEEP_ALIVE).await;
    let mut watch = Open::new(&client, rpc::WATCH).await;
    let mut observer = Open::new(&client, rpc::OBSERVE).await;
    observer.ask(api::LeaderRequest { name: "a".into() }).await;

    post(&host, &root, "auth/role/add", r#"{"name":"unrelated"}"#);
    assert_eq!(keeper.ask(api::LeaseKeepAliveRequest { id: 1 }).await.ttl, 600);
    assert!(!watch.ask(watch_of("a", 0)).await.canceled);
    for value in 0..50 {
        let (own, request) =
            (client.clone(), api::ProclaimRequest { leader: leader.clone(), value: vec![value] });
        tokio::spawn(async move { own.call(rpc::PROCLAIM, request).await });
    }
    for version in 2..52 {
        assert_eq!(observer.next().await.unwrap().kv.unwrap().version, version);
    }
    post(&host, &ann, "lease/revoke", r#"{"ID":2}"#);
    assert_eq!(second.await.unwrap().unwrap_err().message(), "election: session is expired");
    let resigned =
        client.call(rpc::RESIGN, api::ResignRequest { leader }).await.unwrap().header.unwrap().revision;
    assert!(third.await.unwrap().unwrap().header.unwrap().revision >= resigned);
    assert_eq!(observer.next().await.unwrap().kv.unwrap().lease, 3);

    post(&host, &root, "auth/user/revoke", r#"{"name":"ann","role":"ann"}"#);
    post(&host, &root, "lease/revoke", r#"{"ID":3}"#);
    let reason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    assert_eq!(watch.next().await.unwrap().cancel_reason, reason);
    assert_eq!(ApiError::PERMISSION_DENIED, observer.next().await.unwrap_err());
    assert_eq!(ApiError::PERMISSION_DENIED, fourth.await.unwrap().unwrap_err());
    let client = client.with_token(&root).unwrap();
    until("the refused candidate has left the queue", async || {
        get(&client, "a/", 0).await.unwrap().is_empty()
    })
    .await;
    post(&host, &root, "auth/user/delete", r#"{"name":"ann"}"#);
    assert_eq!(ApiError::INVALID_AUTH_TOKEN, keeper.next().await.unwrap_err());
}

#[tokio::test]
async fn a_token_expires_unless_it_is_used() {
    let group = Group::up("--servers 1 --auth-token-ttl 2");
    let host = group.host(1);
    let [unused, _] = secure(&host);
    let used = format!("Bearer {}", login(&host, "root"));
    for _ in 0..11 {
        post(&host, &used, "auth/status", "");
        sleep(Duration::from_millis(200)).await;
    }
    post(&host, &used, "auth/user/add", r#"{"name":"bob","options":{"no_password":true}}"#);
    post(&host, &used, "auth/user/changepw", r#"{"name":"bob","password":"pw"}"#);
    assert_eq!(http(&host, "POST /v3/auth/authenticate", "", r#"{"name":"bob","password":"pw"}"#).0, 400);
    let client = group.client(1).with_token(&unused).unwrap();
    assert_eq!(ApiError::INVALID_AUTH_TOKEN, put(&client, "k", "v").await.unwrap_err());
}

#[tokio::test]
async fn progress_is_never_ahead_of_events_or_before_a_start() {
    let group = Group::up("--servers 1 --watch-progress-notify-interval 50ms");
    let client = group.client(1);
    let request = |request| api::WatchRequest { request_union: Some(request) };
    let progress = request(api::WatchUnion::Progress(api::WatchProgressRequest {}));
    let mut watch = Open::new(&client, rpc::WATCH).await;
    watch.ask(watch_of("k", 3)).await;
    watch.requests.send(progress.clone()).unwrap();
    assert!(watch.ask(watch_of("other", 0)).await.created, "no progress comes in between");
    put(&client, "k", "2").await.unwrap();
    put(&client, "k", "3").await.unwrap();
    assert_eq!(watch.ask(progress).await.events.len(), 1);
    let notice = watch.next().await.unwrap();
    assert_eq!((notice.watch_id, notice.header.unwrap().revision), (-1, 3));
    let id = watch
        .ask(request(api::WatchUnion::Create(api::WatchCreateRequest {
            progress_notify: true,
            ..Default::default()
        })))
        .await
        .watch_id;
    assert_eq!(watch.next().await.unwrap().watch_id, id);

    assert_eq!(put(&client, "k", vec![0; 3 << 20]).await.unwrap_err().code(), Code::ResourceExhausted);
    let inverted = r#"{"name":"r","perm":{"key":"eg==","range_end":"Yg=="}}"#;
    assert!(
        http(&group.host(1), "POST /v3/auth/role/grant", "", inverted)
            .1
            .contains(ApiError::INVALID_AUTH_MGMT.text)
    );
}
