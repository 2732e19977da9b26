//! Servers that `serve` runs, each in a folder of its own.

use std::net::TcpStream;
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
    std::fs::write(first.path("cluster.json"), plan.to_string()).unwrap();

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
