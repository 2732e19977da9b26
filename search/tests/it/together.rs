//! Compares searches that several processes share with those of one process: every number, verdict, trace and report is the same.

use std::io::Write;
use std::thread;

use framework::testing::{Lab, LabOptions, Scenario};
use host::os::sockets;
use search::{Details, Peers, Report, Results, Settings, State};
use search_tests::processes::{in_processes, words};
use search_tests::queries::{bfs, query};
use search_tests::results::report;

/// Lets several processes share a breadth-first search.
pub(crate) fn run_together(count: usize, starts: &[State], settings: &Settings, reduce: bool) -> Vec<Report> {
    in_processes(count, |number, peers| {
        let mut query = query(&settings.clone().threads(1 + number % 2));
        (query.reduce, query.peers) = (reduce, Some(peers.into()));
        query.run(&starts).unwrap()
    })
}

/// Checks that each of several processes finds what one process finds, and returns that.
fn compare(counts: &[usize], start: &State, settings: &Settings) -> Results {
    let alone = bfs(start, &Settings { threads: Some(1), ..settings.clone() });
    let expected = report(&alone);
    for count in counts {
        for Report { results, details: Details { shares, .. }, .. } in
            run_together(*count, std::slice::from_ref(start), settings, false)
        {
            assert_eq!(report(&results), expected, "{count} processes");
            assert_eq!(results.stats.represented, alone.stats.represented);
            assert_eq!(shares.iter().map(|share| share.states).sum::<u64>(), alone.stats.states);
        }
    }
    alone
}

fn scenario(lab: &dyn Lab, servers: u16, clients: u16, workload: Option<&str>) -> (State, Settings) {
    let defaults =
        lab.options().into_iter().map(|option| (option.name.to_owned(), option.default.to_owned()));
    let options = LabOptions {
        servers: Some(servers),
        clients: Some(clients),
        workload: workload.map(str::to_owned),
        own: defaults.collect(),
        ..LabOptions::default()
    };
    let Scenario { system, invariants, monitors, goals, .. } = lab.scenario(&options).unwrap();
    let settings = Settings { invariants, monitors, goals, ..Settings::default() };
    (State::initial(&system).unwrap(), settings)
}

#[test]
fn several_processes_share_levels_of_many_rounds_monitors_and_symmetry() {
    let (start, settings) = scenario(&raft_lab::Raft, 3, 1, None);
    let found = compare(&[2, 7], &start, &settings.clone().max_depth(8));
    assert!(found.missed.is_some());
    let (start, settings) = scenario(&raft_lab::Raft, 3, 0, None);
    let settings = Settings { goals: Vec::new(), ..settings.max_depth(9) };
    let found = compare(&[3], &start, &settings);
    assert!(found.stats.levels[8] > 32_768, "one round expands the whole level");
    let settings = Settings { symmetry: true, ..settings.max_depth(8) };
    let found = compare(&[3], &start, &settings);
    assert!(found.coverage.symmetry.contains("are alike"), "{}", found.coverage.symmetry);
    let (start, settings) = scenario(&clientserver::ClientServer, 1, 2, Some("PUT:k:%a,GET:k"));
    assert!(!settings.monitors.is_empty());
    compare(&[2, 3], &start, &Settings { goals: Vec::new(), ..settings });
}

#[test]
fn a_lost_process_ends_the_search_without_a_result() {
    let (start, settings) = scenario(&raft_lab::Raft, 3, 1, None);
    let (ours, mut theirs) = sockets::pair().unwrap();
    let lost = thread::scope(|scope| {
        let search = scope.spawn(|| {
            let mut query = query(&settings);
            query.peers = Some(Peers::join(ours).unwrap().into());
            query.run(&start)
        });
        theirs.write_all(&words(&[2, 0])).unwrap();
        // It says why, in place of an answer.
        let reason = "process 1 ended";
        theirs.write_all(&words(&[0, reason.len()])).unwrap();
        theirs.write_all(reason.as_bytes()).unwrap();
        drop(theirs);
        search.join().unwrap().unwrap_err()
    });
    assert_eq!(lost.to_string(), "process 1 ended");
}
