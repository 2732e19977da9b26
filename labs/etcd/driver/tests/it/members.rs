//! The members of a group change while clients write: three servers are replaced by three others in one change.

use std::time::{Duration, Instant};

use etcd_api::{ApiError, Client, MemberAddRequest, MemberRemoveRequest, PutRequest, RangeRequest, rpc};
use framework::Address;

use crate::{Group, post, put, until};

#[tokio::test]
async fn no_acknowledged_write_is_lost_when_all_members_are_replaced() {
    let port = etcd_bench::free_ports(6).start;
    let group = Group::new(port, &["--spare", "3"]);
    let endpoints: Vec<String> = (port..port + 6).map(|port| format!("127.0.0.1:{port}")).collect();
    // The client knows the old members only: they pass on what they are asked after they have left.
    let client = Client::new(&endpoints[..3]).unwrap();
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let writer = tokio::spawn(async move {
        let (mut written, mut longest) = (0_u32, Duration::ZERO);
        while !*stopped.borrow() {
            let begun = Instant::now();
            let key = written.to_be_bytes().to_vec();
            let put = PutRequest { key, value: b"written".to_vec(), ..PutRequest::default() };
            client.call(rpc::PUT, put).await.unwrap();
            longest = longest.max(begun.elapsed());
            written += 1;
        }
        (written, longest)
    });
    tokio::time::sleep(Duration::from_millis(300)).await;
    let members = tokio::task::spawn_blocking(move || {
        group.run(&["member", "change", "4,5,6"]);
        let members = group.run(&["member", "list"]);
        (group, members)
    });
    let (_group, members) = members.await.unwrap();
    assert_eq!(roles(&members), ["server4 voter", "server5 voter", "server6 voter"]);
    tokio::time::sleep(Duration::from_millis(300)).await;
    stop.send(true).unwrap();
    let (written, longest) = writer.await.unwrap();
    println!("{written} writes; the longest took {longest:?}");
    let all = RangeRequest { key: vec![0], range_end: vec![0], count_only: true, ..RangeRequest::default() };
    let count = Client::new(&endpoints[3..]).unwrap().call(rpc::RANGE, all).await.unwrap().count;
    assert_eq!(count, i64::from(written));
}

#[tokio::test]
async fn a_change_that_would_lose_the_quorum_is_refused() {
    let group = Group::up("--spare 1");
    let [leader, alive, dead] = group.roles().await;
    group.kill(dead);
    let client = group.client(leader);
    let remove = |server: u16| client.call(rpc::MEMBER_REMOVE, MemberRemoveRequest { id: server.into() });
    assert_eq!(ApiError::UNHEALTHY, remove(alive).await.unwrap_err());
    group.fails(&["member", "change", &format!("{leader},{dead}")], "no quorum");
    put(&client, "k", "v").await.unwrap();
    assert_eq!(remove(dead).await.unwrap().members.len(), 2);
    let spare = format!("http://{}", group.cluster().plan().nodes.values().last().unwrap());
    client
        .call(rpc::MEMBER_ADD, MemberAddRequest { peer_urls: vec![spare], is_learner: false })
        .await
        .unwrap();
    until("the spare votes", async || group.run(&["member", "list"]).contains("server4  voter")).await;
}

async fn add(group: &Group, at: u16, spare: u16) {
    let peer_urls = vec![format!("http://{}", group.cluster().plan().nodes[&Address::server(spare)])];
    group.client(at).call(rpc::MEMBER_ADD, MemberAddRequest { peer_urls, is_learner: false }).await.unwrap();
}

async fn until_voters(group: &Group, count: u16) {
    let expected = Vec::from_iter((1..=count).map(|server| format!("server{server} voter")));
    until("all vote", async || roles(&group.run(&["member", "list"])) == expected).await;
}

#[tokio::test]
async fn members_that_two_servers_add_at_once_both_vote() {
    let group = Group::up("--spare 2");
    for _ in 0..5 {
        tokio::join!(add(&group, 1, 4), add(&group, 2, 5));
        until_voters(&group, 5).await;
        group.run(&["member", "change", "1,2,3"]);
    }
    group.replay();
}

#[tokio::test]
async fn a_promotion_survives_a_restart_of_the_server_that_acknowledged_it() {
    let group = Group::up("--servers 1 --spare 1");
    group.kill(2);
    add(&group, 1, 2).await;
    group.kill(1);
    group.run(&["up", "--detach"]);
    until_voters(&group, 2).await;
}

/// The first two columns of the table of members.
fn roles(table: &str) -> Vec<String> {
    table.lines().skip(1).map(|line| line.split_whitespace().take(2).collect::<Vec<_>>().join(" ")).collect()
}

#[tokio::test]
async fn learners_come_and_go_and_the_server_logs_it() {
    let group = Group::up("--servers 1 --spare 1");
    assert_eq!(roles(&group.run(&["member", "add-learner", "2"])), ["server1 voter", "server2 learner"]);
    group.fails(&["member", "remove-learner", "1"], "refused");
    assert_eq!(roles(&group.run(&["member", "remove-learner", "2"])), ["server1 voter"]);
    post(&group.host(1), "", "maintenance/defragment", "");
    put(&group.client(1), "", "v").await.unwrap_err();
    for event in ["won the election", "with learners {server2}", "a snapshot at index", "key is not provided"]
    {
        until(event, async || group.log(1).contains(event)).await;
    }
    group.kill(2);
    group.fails(&["status"], "it does not run: it was killed");
    group.run(&["down"]);
    group.fails(&["status"], "it does not run: it was stopped");
}
