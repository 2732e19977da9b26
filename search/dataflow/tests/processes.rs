//! The program connects real processes, and ends the search when one of them dies.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

use std::env;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio, abort};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use search::{Peers, Progress, Query, QueryError, Results, Settings, State};

/// Set for a process that joins a search; its value says whether it dies in the middle.
const JOINS: &str = "TEST_JOINS";

fn search(peers: Peers, dies: bool) -> Result<Results, QueryError> {
    let die = move |progress: &Progress| {
        if dies && progress.states > 3_000 {
            abort();
        }
    };
    let settings = Settings { progress: Some(Arc::new(die)), ..Settings::default().threads(1) };
    let start = State::initial(&models::two_phase_commit::system(5)).unwrap();
    let mut query = Query::new(settings);
    query.peers = Some(Arc::new(peers));
    Ok(query.run(&start)?.results)
}

#[test]
#[ignore = "not a test: the entry point of the other processes"]
fn peer() {
    let dies = env::var_os(JOINS).expect("`shared` starts this process");
    let socket: OwnedFd = io::stdin().as_fd().try_clone_to_owned().unwrap();
    let peers = Peers::join(UnixStream::from(socket)).unwrap();
    let dies = dies == "dies" && peers.me() == 2;
    let _the_first_one_tells = search(peers, dies);
}

/// Searches with two other processes.
fn shared(others: &str) -> Result<Results, QueryError> {
    let (ours, theirs) = UnixStream::pair().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_dataflow"));
    command.args(["3", "", ""]).arg(env::current_exe().unwrap()).args(["--exact", "peer", "--ignored"]);
    let mut program =
        command.env(JOINS, others).stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).spawn().unwrap();
    drop(command);
    let found = search(Peers::join(ours).unwrap(), false);
    let mut looks = 0;
    while program.try_wait().unwrap().is_none() {
        looks += 1;
        assert!(looks < 3000, "the program does not end");
        thread::sleep(Duration::from_millis(20));
    }
    found
}

#[test]
fn three_processes_find_what_one_does() {
    let results = shared("lives").unwrap();
    assert_eq!(results.stats.states, 8_832);
}

#[test]
fn a_process_that_dies_ends_the_search_without_a_result() {
    let lost = shared("dies").unwrap_err().to_string();
    assert!(lost.starts_with("process 2 ended before the search was over (signal: 6"), "{lost}");
}
