//! One intact disk gives a new cluster, and options can be taken back.

use std::fs;
use std::process::{Command, Output};

use etcd_api::ApiError;

use crate::{Group, PROGRAM, get, login, post, put, secure, until};

fn back_up(group: &Group, folder: &str, options: &[&str]) -> Output {
    let mut backup = Command::new(PROGRAM);
    backup.arg("backup").arg("--dir").arg(group.path(folder)).arg("--out").arg(group.path("backup.db"));
    backup.args(options).output().unwrap()
}

fn is_refused(output: &Output, why: &str) {
    assert!(
        output.status.code() == Some(66) && String::from_utf8_lossy(&output.stderr).contains(why),
        "{output:?}"
    );
}

#[tokio::test]
async fn one_stopped_server_gives_a_backup_and_a_new_cluster() {
    let group = Group::up("--snapshot-every 7");
    let [leader, survivor, absent] = group.roles().await;
    let folder = format!("server{survivor}");
    is_refused(&back_up(&group, &folder, &[]), "stop it first");
    // So that each write needs the survivor.
    group.kill(absent);
    let [root, _] = secure(&group.host(leader));
    let (client, mut revision) = (group.client(leader).with_token(&root).unwrap(), 0);
    for i in 0..10 {
        revision = put(&client, &format!("k{}", i % 4), [i]).await.unwrap();
    }
    let expected = get(&client, "k", 0).await.unwrap();
    group.kill(survivor);
    group.kill(leader);
    is_refused(&back_up(&group, "", &[]), "give the folder of one node");
    fs::remove_file(group.path("cluster.json")).unwrap();

    let made = back_up(&group, &folder, &[]);
    assert!(
        String::from_utf8_lossy(&made.stdout).contains(&format!("any write after revision {revision} ")),
        "{made:?}"
    );
    is_refused(&back_up(&group, &folder, &[]), "exists already");
    for source in ["backup.db", &folder] {
        let new = Group::up(&format!("--servers 1 --restore {}", group.path(source).display()));
        assert_eq!(ApiError::USER_EMPTY, get(&new.client(1), "k", 0).await.unwrap_err());
        let client = new.client(1).with_token(&login(&new.host(1), "root")).unwrap();
        assert_eq!(get(&client, "k", 0).await.unwrap(), expected);
    }
}

#[tokio::test]
async fn a_damaged_log_is_backed_up_only_on_request() {
    let group = Group::up("--servers 1");
    put(&group.client(1), "k1", "kept").await.unwrap();
    let log = group.path("server1/000001.log");
    let len = fs::metadata(&log).unwrap().len();
    put(&group.client(1), "k2", "lost").await.unwrap();
    group.kill(1);
    fs::File::options().write(true).open(&log).unwrap().set_len(len).unwrap();
    group.fails(&["up", "--detach"], "000001.log` is damaged at byte");
    group.fails(&["status"], "000001.log` is damaged at byte");
    is_refused(&back_up(&group, "server1", &[]), "--allow-damage");
    let made = back_up(&group, "server1", &["--allow-damage"]);
    assert!(String::from_utf8_lossy(&made.stdout).contains("everything after the damage"), "{made:?}");
    let new = Group::up(&format!("--servers 1 --restore {}", group.path("backup.db").display()));
    assert_eq!(
        Vec::from_iter(get(&new.client(1), "k", 0).await.unwrap().into_iter().map(|kv| kv.value)),
        [b"kept"]
    );
}

#[tokio::test]
async fn retired_nodes_and_the_client_port_can_change_again() {
    let mut group = Group::up("");
    post(&group.host(1), "", "kv/put", r#"{"key":"aw=="}"#);
    group.run(&["down"]);
    group.fails(&["up", "--detach", "--retire", "server1,server2,server3"], "nothing was changed");
    group.fails(&["up", "--detach", "--retire", "server1,server2"], "--reinstate server1,server2");
    group.run(&["down"]);
    group.port = etcd_bench::free_ports(3).start;
    group.run(&[
        "up",
        "--detach",
        "--reinstate",
        "server1,server2",
        "--client-port",
        &group.port.to_string(),
    ]);
    until("the key is back", async || get(&group.client(1), "k", 0).await.is_ok_and(|kvs| kvs.len() == 1))
        .await;
    group.replay();
}

#[test]
fn an_older_copy_is_backed_up_only_on_request() {
    let group = Group::up("--servers 1");
    let shell = |command| {
        assert!(
            Command::new("sh").args(["-c", command]).current_dir(&group.folder).status().unwrap().success()
        )
    };
    group.run(&["down"]);
    shell("cp -a server1 copy");
    group.run(&["up", "--detach"]);
    group.run(&["ask", "PUT:k:v"]);
    group.run(&["down"]);
    let made = back_up(&group, "server1", &[]);
    assert!(made.status.success() && !String::from_utf8_lossy(&made.stdout).contains("older"), "{made:?}");

    shell("rm -r server1 backup.db && mv copy server1");
    is_refused(&back_up(&group, "server1", &[]), "an older copy");
    let (new, source) = (Group::empty(0), group.path("server1"));
    is_refused(&new.output(&["up", "--detach", "--restore", source.to_str().unwrap()]), "--allow-damage");
    assert!(!group.path("backup.db").exists() && !new.path("cluster.json").exists());

    let made = back_up(&group, "server1", &["--allow-damage"]);
    assert!(
        made.status.success() && String::from_utf8_lossy(&made.stdout).contains("an older copy"),
        "{made:?}"
    );
}
