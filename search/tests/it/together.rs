//! Compares searches that several processes share with those of one process: every number, verdict, trace and report is the same.

use std::io::{BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::thread;

use framework::testing::{Lab, LabOptions, Scenario};
use search::{BreadthFirst, Peers, Results, Searched, Settings, State};

fn number(stream: &mut impl Read) -> usize {
    let mut bytes = [0; 8];
    stream.read_exact(&mut bytes).unwrap();
    usize::try_from(u64::from_le_bytes(bytes)).unwrap()
}

fn words(numbers: &[usize]) -> Vec<u8> {
    numbers.iter().flat_map(|number| (*number as u64).to_le_bytes()).collect()
}

/// Passes on what processes send, as the program `dataflow` does.
fn pass_on(mut processes: Vec<UnixStream>) {
    let count = processes.len();
    for (me, process) in processes.iter_mut().enumerate() {
        process.write_all(&words(&[count, me])).unwrap();
    }
    let mut readers: Vec<_> = processes.iter().map(|p| BufReader::new(p.try_clone().unwrap())).collect();
    loop {
        let parcels = readers.iter_mut().map(|reader| -> Vec<Vec<u8>> {
            let parcels = 0..number(reader);
            let parcel = |_| {
                let mut parcel = vec![0; number(reader)];
                reader.read_exact(&mut parcel).unwrap();
                parcel
            };
            parcels.map(parcel).collect()
        });
        let parcels: Vec<_> = parcels.collect();
        if parcels.iter().all(Vec::is_empty) {
            return;
        }
        for (to, process) in processes.iter_mut().enumerate() {
            let mut answer = words(&[count]);
            for of_process in &parcels {
                let parcel = of_process.get(to).unwrap_or(&of_process[0]);
                answer.extend(words(&[parcel.len()]));
                answer.extend(parcel);
            }
            process.write_all(&answer).unwrap();
        }
    }
}

/// Runs a search in several processes, which are threads here. Returns the results of each.
pub(crate) fn in_processes<R: Send>(count: usize, search: impl Fn(usize, Peers) -> R + Sync) -> Vec<R> {
    let (ours, theirs): (Vec<_>, Vec<_>) = (0..count).map(|_| UnixStream::pair().unwrap()).unzip();
    thread::scope(|scope| {
        scope.spawn(|| pass_on(theirs));
        let search = &search;
        let spawn = |(number, socket)| scope.spawn(move || search(number, Peers::join(socket).unwrap()));
        let searches: Vec<_> = ours.into_iter().enumerate().map(spawn).collect();
        searches.into_iter().map(|search| search.join().unwrap()).collect()
    })
}

/// Lets several processes share a breadth-first search.
pub(crate) fn run_together(
    count: usize,
    starts: &[State],
    settings: &Settings,
    reduce: bool,
) -> Vec<Searched> {
    in_processes(count, |number, peers| {
        let settings = settings.clone().threads(1 + number % 2);
        BreadthFirst::new(&settings).reduce(reduce).run_with(starts, &peers).unwrap()
    })
}

/// Returns the [`report`] together with the states that were found and the sizes of the engine's tables.
pub(crate) fn fingerprint(results: &Results) -> String {
    let Results { trace, goal_states, missed, stats, .. } = results;
    let near = missed.iter().flat_map(|missed| &missed.goals).map(|near| &near.state);
    let states = trace.iter().map(|trace| &trace.start).chain(goal_states).chain(near);
    let states: Vec<_> = states.map(State::encode).collect();
    let found =
        (trace.as_ref().map(|trace| trace.found_len), missed.as_ref().map(|missed| &missed.obstacles));
    let numbers =
        (stats.depth, stats.handler_calls, stats.components, stats.locals, stats.messages, stats.probes);
    format!("{}\n{states:?}\n{found:?}\n{numbers:?}", report(results))
}

/// Returns the verdict, the traces and the counts of a search, as text.
pub(crate) fn report(results: &Results) -> String {
    let Results { verdict, trace, missed, coverage, stats, .. } = results;
    let events = trace.as_ref().map(|trace| &trace.events);
    let near = missed.iter().flat_map(|missed| &missed.goals);
    let near: Vec<_> = near.map(|near| (&near.trace.events, near.states, &near.parts)).collect();
    let numbers = (stats.states, stats.generated, stats.memo_misses, &stats.levels, &stats.digests);
    format!("{verdict:?}\n{events:?}\n{near:?}\n{coverage:?}\n{numbers:?}")
}

/// Checks that each of several processes finds what one process finds, and returns that.
fn compare(counts: &[usize], start: &State, settings: &Settings) -> Results {
    let alone = search::bfs(start, &Settings { threads: Some(1), ..settings.clone() });
    let expected = report(&alone);
    for count in counts {
        for Searched { results, shares, .. } in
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
    let (ours, mut theirs) = UnixStream::pair().unwrap();
    let lost = thread::scope(|scope| {
        let search = scope.spawn(|| search::bfs_with(&Peers::join(ours).unwrap(), &start, &settings));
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
