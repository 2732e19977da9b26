//! Compares searches that several processes share with those of one process: every number, verdict, trace and report is the same.

use std::io::{BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::thread;

use framework::testing::{Lab, LabOptions, Scenario};
use search::{BreadthFirst, Peers, Results, Searched, Settings, State};

use crate::brute_force::{Dice, Mishaps, Question, StepClaim, Switches, Table, table};
use crate::random_systems::{Naming, claims, fingerprint, initial, settings};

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

/// Lets several processes, which are threads here, share a search. Returns the results of each.
pub(crate) fn run_together(
    count: usize,
    starts: &[State],
    settings: &Settings,
    reduce: bool,
) -> Vec<Searched> {
    let (ours, theirs): (Vec<_>, Vec<_>) = (0..count).map(|_| UnixStream::pair().unwrap()).unzip();
    thread::scope(|scope| {
        scope.spawn(|| pass_on(theirs));
        let searches = ours.into_iter().enumerate().map(|(number, socket)| {
            let settings = Settings { threads: Some(1 + number % 2), ..settings.clone() };
            scope.spawn(move || {
                BreadthFirst::new(&settings)
                    .reduce(reduce)
                    .run_with(starts, &Peers::join(socket).unwrap())
                    .unwrap()
            })
        });
        let searches: Vec<_> = searches.collect();
        searches.into_iter().map(|search| search.join().unwrap()).collect()
    })
}

/// Everything in the results of a lab's system that does not depend on time, as text.
pub(crate) fn report(results: &Results) -> String {
    let Results { verdict, trace, missed, coverage, stats, .. } = results;
    let events = trace.as_ref().map(|trace| &trace.events);
    let near = missed.iter().flat_map(|missed| &missed.goals);
    let near: Vec<_> = near.map(|near| (&near.trace.events, near.states, &near.parts)).collect();
    let numbers = (stats.states, stats.generated, stats.memo_misses, &stats.levels, &stats.digests);
    format!("{verdict:?}\n{events:?}\n{near:?}\n{coverage:?}\n{numbers:?}")
}

/// Checks that each of several processes finds what one process finds, as `text` says it. Returns that.
fn compare(counts: &[usize], start: &State, settings: &Settings, text: fn(&Results) -> String) -> Results {
    let alone = search::bfs(start, &Settings { threads: Some(1), ..settings.clone() });
    let expected = text(&alone);
    for count in counts {
        for Searched { results, shares, .. } in
            run_together(*count, std::slice::from_ref(start), settings, false)
        {
            assert_eq!(text(&results), expected, "{count} processes");
            assert_eq!(results.stats.represented, alone.stats.represented);
            assert_eq!(shares.iter().map(|share| share.states).sum::<u64>(), alone.stats.states);
        }
    }
    alone
}

#[test]
fn several_processes_find_on_random_systems_what_one_does() {
    let mut words = std::collections::BTreeMap::new();
    for seed in 0..600 {
        let _naming = Naming("together", seed);
        let dice = &mut Dice::new(seed);
        let table = Table { panics: if dice.once_in(6) { 60 } else { 0 }, ..table(seed ^ 0x7777_0000) };
        let question = Question {
            switches: Switches::random(&table, dice),
            never: claims(&table, dice, 1),
            goals: claims(&table, dice, 2),
            prunes: if dice.once_in(3) { claims(&table, dice, 1) } else { Vec::new() },
            mishaps: if dice.once_in(3) { Mishaps::random(&table, dice) } else { Mishaps::default() },
            never_steps: (0..dice.below(7) / 5).map(|_| StepClaim::random(&table, dice)).collect(),
            stuck: dice.once_in(3).then(|| claims(&table, dice, 2)),
            max_depth: Some(12),
        };
        let (start, _) = initial(&table);
        let max_states = Some(if dice.once_in(3) { 100 } else { 2000 });
        let settings = Settings { max_states, ..settings(&question) };
        let count = [1, 2, 3, 7][usize::try_from(seed % 4).unwrap()];
        *words.entry(compare(&[count], &start, &settings, fingerprint).verdict.word()).or_insert(0) += 1;
    }
    let common =
        ["exhausted", "violated", "stuck", "handler-panicked", "goal-found", "budget-depth", "budget-states"];
    assert!(common.iter().all(|word| words.get(word).is_some_and(|count| *count >= 10)), "{words:?}");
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
    let found = compare(&[2, 7], &start, &settings.clone().max_depth(8), report);
    assert!(found.missed.is_some());
    let (start, settings) = scenario(&raft_lab::Raft, 3, 0, None);
    let settings = Settings { goals: Vec::new(), ..settings.max_depth(9) };
    let found = compare(&[3], &start, &settings, report);
    assert!(found.stats.levels[8] > 32_768, "one round expands the whole level");
    let settings = Settings { symmetry: true, ..settings.max_depth(8) };
    let found = compare(&[3], &start, &settings, report);
    assert!(found.coverage.symmetry.contains("are alike"), "{}", found.coverage.symmetry);
    let (start, settings) = scenario(&clientserver::ClientServer, 1, 2, Some("PUT:k:%a,GET:k"));
    assert!(!settings.monitors.is_empty());
    compare(&[2, 3], &start, &Settings { goals: Vec::new(), ..settings }, report);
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
