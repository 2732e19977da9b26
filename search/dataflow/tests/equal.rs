//! Searches that are shared through the dataflow find what one process finds, in any mix of threads, processes and machines.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::thread;
use std::time::Duration;

use dataflow::{Hosts, Links, run};
use search::{Peers, Query, Results, Settings, State};
use tempfile::TempDir;

/// Returns a folder whose secret consists of one digit, or that has none.
fn folder(digit: Option<&str>) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    if let Some(digit) = digit {
        fs::write(folder.path().join("secret"), digit.repeat(32)).unwrap();
    }
    folder
}

/// Runs a search on several machines, which are threads here, with some processes on each.
fn shared(machines: usize, processes: usize, start: &State, settings: &Settings) -> Vec<Results> {
    // Free ports, as far as one can know.
    let listeners: Vec<TcpListener> =
        (0..machines).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
    let hosts: Vec<String> = listeners.iter().map(|l| l.local_addr().unwrap().to_string()).collect();
    drop(listeners);
    let list = &format!("# the machines\n{}\n", hosts.join("\n"));
    thread::scope(|scope| {
        let mut searches = Vec::new();
        for _ in 0..machines {
            let (ours, theirs): (Vec<_>, Vec<_>) =
                (0..processes).map(|_| UnixStream::pair().unwrap()).unzip();
            let links = Links::new(theirs.into_iter().map(|socket| (socket, None)).collect());
            scope.spawn(move || {
                let hosts = (machines > 1).then(|| {
                    Hosts::meet(list, folder(None).path(), "a test", Duration::from_secs(60)).unwrap()
                });
                run(&links, hosts).unwrap();
            });
            searches.extend(ours.into_iter().map(|socket| {
                scope.spawn(|| {
                    let mut query = Query::new(settings.clone());
                    query.peers = Some(Peers::join(socket).unwrap().into());
                    query.run(start).unwrap().results
                })
            }));
        }
        searches.into_iter().map(|search| search.join().unwrap()).collect()
    })
}

#[test]
fn every_mix_of_threads_and_processes_finds_the_same() {
    let systems = [
        (
            models::two_phase_commit::system(5),
            Settings::default().invariant(models::two_phase_commit::consistent()),
        ),
        (models::paxos::system(&["a", "b"], 3), Settings::default().max_depth(10)),
    ];
    for (system, settings) in systems {
        let start = State::initial(&system).unwrap();
        let settings = settings.threads(1);
        let alone = Query::new(settings.clone()).run(&start).unwrap().results;
        for (machines, processes) in [(1, 1), (1, 2), (1, 7), (3, 1), (2, 2), (7, 1)] {
            let found = shared(machines, processes, &start, &settings);
            assert_eq!(found.len(), machines * processes);
            for results in found {
                assert_eq!(results.verdict, alone.verdict);
                assert_eq!(results.stats.digests, alone.stats.digests, "{machines} machines");
                assert_eq!(results.stats.generated, alone.stats.generated);
                assert_eq!(results.coverage, alone.coverage);
            }
        }
    }
}

#[test]
fn a_wrong_list_of_machines_is_refused() {
    let folder = folder(Some("1"));
    let meet = |list: &str| {
        Hosts::meet(list, folder.path(), "a test", Duration::from_millis(300)).map(drop).unwrap_err()
    };
    assert_eq!(meet(""), "no address in the list belongs to this machine and is free");
    assert!(meet("nonsense").starts_with("`nonsense` is not an address such as `10.0.0.1:7000`: "));
    // The second address does not answer.
    let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let problem = meet(&format!("{free}\n192.0.2.1:7000"));
    assert!(problem.starts_with("no answer from `192.0.2.1:7000`"), "{problem}");
}

#[test]
fn a_list_beyond_loopback_needs_a_secret() {
    // The port is taken, so nothing could listen on it even without the refusal.
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = format!("0.0.0.0:{}", taken.local_addr().unwrap().port());
    let problem = Hosts::meet(&host, folder(None).path(), "a test", Duration::ZERO).map(drop).unwrap_err();
    assert!(problem.starts_with(&format!("`{host}` is not a loopback address")), "{problem}");
}

#[test]
fn a_machine_without_the_secret_is_turned_away_and_the_others_still_meet() {
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let list = listeners.map(|listener| listener.local_addr().unwrap().to_string()).join("\n");
    let meet =
        |digit, search| Hosts::meet(&list, folder(digit).path(), search, Duration::from_secs(60)).map(drop);

    thread::scope(|scope| {
        let first = scope.spawn(|| meet(Some("1"), "a test"));
        // It has to get the first address.
        while TcpStream::connect(list.lines().next().unwrap()).is_err() {
            assert!(!first.is_finished());
            thread::yield_now();
        }

        for (digit, search) in [(None, "a test"), (Some("2"), "a test"), (None, "another test")] {
            let problem = meet(digit, search).unwrap_err();
            assert!(problem.starts_with("authentication failed"), "{problem}");
        }
        meet(Some("1"), "a test").unwrap();
        first.join().unwrap().unwrap();
    });
}
