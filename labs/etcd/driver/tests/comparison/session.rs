//! Sessions of `etcdctl`: shell scripts whose output is compared.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::thread;

use etcd_api::{Client, StatusRequest, rpc};
use etcd_bench::Group;
use regex::{Captures, Regex};
use similar::TextDiff;

/// All sessions: files of the folder `sessions`.
const ALL: [&str; 8] = ["kv", "txn", "watch", "lease", "maintenance", "members", "lock", "auth"];

#[test]
fn keys_are_read_written_and_compacted_as_in_etcd() {
    is_the_same("kv");
}

#[test]
fn transactions_are_those_of_etcd() {
    is_the_same("txn");
}

#[test]
fn watches_see_what_they_see_in_etcd() {
    is_the_same("watch");
}

#[test]
fn leases_live_and_end_as_in_etcd() {
    is_the_same("lease");
}

#[test]
fn servers_say_how_they_are() {
    is_the_same("maintenance");
}

#[test]
fn members_are_listed_and_changed() {
    is_the_same("members");
}

#[test]
fn locks_and_elections_work() {
    is_the_same("lock");
}

#[test]
fn users_may_do_what_they_may_in_etcd() {
    is_the_same("auth");
}

/// If outputs differ here, they differ by something that no server can be blamed for.
#[test]
#[ignore = "tests the comparison, not the lab: two groups of the real etcd"]
fn etcd_is_the_same_as_itself() {
    for session in ALL {
        compare(session, || Some((super::etcd()?, super::etcd()?)));
    }
}

fn is_the_same(session: &str) {
    compare(session, || Some((super::etcd()?, super::lab())));
}

/// Runs a session on two new groups, which are `None` if they cannot be made here.
fn compare(session: &str, groups: impl Fn() -> Option<(Group, Group)>) {
    if let Some(diff) = groups().and_then(|(expected, found)| difference(session, &expected, &found)) {
        panic!("`{session}` differs:\n{diff}");
    }
}

fn difference(session: &str, expected: &Group, found: &Group) -> Option<String> {
    let (expected, found) = thread::scope(|scope| {
        let expected = scope.spawn(|| run(session, expected));
        let found = run(session, found);
        (expected.join(), found)
    });
    let expected = expected.unwrap_or_else(|_| panic!("`{session}` does not run on etcd"));
    assert!(expected.lines().count() > 10, "`{session}` says next to nothing:\n{expected}");
    (expected != found).then(|| {
        let diff = TextDiff::from_lines(&expected, &found);
        diff.unified_diff().context_radius(4).header("etcd", "lab").to_string()
    })
}

/// Returns the output of a session, with names for whatever differs from group to group.
fn run(session: &str, group: &Group) -> String {
    let (mut names, leader, follower) = members(group);
    let endpoints = group.endpoints();
    let follower = &endpoints[follower];
    let sessions = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/comparison/sessions");
    let script = format!(". ./prelude.sh; . ./{session}.sh");
    let mut command = Command::new("timeout");
    command.args(["100", "bash", "-c", &script]).current_dir(sessions).env("SCRATCH", group.folder());
    command.env("LEADER", &endpoints[leader]).env("FOLLOWER", follower).env("ALL", endpoints.join(","));
    let output = command.output().unwrap();
    let mut text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() != Some(124), "`{session}` does not end:\n{text}\n{errors}");
    text = text.replace(&endpoints[leader], "leader:2379").replace(follower, "follower:2379");
    text = text.replace(&group.folder().display().to_string(), "scratch");
    // `etcdctl` logs attempts in lines of its own, with times; what matters in them is the code of an error.
    let log = Regex::new(r#"(?m)^\{"level":.*?(?:code = (.*?)"\})?\n"#).unwrap();
    let text = log.replace_all(&text, |line: &Captures<'_>| {
        line.get(1).map_or_else(String::new, |error| format!("code: {}\n", error.as_str()))
    });
    let term = Regex::new(r#"("raft_term":|"RaftTerm" : |"raftTerm":)[0-9]+"#).unwrap();
    let text = term.replace_all(&text, "${1}TERM");
    // Ids have names in the order in which they are seen. In fields they are decimal; elsewhere they are hexadecimal, those of this
    // lab's members with as few as one digit.
    let fields =
        r#"("(?:cluster_id|member_id|ID|id|lease|leader)":|"(?:ClusterID|MemberID|ID|Lease)" : )([0-9]+)"#;
    let members =
        r"(Member |cluster |transferred from | to |leader:2379, |move-leader |member remove ) *([0-9a-f]+)\b";
    // One id in sixteen begins with a zero, which is not always printed.
    let others = r"(\b)([0-9a-f]{12,16})\b";
    let mut text = text.into_owned();
    for (pattern, radix) in [(fields, 10), (members, 16), (others, 16)] {
        let id = Regex::new(pattern).unwrap();
        let named = id.replace_all(&text, |id: &Captures<'_>| {
            let name = match u64::from_str_radix(&id[2], radix) {
                Ok(0) | Err(_) => id[2].to_owned(),
                Ok(number) => {
                    let next = format!("<id {}>", names.len());
                    names.entry(number).or_insert(next).clone()
                }
            };
            format!("{}{name}", &id[1])
        });
        text = named.into_owned();
    }
    text
}

/// The ids of the cluster and its members, with names for the parts that they have in a session, and the indexes of the leader and of
/// the follower that is asked now and then.
fn members(group: &Group) -> (BTreeMap<u64, String>, usize, usize) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::new(group.endpoints()).unwrap();
        let leader = super::leader(&client).await;
        let follower = usize::from(leader == 0);
        let mut names = BTreeMap::new();
        for server in 0..group.endpoints().len() {
            let answer = client.call_at(server, rpc::STATUS, StatusRequest {}).await.unwrap();
            let header = answer.header.unwrap_or_default();
            let part = if server == leader {
                "<leader>"
            } else if server == follower {
                "<follower>"
            } else {
                "<other>"
            };
            names.insert(header.member_id, part.to_owned());
            names.insert(header.cluster_id, "<cluster>".to_owned());
        }
        (names, leader, follower)
    })
}
