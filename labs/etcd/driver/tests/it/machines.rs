//! Servers that `serve` runs, each in a folder of its own.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use crate::{Group, PROGRAM, get, put, until};

/// A process of `serve`, which ends with this value.
struct Served(Child);

impl Drop for Served {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

async fn serve(machine: &Group, server: u16, options: &str) -> Served {
    let args = format!("serve --servers 1 --spare 1 --node server{server} {options} --dir");
    let child = Command::new(PROGRAM)
        .args(args.split(' '))
        .arg(machine.folder.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    let served = Served(child.unwrap());
    until("it listens", async || TcpStream::connect(machine.host(server)).is_ok()).await;
    served
}

#[tokio::test]
async fn the_id_survives_an_upgrade_and_another_client_port_and_reaches_a_new_spare() {
    let mut first = Group::empty(etcd_bench::free_ports(6).start);
    let hosts = format!("--hosts server1={},server2={}", first.host(5), first.host(6));
    let served = serve(&first, 1, &format!("{hosts} --client-port {}", first.port)).await;
    put(&first.client(1), "k", "v").await.unwrap();
    drop(served);
    // As an earlier release has left it: with an id of its own, and without one of today's options.
    let mut plan = serde_json::to_value(first.cluster().plan()).unwrap();
    plan["cluster"] = 7.into();
    plan.as_object_mut().unwrap().remove("group").unwrap();
    plan["options"]["own"].as_object_mut().unwrap().remove("pre-vote").unwrap();
    fs::write(first.path("cluster.json"), plan.to_string()).unwrap();

    first.port += 2;
    let (second, moved) = (Group::empty(first.port), format!("{hosts} --client-port {}", first.port));
    drop(serve(&first, 1, &moved).await);
    let _first = serve(&first, 1, &hosts).await;
    put(&first.client(1), "k2", "v").await.unwrap();
    let _second = serve(&second, 2, &moved).await;
    until("both answer", async || first.output(&["status"]).status.success()).await;
    first.run(&["member", "change", "1,2"]);
    assert_eq!(get(&second.client(2), "k", 0).await.unwrap().len(), 2);
    for status in [first.status(1).await, second.status(2).await] {
        assert_eq!(status.header.unwrap().cluster_id, 7);
    }
}

#[test]
fn beyond_loopback_a_node_needs_credentials() {
    // The port is taken, so no node listens on it, whether or not it is refused.
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let hosts = format!("server1=0.0.0.0:{}", taken.local_addr().unwrap().port());
    let serve = ["serve", "--servers", "1", "--node", "server1", "--hosts", &hosts];
    let machine = Group::empty(0);
    machine.fails(&serve, "openssl rand -hex 16");
    assert_eq!(fs::read_dir(&machine.folder).unwrap().count(), 0);

    fs::write(machine.path("secret"), "1".repeat(32)).unwrap();
    machine.fails(&serve, "cannot listen");

    // Now it is a stored cluster without credentials, as earlier releases made them.
    fs::remove_file(machine.path("secret")).unwrap();
    machine.fails(&serve, "openssl rand -hex 16");
    let role = serde_json::json!({"run": machine.folder.path(), "node": framework::Address::server(1), "tied": false, "faults": []});
    let node = Command::new(PROGRAM).args(["run-node", &role.to_string()]).output().unwrap();
    assert!(String::from_utf8_lossy(&node.stderr).contains("openssl rand -hex 16"), "{node:?}");

    // The `down` at the end of a group would call the port.
    fs::remove_file(machine.path("cluster.json")).unwrap();
}

#[tokio::test]
async fn clients_are_served_at_the_address_that_is_named() {
    let mut group = Group::up("--servers 1");
    group.run(&["down"]);
    group.port += 1;
    group.run(&["up", "--detach", "--listen-client-urls", &format!("http://{}", group.host(1))]);
    put(&group.client(1), "k", "v").await.unwrap();
}
