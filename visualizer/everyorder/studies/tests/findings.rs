//! The command finds each known finding from the initial state, and nothing in the other scenarios.

use std::path::Path;
use std::process::Command;

/// Runs the command, checks its exit code, and returns its output.
fn run(arguments: &str, code: i32) -> String {
    let traces = Path::new(env!("CARGO_TARGET_TMPDIR")).join(arguments.replace(' ', "_"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_studies"));
    let output = command.args(arguments.split(' ')).arg("--traces").arg(traces).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

#[test]
fn guided_search_finds_the_known_findings() {
    run("raft next-index read-index request-snapshot removed-reader removed-leader early-send", 0);
    run("raft slow-snapshot", 0);
    run("omnipaxos", 0);
    run("openraft leaderless hole purge removed local-read slow-snapshots early-flush", 0);
    run("chitchat deletes", 0);
}

#[test]
fn the_other_scenarios_raise_no_alarm() {
    run("raft replication elections ticks snapshots learners joint slow-writes --max-states 30000", 0);
    run("openraft elections writes reads joint slow-writes slow-joint --max-states 30000", 0);
    run("chitchat sets --max-states 30000", 0);
}

#[test]
fn the_view_passes_a_complete_audit() {
    let text = run("raft one-term --strategy bfs --threads 2", 0);
    assert!(
        ["exhausted", "no difference in all", "\n9688 states"].iter().all(|part| text.contains(part)),
        "{text}"
    );
}

#[test]
fn a_trace_over_fifo_links_names_its_messages() {
    let text = run("raft removed-reader --links fifo", 0);
    let path = text.lines().find_map(|line| line.strip_prefix("trace: ")).unwrap();
    assert!(std::fs::read_to_string(path).unwrap().contains("MsgAppendResponse"));
}

#[test]
fn a_missed_finding_and_an_unknown_scenario_fail() {
    assert!(run("raft read-index --max-states 10", 1).contains("not found: reads are fresh"));
    assert!(run("omnipaxos joint", 2).contains("there are: takeover, election"));
}
