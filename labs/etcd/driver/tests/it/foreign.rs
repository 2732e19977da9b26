//! The commands of a cluster keep the files that they have not written.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use crate::{Group, PROGRAM};

const FOREIGN: &str = "the user's own";

fn put_foreign(group: &Group, name: &str) {
    let path = group.path(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, FOREIGN).unwrap();
}

fn assert_kept(group: &Group, name: &str) {
    assert_eq!(fs::read(group.path(name)).unwrap(), FOREIGN.as_bytes(), "{name}");
}

#[test]
fn a_file_in_the_way_of_a_new_cluster_is_refused_before_any_change() {
    // The port is taken, so `serve` would end even without the refusal.
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let serve = format!("serve --servers 1 --node server1 --hosts server1={}", taken.local_addr().unwrap());
    let up = format!("up --detach --servers 1 --client-port {}", etcd_bench::free_ports(1).start);
    let names = [
        "cluster.json",
        "secret",
        "program",
        "clients",
        "backup.restoring",
        "server1",
        "server1/running",
        "server1.progress",
    ];

    for name in names {
        for command in [&up, &serve] {
            let group = Group::empty(0);
            put_foreign(&group, name);
            group.fails(&Vec::from_iter(command.split(' ')), name.split('/').next().unwrap());
            assert_kept(&group, name);
            assert_eq!(fs::read_dir(&group.folder).unwrap().count(), 1, "{name}: {command}");
        }
    }
}

#[test]
fn other_files_and_a_prepared_secret_are_kept() {
    let names = [
        "cluster.json.tmp",
        "server1.progress.tmp",
        "backup.db.tmp",
        "backup.restoring.tmp",
        "server2/running",
    ];
    let secret = "1".repeat(32);
    let [first, restored] = [(); 2].map(|()| Group::empty(etcd_bench::free_ports(2).start));
    for group in [&first, &restored] {
        names.iter().for_each(|name| put_foreign(group, name));
        fs::write(group.path("secret"), &secret).unwrap();
    }

    first.run(&["up", "--detach", "--servers", "1", "--client-port", &first.port.to_string()]);
    first.run(&["ask", "PUT:k:v"]);
    first.run(&["down"]);
    first.fails(&["up", "--detach", "--spare", "1"], "server2` is not part of a cluster");

    let backup = first.path("backup.db").display().to_string();
    let made = Command::new(PROGRAM)
        .args(["backup", "--out", &backup, "--dir"])
        .arg(first.path("server1"))
        .output()
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    restored.run(&[
        "up",
        "--detach",
        "--servers",
        "1",
        "--client-port",
        &restored.port.to_string(),
        "--restore",
        &backup,
    ]);

    for group in [&first, &restored] {
        names.iter().for_each(|name| assert_kept(group, name));
        assert_eq!(fs::read_to_string(group.path("secret")).unwrap(), secret);
    }
}
