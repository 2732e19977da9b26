//! Compares the strategies on the bugs of the examples, and the reduction with the plain search on models with a history variable.
//!
//! `cargo bench -p everyorder --profile dev` prints two tables in Markdown, with the seconds that each check takes on one thread.

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]
#![allow(dead_code, unused_imports, reason = "the examples also have what only their tests use")]

#[path = "../../examples/protocols/commit.rs"]
mod commit;
#[path = "../../examples/disks/disk.rs"]
mod disk;
#[path = "../../tests/slow_raft/model.rs"]
mod model;
#[path = "../../examples/protocols/paxos.rs"]
mod paxos;
#[path = "../../examples/protocols/register.rs"]
mod register;
#[path = "../../tests/slow_raft/server.rs"]
mod server;
#[path = "../../examples/protocols/termination.rs"]
mod termination;
mod views;

use std::sync::Arc;
use std::time::Instant;

use everyorder::search::{Conclusion, Strategy};
use everyorder::{Address, Check, Report};

use crate::server::Mistake;

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];
const CLIENT: Address = Address::client(1);

fn timed(check: Check) -> (f64, Report) {
    let check = check.configure(|settings| {
        settings.threads = Some(1);
        settings.progress = Some(Arc::new(|_| {}));
    });
    let begun = Instant::now();
    let report = check.run();
    (begun.elapsed().as_secs_f64(), report)
}

/// Returns the seconds until a check fails, or infinity if it does not.
fn time_to_bug(check: Check) -> f64 {
    let (seconds, report) = timed(check);
    if report.conclusion() == Conclusion::Failed { seconds } else { f64::INFINITY }
}

fn main() {
    if !std::env::args().any(|argument| argument == "--bench") {
        return;
    }
    let disk =
        |mistake, terms, crashes| model::check(Some(mistake), disk::Syncs::Later, terms).crashes(crashes);
    let bugs = [
        ("Paxos", paxos::check(false)),
        ("Paxos, by its votes", paxos::check_votes(false, 3)),
        ("ABD register", register::check(false)),
        ("termination detection", termination::check(false)),
        ("early acknowledgment", disk(Mistake::EarlyAcknowledgment, 2, 1)),
        ("early vote", disk(Mistake::EarlyVote, 1, 1)),
        ("unsynced copy", disk(Mistake::CountsUnsyncedCopy, 2, 1)),
        ("early campaign", disk(Mistake::EarlyCampaign, 1, 1)),
        ("torn tail", disk(Mistake::KeepsTornTail, 1, 2)),
        ("skipped damage", disk(Mistake::SkipsDamage, 2, 1)),
    ];
    println!(
        "| bug | no options | `bfs` | `reduce` | `guided` | no options / best |\n|---|--:|--:|--:|--:|--:|"
    );
    for (name, check) in bugs {
        let single =
            [check.clone().strategy(Strategy::Bfs, 0), check.clone().reduce(), check.clone().guided(0)];
        let [plain, reduced, guided] = single.map(time_to_bug);
        let default = time_to_bug(check);
        let ratio = default / plain.min(reduced).min(guided);
        println!("| {name} | {default:.2} | {plain:.2} | {reduced:.2} | {guided:.2} | {ratio:.1} |");
    }
    // Only the plain search checks liveness.
    println!("| two-phase commit | {:.2} | | | | |", time_to_bug(commit::check(commit::Retry::Never, 0)));

    println!("\n| model | states | seconds | reduced states | seconds | ratio |\n|---|--:|--:|--:|--:|--:|");
    for (name, check) in
        [("Paxos, by its votes", paxos::check_votes(true, 3)), ("view changes", views::check())]
    {
        let [(plain, states), (reduced, kept)] = [check.clone().strategy(Strategy::Bfs, 0), check.reduce()]
            .map(|check| {
                let (seconds, report) = timed(check.max_states(u64::MAX));
                assert!(report.is_ok(), "{report}");
                (seconds, report.results.stats.states)
            });
        assert!(kept < states, "the reduction is off for {name}");
        println!("| {name} | {states} | {plain:.1} | {kept} | {reduced:.2} | {:.0} |", plain / reduced);
    }
}
