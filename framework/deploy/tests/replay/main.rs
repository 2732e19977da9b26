//! Recorded runs happen again in the model: those of right servers are paths of it, and flaws are found from the logs alone.
//!
//! The processes of the runs are those of this same program.

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

#[path = "../leaders/mod.rs"]
mod leaders;
mod real;
mod recorded;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

use clientserver::{AmoCommand, KvCommand};
use deploy::Event;
use deploy::replay::{self, Finding, Problem, Replayed, Settings};
use framework::Address;
use framework::testing::{Lab, LabOptions, Payload};
use libtest_mimic::{Arguments, Trial};
use raft::{Design, Handout, Message, Options, Raft};
use raft_variants as designs;

use designs::named::NAIVE;
use designs::{Flaw, Variant};
use real::{Habit, Watched, depose, pause};
use recorded::Cluster;

fn main() -> ExitCode {
    let flawed =
        |name, flaw| Watched { name, design: Variant { flaw, ..NAIVE }, options: Options::default() };
    let loses_vote = flawed("loses-vote", Flaw::LosesVote);
    let saves_late = flawed("saves-late", Flaw::SavesLate);
    let old_terms = flawed("counts-old-terms", Flaw::CountsOldTerms);
    let clock = Watched { name: "clock", design: Habit::LooksAtTheClock, options: Options::default() };
    let reads = Watched { name: "reads", design: Habit::ReadsAlone, options: Options::default() };
    let fast = Options {
        snapshot_every: Some(100),
        noop: true,
        read_index: true,
        pipelining: true,
        ..Options::default()
    };
    let right = Watched { name: "right", design: Handout, options: fast };
    let other = Watched { name: "other", design: designs::ALL[1].1, options: Options::default() };
    let quirky = Watched { name: "quirky", design: designs::QUIRKY[0], options: Options::default() };
    let known: [&dyn Lab; 8] =
        [&loses_vote, &saves_late, &old_terms, &clock, &reads, &right, &other, &quirky];
    if let Some(code) = deploy::enter(&known) {
        return code;
    }
    let tests = vec![
        test("a_simulated_run_is_a_path_of_the_model", a_simulated_run_is_a_path),
        test("a_power_cut_takes_only_what_was_not_saved", a_power_cut_is_not_a_violation),
        test("a_disk_that_loses_what_was_saved_is_found", a_lost_change_is_a_violation),
        test("a_message_that_was_never_sent_is_found", a_forged_message_is_a_violation),
        test("a_run_with_kills_is_a_path_of_the_model", {
            let right = right.clone();
            move || {
                let (_, replayed) = played(&right, |cluster, wait| {
                    (0..4).for_each(|_| depose(cluster, wait));
                    pause(cluster, wait);
                });
                assert!(replayed.finding.is_none(), "{:?}", replayed.finding);
                assert_eq!((replayed.cut.len(), replayed.restarts), (0, 4));
                assert!(replayed.compared > 30 && replayed.events > 300, "{replayed:?}");
            }
        }),
        test("runs_of_other_designs_are_paths_of_the_model", move || {
            for lab in [other, quirky] {
                let (_, replayed) = played(&lab, depose);
                assert!(replayed.finding.is_none() && replayed.restarts == 1, "{replayed:?}");
            }
        }),
        test("a_vote_that_is_not_saved_is_found", move || {
            assert_eq!(violated(&played(&loses_vote, |_, _| {}).1), "term, vote and log are persisted");
        }),
        test("a_reply_before_it_is_saved_is_found", move || {
            let (_, replayed) = played(&saves_late, |_, _| {});
            let Some(Finding { problem: Problem::CrashViolates { invariant, .. }, .. }) = &replayed.finding
            else {
                panic!("{:?}", replayed.finding)
            };
            assert_eq!(invariant, "a leader has the votes of a majority");
        }),
        test("a_commit_of_an_old_term_is_found", move || {
            let (_, replayed) =
                played(&old_terms, |cluster, wait| (0..6).for_each(|_| depose(cluster, wait)));
            assert_eq!(violated(&replayed), "a leader counts replicas only for entries of its current term");
        }),
        test("a_limited_recording_replays_from_a_checkpoint", {
            let right = right.clone();
            move || {
                let (dir, replayed) = played(&right, real::outgrow_the_recording);
                assert!(!replay::is_complete(dir.path()).unwrap());
                assert!(replayed.finding.is_none() && replayed.cut.is_empty(), "{replayed:?}");
                assert!(replayed.events > 0, "{replayed:?}");
            }
        }),
        test("a_stale_read_at_a_deposed_leader_is_found", move || {
            let (_, found) = played(&reads, real::read_at_old_leader);
            assert_eq!(violated(&found), "the responses to the clients are right");
        }),
        test("a_disk_that_forgets_is_found", move || a_disk_that_forgets(&right)),
        test("a_handler_that_reads_a_clock_is_found", move || {
            let (_, replayed) = played(&clock, |_, _| {});
            let why = not_a_path(&replayed);
            assert!(why.contains("which the handlers") || why.contains("than the handlers persist"), "{why}");
        }),
    ];
    let arguments = Arguments { test_threads: Some(1), ..Arguments::from_args() };
    libtest_mimic::run(&arguments, tests).exit_code()
}

fn test(name: &str, run: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || framework::testing::guard::catch(run).map_err(|panic| panic.text.into()))
}

/// Runs a lab's servers as processes with clients, and replays the run.
fn played<D: Design>(
    lab: &Watched<D>,
    disturb: impl FnOnce(&mut deploy::Cluster, &dyn Fn(usize)),
) -> (tempfile::TempDir, Replayed) {
    let dir = tempfile::tempdir().unwrap();
    real::run(dir.path(), lab, disturb);
    let replayed = replayed(dir.path(), lab);
    (dir, replayed)
}

fn replayed(dir: &Path, lab: &dyn Lab) -> Replayed {
    let header = replay::header(dir).unwrap();
    let scenario = lab.scenario(&header.options).unwrap();
    replay::replay(dir, lab, &scenario, &Settings::default()).unwrap()
}

fn violated(replayed: &Replayed) -> &str {
    match &replayed.finding {
        Some(Finding { problem: Problem::Violated { invariant, .. }, window }) => {
            assert!(!window.events.is_empty());
            invariant
        }
        other => panic!("{other:?}"),
    }
}

fn not_a_path(replayed: &Replayed) -> &str {
    match &replayed.finding {
        Some(Finding { problem: Problem::NotAPath { why, .. }, .. }) => why,
        other => panic!("{other:?}"),
    }
}

/// A server loses the end of its log, and continues.
fn a_disk_that_forgets<D: Design>(lab: &Watched<D>) {
    let (dir, replayed_before) = played(lab, |cluster, wait| {
        let (server, spare) = (Address::server(2), Address::server(3));
        // Without the third server, nothing commits unless this one saves it, so the part that is cut has saved changes.
        cluster.kill(spare);
        wait(20);
        let log = deploy::logs(cluster.run()).unwrap()[&server].last().unwrap().clone();
        let len = fs::metadata(&log).unwrap().len();
        wait(40);
        cluster.kill(server);
        File::options().write(true).open(&log).unwrap().set_len(len).unwrap();
        cluster.start(server, true).unwrap();
        cluster.start(spare, true).unwrap();
        wait(10);
    });
    let why = not_a_path(&replayed_before);
    assert!(why.contains("its disk has lost what was saved"), "{why} {}", dir.path().display());
}

fn options(own: &[(&str, &str)]) -> LabOptions {
    let own: BTreeMap<_, _> =
        own.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    LabOptions { servers: Some(3), own, ..LabOptions::default() }
}

/// Writes of four clients, and now and then a node that is killed.
fn simulated(dir: &Path, options: &LabOptions, seed: u64, turns: u64) -> Cluster {
    let mut cluster = Cluster::start(dir, &Raft, options, seed);
    for turn in 0..turns {
        if turn % 8 == 0 {
            let client = Address::client(1 + u16::try_from(turn / 8 % 4).unwrap());
            let command = KvCommand::Append { key: "k".to_owned(), value: "v".to_owned() };
            let command = AmoCommand { client, sequence: turn / 32 + 1, command };
            cluster.request(client, &Payload::new(Message::Request(command)).unwrap());
        }
        cluster.turn();
        if turn % 500 == 499 {
            let nodes = cluster.nodes();
            let victim = nodes[usize::try_from(cluster.draw(nodes.len() as u64)).unwrap()];
            cluster.kill(victim);
        }
    }
    cluster
}

fn a_simulated_run_is_a_path() {
    for own in [&[][..], &[("pipelining", "true"), ("read-index", "true"), ("snapshot-every", "40")]] {
        let dir = tempfile::tempdir().unwrap();
        let cluster = simulated(dir.path(), &options(own), 7, 4000);
        let begun = Instant::now();
        let replayed = replayed(dir.path(), &Raft);
        println!("{} events replayed in {:?}", replayed.events, begun.elapsed());
        assert!(replayed.finding.is_none(), "{:?}", replayed.finding);
        // In the model, a crash is an event, and the first start is not.
        assert_eq!((replayed.events, replayed.cut.len()), (cluster.events + 8 - 3, 0));
    }
}

/// Servers lose the ends of their logs, and others have got messages of these. What follows cannot happen again, which is said.
fn a_power_cut_is_not_a_violation() {
    let mut cut = 0;
    for seed in 1..=20 {
        let dir = tempfile::tempdir().unwrap();
        let mut cluster = simulated(dir.path(), &options(&[]), seed, 400);
        let (node, place) = (Address::server(1 + u16::try_from(seed % 3).unwrap()), cluster.draw(1 << 20));
        cluster.cut(node, |safe, end| safe + place % (end - safe + 1));
        (0..200).for_each(|_| cluster.turn());
        let replayed = replayed(dir.path(), &Raft);
        assert!(replayed.finding.is_none(), "seed {seed}: {:?}", replayed.finding);
        assert!(replayed.cut.iter().all(|cut| cut.sender == node), "seed {seed}: {:?}", replayed.cut);
        cut += usize::from(!replayed.cut.is_empty());
    }
    assert!(cut > 3, "no message of lost events arrived but in {cut} runs");
}

/// The disk says that a change is saved, and loses it.
fn a_lost_change_is_a_violation() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = simulated(dir.path(), &options(&[]), 3, 400);
    cluster.cut(Address::server(2), |safe, _| safe - 1);
    (0..200).for_each(|_| cluster.turn());
    let replayed = replayed(dir.path(), &Raft);
    let why = not_a_path(&replayed);
    assert!(why.contains("its disk has lost what was saved"), "{why}");
}

fn a_forged_message_is_a_violation() {
    for restart in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let mut cluster = simulated(dir.path(), &options(&[]), 4, 400);
        let (node, from) = (Address::server(1), Address::server(2));
        cluster.forge(node, Event::Deliver { from, start: 1, number: 1_000_000, saved: 0 });
        if restart {
            cluster.kill(from);
        }
        (0..50).for_each(|_| cluster.turn());
        let replayed = replayed(dir.path(), &Raft);
        let why = not_a_path(&replayed);
        // As long as the sender does not start again, it might still send the message; but it waits for the receiver, too.
        let problem = if restart { "which the handlers do not send" } else { "the logs wait for each other" };
        assert!(why.contains(problem), "{why}");
    }
}
