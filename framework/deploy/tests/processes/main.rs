//! Clusters of real processes that are killed, paused, cut off from each other and given bad disks, while clients record what
//! they see. Every history has to be linearizable.
//!
//! ```sh
//! cargo test -p everyorder-deploy --test processes                          # a sample, about a minute
//! cargo test -p everyorder-deploy --test processes -- --include-ignored     # the long form, with a hundred kills for each design
//! DEPLOY_SEED=7 cargo test -p everyorder-deploy --test processes kills      # other random choices
//! ```
//!
//! The nodes are processes of this same program.

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod arena;
mod disks;
mod effects;
mod faults;
#[path = "../../../runner/tests/it/gossip.rs"]
mod gossip;
mod kills;
mod labs;
#[path = "../leaders/mod.rs"]
mod leaders;
mod leases;

use std::process::ExitCode;

use clientserver::ClientServer;
use framework::testing::Lab;
use libtest_mimic::{Arguments, Trial};
use paxos::Paxos;
use pingpong::PingPong;
use primarybackup::PrimaryBackup;
use raft::{Handout, Raft};
use raft_variants as designs;
use shardedstore::ShardedStore;

use crate::arena::Deployed;
use crate::designs::{Flaw, Variant, named};

/// A design with a mistake.
const EARLY: Variant = Variant { flaw: Flaw::AnswersEarly, ..named::NAIVE };

fn main() -> ExitCode {
    let reference = Deployed::new("reference", Handout);
    let others = designs::ALL.map(|(name, variant)| Deployed::new(name, variant));
    let quirks = ["counts-late-votes", "refuses-repeats", "match-may-shrink"];
    let quirky = quirks.into_iter().zip(designs::QUIRKY).map(|(name, variant)| Deployed::new(name, variant));
    let variants: Vec<Deployed<Variant>> = others.into_iter().chain(quirky).collect();
    let early = Deployed::new("early", EARLY);
    let mut known: Vec<&dyn Lab> =
        vec![&PingPong, &ClientServer, &PrimaryBackup, &Paxos, &Raft, &ShardedStore, &reference, &early];
    known.extend(variants.iter().map(|lab| lab as &dyn Lab));
    known.extend(effects::LABS.iter().map(|lab| lab as &dyn Lab));
    if let Some(code) = deploy::enter(&known) {
        return code;
    }
    let mut tests = vec![
        Trial::test("labs_answer", || run(labs::all_labs_answer)),
        Trial::test("labs_a_cluster_goes_on_where_it_was", || run(labs::a_cluster_goes_on_where_it_was)),
        Trial::test("labs_a_cluster_gets_a_spare", || {
            run(labs::a_cluster_without_spares_gets_one_and_replays)
        }),
        Trial::test("labs_several_machines_run_one_cluster", || run(labs::several_machines_run_one_cluster)),
        Trial::test("labs_problems_are_sentences", || run(labs::problems_are_sentences)),
        Trial::test("leases_a_stopped_leader_serves_no_stale_read", || {
            run(leases::a_stopped_leader_serves_no_stale_read)
        }),
        Trial::test("effects_and_links_replay", || run(effects::runs_replay_under_their_links)),
        Trial::test("disks_a_torn_end_is_the_state_before", || run(disks::a_torn_end_is_the_state_before)),
        Trial::test("disks_damage_is_refused", || run(disks::damage_is_refused)),
        Trial::test("disks_that_forget", || run(disks::forgotten_entries_end_a_server)),
        Trial::test("disks_full", || run(disks::a_full_disk_loses_nothing)),
        Trial::test("disks_failing", || run(disks::a_failing_disk_loses_nothing))
            .with_ignored_flag(!disks::can_fail() && std::env::var_os("CI").is_none()),
        Trial::test("faults_reveal_a_leader_that_answers_early", || {
            run(faults::reveal_a_leader_that_answers_early)
        }),
    ];
    tests.extend(of_design(reference, true));
    // Two others in the sample, all in the long form.
    tests.extend(variants.into_iter().enumerate().flat_map(|(i, lab)| of_design(lab, i < 2)));
    // Each test needs all processors.
    let arguments = Arguments { test_threads: Some(1), ..Arguments::from_args() };
    libtest_mimic::run(&arguments, tests).exit_code()
}

/// The tests that every right design of Raft has to pass: the long form, and maybe the short one.
fn of_design<D: raft::Design + Clone>(lab: Deployed<D>, with_sample: bool) -> Vec<Trial> {
    let test = |what: &str, is_long: bool, run_it: fn(&Deployed<D>)| {
        let (lab, name) =
            (lab.clone(), format!("{what}_{}{}", lab.name(), if is_long { "_long" } else { "" }));
        Trial::test(name, move || run(|| run_it(&lab))).with_ignored_flag(is_long)
    };
    let mut tests = vec![
        test("kills", true, |lab| kills::lose_nothing(lab, 100)),
        test("faults", true, |lab| faults::are_survived(lab, 60)),
    ];
    if with_sample {
        tests.push(test("kills", false, |lab| kills::lose_nothing(lab, 6)));
        tests.push(test("faults", false, |lab| faults::are_survived(lab, 8)));
    }
    tests
}

/// Turns a panic into a failure, so that the other tests still run.
fn run(test: impl FnOnce()) -> Result<(), libtest_mimic::Failed> {
    framework::testing::guard::catch(test).map_err(|panic| panic.text.into())
}
