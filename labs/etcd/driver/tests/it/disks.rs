//! The folder of a cluster: private, opened by later programs, and never trusted after a loss.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use etcd_api::ApiError;
use framework::Address;

use crate::{Group, get, login, put, until};

const LOST: &str = "server2 has lost some of what it had saved";

fn wipe(group: &Group) {
    fs::remove_dir_all(group.path("server2")).unwrap();
    fs::create_dir(group.path("server2")).unwrap();
}

#[tokio::test]
async fn a_wiped_member_is_refused_and_replaced() {
    let group = Group::up("");
    until("all have met", async || !group.run(&["status"]).contains("no connection")).await;
    group.kill(3);
    put(&group.client(1), "k", "new").await.unwrap();
    group.run(&["down"]);
    wipe(&group);
    let (mut cluster, wiped) = (group.cluster(), Address::server(2));
    let mut is_refused = async || {
        cluster.start(wiped, true).unwrap();
        until("it exits", async || cluster.process(wiped).is_none()).await;
        assert!(cluster.status(wiped).unwrap_err().starts_with(LOST));
    };
    is_refused().await;
    // With a whole machine lost, only the peers know, however often it has started alone.
    fs::remove_file(group.path("server2.progress")).unwrap();
    for _ in 0..2 {
        group.start(2).await;
        group.kill(2);
    }
    group.start(3).await;
    is_refused().await;
    group.fails(&["up", "--detach"], LOST);

    // The steps of the manual.
    group.run(&["down"]);
    group.run(&["up", "--detach", "--retire", "server2", "--spare", "1"]);
    group.run(&["member", "change", "1,3,4"]);
    group.kill(1);
    assert_eq!(get(&group.client(3), "k", 0).await.unwrap()[0].value, b"new");
}

#[test]
fn an_administrator_needs_the_secret() {
    let group = Group::up("--servers 1");
    for name in ["secret", "server1", "server1/000001.log"] {
        assert_eq!(fs::metadata(group.path(name)).unwrap().permissions().mode() & 0o077, 0, "{name}");
    }
    let stranger = Group::empty(0);
    fs::copy(group.path("cluster.json"), stranger.path("cluster.json")).unwrap();
    stranger.fails(&["member", "change", "1"], "authentication failed");
    fs::write(stranger.path("secret"), "1".repeat(32)).unwrap();
    stranger.fails(&["status"], "authentication failed");
    stranger.output(&["down"]);
    fs::copy(group.path("secret"), stranger.path("secret")).unwrap();
    stranger.run(&["status"]);
}

#[test]
fn no_other_cluster_adopts_the_disks() {
    let [new, other] = [(); 2].map(|()| Group::up("--servers 1"));
    new.run(&["down"]);
    other.run(&["down"]);
    for group in [new, released()] {
        let plan = fs::read(group.path("cluster.json")).unwrap();
        fs::remove_file(group.path("cluster.json")).unwrap();
        let serve = format!("serve --servers 1 --node server1 --hosts server1={}", group.host(4));
        for command in ["up --detach --servers 1", &serve, "status", "ask GET:k", "member list", "down"] {
            group
                .fails(&Vec::from_iter(command.split(' ')), "has the disk of server1, but no `cluster.json`");
        }
        fs::copy(other.path("cluster.json"), group.path("cluster.json")).unwrap();
        group.fails(&["up", "--detach"], "is not the disk of this cluster's server1");
        fs::write(group.path("cluster.json"), plan).unwrap();
        group.run(&["up", "--detach"]);
    }
}

/// Unpacks a folder that commit cf03cfa wrote: users, a lease, a snapshot, and a follower that caught up by 3 MB in one message.
fn released() -> Group {
    unpacked("cf03cfa")
}

fn unpacked(commit: &str) -> Group {
    let group = Group::empty(etcd_bench::free_ports(6).start);
    let archive = &format!("{}/tests/it/{commit}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    assert!(
        Command::new("tar").args(["-xzf", archive]).current_dir(&group.folder).status().unwrap().success()
    );
    let free = |plan: &mut deploy::Plan| {
        plan.options.own.insert("client-port".to_owned(), group.port.to_string());
        plan.nodes.values_mut().zip(4..).for_each(|(host, place)| *host = group.host(place));
    };
    group.cluster().configure(free).unwrap();
    group
}

#[tokio::test]
async fn a_released_folder_keeps_its_data_and_replays() {
    let group = released();
    group.run(&["up", "--detach", "--snapshot-every", "12"]);
    assert!(group.cluster().plan().is_protected() && group.cluster().plan().record_limit.is_none());
    assert_eq!(fs::metadata(group.path("server1")).unwrap().permissions().mode() & 0o077, 0);
    assert_eq!(ApiError::USER_EMPTY, get(&group.client(3), "k", 0).await.unwrap_err());
    let client = group.client(3).with_token(&login(&group.host(3), "root")).unwrap();
    let sizes: Vec<_> =
        get(&client, "k", 0).await.unwrap().iter().map(|kv| (kv.value.len(), kv.lease != 0)).collect();
    assert_eq!(sizes, [(3, true), (1_000_000, false), (1_000_000, false), (1_000_000, false)]);
    assert_eq!(get(&client, "k", 2).await.unwrap()[0].value, b"old");
    put(&client, "k", "newer").await.unwrap();
    assert!(!group.replay().contains("note:"));
}

#[tokio::test]
async fn a_disk_wiped_before_an_upgrade_is_refused() {
    let group = released();
    wipe(&group);
    group.fails(&["up", "--detach"], LOST);
}

/// The folder of commit bea1229 has one server that was killed after 20 puts, of which the last and one other have 1,100 zeros.
#[tokio::test]
async fn a_released_log_with_a_flipped_bit_is_refused() {
    let group = unpacked("bea1229");
    let (path, folder) = (group.path("server1/000001.log"), group.path("server1"));
    let whole = fs::read(&path).unwrap();
    let mut records = vec![8];
    while let Some(len) = whole[*records.last().unwrap()..].first_chunk() {
        records.push(records.last().unwrap() + 16 + u32::from_le_bytes(*len) as usize);
    }
    for record in records.windows(2).skip(1) {
        for at in [record[0], record[0] + 5, record[0] + 9, record[0].midpoint(record[1]), record[1] - 1] {
            let mut bytes = whole.clone();
            bytes[at] ^= 4;
            fs::write(&path, bytes).unwrap();
            let damage = deploy::salvage(&etcd::Etcd, &folder).unwrap().damage.unwrap().to_string();
            assert!(damage.contains(&format!("000001.log` is damaged at byte {}:", record[0])), "{damage}");
        }
    }
    group.fails(&["up", "--detach"], "000001.log` is damaged at byte");
    fs::write(&path, whole).unwrap();
    group.run(&["up", "--detach"]);
    assert_eq!(get(&group.client(1), "k", 0).await.unwrap().len(), 20);
    group.replay();
}
