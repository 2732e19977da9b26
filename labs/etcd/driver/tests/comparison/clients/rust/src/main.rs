//! Uses the servers in the arguments through the public crate `etcd-client`, and prints what it gets, but for ids and times.

use etcd_client::{
    AlarmAction, AlarmType, Client, Compare, CompareOp, ConnectOptions, DeleteOptions, Error, GetOptions,
    KeyValue, LeaseGrantOptions, LeaseTimeToLiveOptions, LockOptions, Permission, ProclaimOptions, PutOptions,
    ResignOptions, SortOrder, SortTarget, Txn, TxnOp, WatchOptions,
};

type Done = Result<(), Error>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Done {
    let endpoints: Vec<String> = std::env::args().skip(1).collect();
    let mut client = Client::connect(&endpoints, None).await?;
    keys(&mut client).await?;
    watches(&mut client).await?;
    leases(&mut client).await?;
    locks_and_elections(&mut client).await?;
    servers(&mut client).await?;
    users(&mut client, &endpoints).await
}

fn text(kv: &KeyValue) -> String {
    let (key, value) = (String::from_utf8_lossy(kv.key()), String::from_utf8_lossy(kv.value()));
    let (created, changed, version) = (kv.create_revision(), kv.mod_revision(), kv.version());
    format!("{key}={value} created {created} changed {changed} version {version}")
}

fn texts(kvs: &[KeyValue]) -> Vec<String> {
    kvs.iter().map(text).collect()
}

/// An error as users see it.
fn error<T>(result: Result<T, Error>) -> String {
    match result {
        Ok(_) => "no error".to_owned(),
        Err(Error::GRpcStatus(status)) => format!("{:?}: {}", status.code(), status.message()),
        Err(other) => other.to_string(),
    }
}

async fn keys(client: &mut Client) -> Done {
    for (key, value) in [("a1", "one"), ("a2", "two"), ("b", "three")] {
        client.put(key, value, None).await?;
    }
    let put = client.put("a1", "four", Some(PutOptions::new().with_prev_key())).await?;
    println!("before: {:?}", put.prev_key().map(text));
    let sorted = GetOptions::new().with_prefix().with_sort(SortTarget::Value, SortOrder::Descend);
    println!("by value: {:?}", texts(client.get("a", Some(sorted)).await?.kvs()));
    let first = client.get("a", Some(GetOptions::new().with_from_key().with_limit(1))).await?;
    println!("first of {}: {:?}, more: {}", first.count(), texts(first.kvs()), first.more());
    let old = client.get("a1", Some(GetOptions::new().with_revision(2))).await?;
    println!("at revision 2: {:?}", texts(old.kvs()));
    let is_four = Txn::new()
        .when([Compare::value("a1", CompareOp::Equal, "four")])
        .and_then([TxnOp::put("a1", "five", None), TxnOp::delete("a2", None)])
        .or_else([TxnOp::get("a1", None)]);
    for _ in 0..2 {
        let txn = client.txn(is_four.clone()).await?;
        println!("txn: {}, {} responses", txn.succeeded(), txn.op_responses().len());
    }
    let deleted = client.delete("b", Some(DeleteOptions::new().with_prev_key())).await?;
    println!("deleted {}: {:?}", deleted.deleted(), texts(deleted.prev_kvs()));
    let now = client.get("a1", None).await?.header().map_or(0, |header| header.revision());
    client.compact(now, None).await?;
    println!("{}", error(client.get("a1", Some(GetOptions::new().with_revision(2))).await));
    println!("{}", error(client.put("", "", None).await));
    Ok(())
}

async fn watches(client: &mut Client) -> Done {
    let options = WatchOptions::new().with_prefix().with_prev_key();
    let mut stream = client.watch("w", Some(options)).await?;
    client.put("w1", "one", None).await?;
    client.delete("w1", None).await?;
    let (mut events, mut id) = (0, 0);
    while events < 2
        && let Some(response) = stream.message().await?
    {
        id = response.watch_id();
        for event in response.events() {
            println!("{:?}: {:?}, before: {:?}", event.event_type(), event.kv().map(text), event.prev_kv().map(text));
            events += 1;
        }
    }
    stream.cancel(id).await?;
    println!("canceled: {:?}", stream.message().await?.map(|response| response.canceled()));
    Ok(())
}

async fn leases(client: &mut Client) -> Done {
    let lease = client.lease_grant(600, Some(LeaseGrantOptions::new().with_id(7))).await?;
    println!("lease {} for {} s", lease.id(), lease.ttl());
    client.put("of lease", "x", Some(PutOptions::new().with_lease(7))).await?;
    let (mut keeper, mut kept) = client.lease_keep_alive(7).await?;
    keeper.keep_alive().await?;
    println!("kept alive: {:?}", kept.message().await?.map(|response| (response.id(), response.ttl())));
    let state = client.lease_time_to_live(7, Some(LeaseTimeToLiveOptions::new().with_keys())).await?;
    println!("granted {} s, {} key, {} lease", state.granted_ttl(), state.keys().len(), client.leases().await?.leases().len());
    client.lease_revoke(7).await?;
    println!("keys left: {}", client.get("of lease", None).await?.count());
    println!("{}", error(client.lease_revoke(7).await));
    println!("{}", error(client.lease_keep_alive(7).await));
    Ok(())
}

async fn locks_and_elections(client: &mut Client) -> Done {
    let lease = client.lease_grant(600, None).await?.id();
    let lock = client.lock("lock", Some(LockOptions::new().with_lease(lease))).await?;
    println!("locked: {}", lock.key() == format!("lock/{lease:x}").as_bytes());
    client.unlock(lock.key()).await?;
    println!("unlocked: {}", client.get(lock.key(), None).await?.count() == 0);
    let won = client.campaign("election", "ann", lease).await?;
    let leader = won.leader().cloned().expect("a campaign ends with a leader");
    client.proclaim("bob", Some(ProclaimOptions::new().with_leader(leader.clone()))).await?;
    let seen = client.observe("election").await?.message().await?;
    println!("observed: {:?}", seen.as_ref().and_then(|seen| seen.kv()).map(|kv| kv.value_str().unwrap_or_default()));
    client.resign(Some(ResignOptions::new().with_leader(leader))).await?;
    println!("{}", error(client.leader("election").await));
    client.lease_revoke(lease).await?;
    Ok(())
}

async fn servers(client: &mut Client) -> Done {
    let members = client.member_list().await?;
    let mut names: Vec<&str> = members.members().iter().map(|member| member.name()).collect();
    names.sort_unstable();
    let status = client.status().await?;
    println!("{names:?}, leader known: {}, version {}", status.leader() != 0, &status.version()[..3]);
    println!("alarms: {}", client.alarm(AlarmAction::Get, AlarmType::None, None).await?.alarms().len());
    println!("hash: {}", client.hash_kv(0).await?.hash() != 0);
    let (mut snapshot, mut size) = (client.snapshot().await?, 0);
    while let Some(part) = snapshot.message().await? {
        size += part.blob().len();
    }
    println!("snapshot: {}", size > 1000);
    let other = members.members().iter().map(|member| member.id()).find(|id| *id != status.leader());
    println!("{}", error(client.member_remove(1 << 60).await));
    println!("another member: {}", other.is_some());
    Ok(())
}

async fn users(client: &mut Client, endpoints: &[String]) -> Done {
    for (user, password) in [("root", "r"), ("ann", "a")] {
        client.user_add(user, password, None).await?;
    }
    client.role_add("root").await?;
    client.role_add("reader").await?;
    client.role_grant_permission("reader", Permission::read("a").with_prefix()).await?;
    client.user_grant_role("root", "root").await?;
    client.user_grant_role("ann", "reader").await?;
    println!("{:?} {:?}", client.user_list().await?.users(), client.role_list().await?.roles());
    client.auth_enable().await?;
    println!("{}", error(client.get("a1", None).await));
    let user = |name, password| Some(ConnectOptions::new().with_user(name, password));
    println!("{}", error(Client::connect(endpoints, user("ann", "wrong")).await));
    let mut ann = Client::connect(endpoints, user("ann", "a")).await?;
    println!("{:?}", texts(ann.get("a1", None).await?.kvs()));
    println!("{}", error(ann.put("a1", "", None).await));
    Client::connect(endpoints, user("root", "r")).await?.auth_disable().await?;
    println!("{}", error(client.put("a1", "six", None).await));
    Ok(())
}
