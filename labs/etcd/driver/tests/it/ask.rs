//! `ask` sends its commands and no others.

use crate::{Group, with_open_files};

#[test]
fn an_administrator_runs_only_if_ask_is_given_one() {
    let group = Group::up("--servers 1 --spare 1 --admin LEARN:2");
    assert_eq!(group.run(&["ask", "PUT:k:v", "GET:k"]).lines().count(), 2);
    group.fails(&["ask", "--pre-vote", "true"], "nothing to ask");
    assert!(!group.run(&["member", "list"]).contains("server2"));
    assert_eq!(group.run(&["ask", "--admin", "LEARN:2", "PUT:k:v", "GET:k"]).lines().count(), 3);
    assert!(group.run(&["member", "list"]).contains("server2"));
}

#[test]
fn many_commands_share_their_connections_and_keep_their_text() {
    let group = Group::up("--servers 1");
    let commands: Vec<String> =
        (0..100).flat_map(|i| [format!(r"PUT:k:{i},%a|\"), "GET:k".to_owned()]).collect();
    let output =
        with_open_files(32).arg("ask").args(commands).arg("--dir").arg(group.folder.path()).output().unwrap();
    let lines = Vec::from_iter(str::from_utf8(&output.stdout).unwrap().lines());
    assert!(output.status.success() && lines.len() == 200, "{output:?}");
    for (i, pair) in lines.chunks(2).enumerate() {
        assert!(pair[1].contains(&format!(r"{i},%a|\")), "{pair:?}");
    }
}
