//! A write-ahead log on a slow disk, with four classic mistakes; see `docs/disks.md`.
//!
//! `cargo run --example disks` shows the counterexamples, and `cargo test --example disks` checks every verdict.

mod disk;
mod log;

use everyorder::{Address, Check, Model, Outcome, Predicate};

use crate::disk::Syncs;
use crate::log::{Mistake, RECORDS, SERVER, Server, Writer};

const WRITER: Address = Address::named("writer");
const NOTHING_LOST: &str = "no confirmed record is lost";

/// Each mistake, with the number of crashes that it needs.
const CASES: [(Mistake, u16); 4] = [
    (Mistake::ConfirmsEarly, 1),
    (Mistake::ConfirmsDuplicateEarly, 1),
    (Mistake::KeepsTornTail, 2),
    (Mistake::SkipsDamage, 1),
];

fn nothing_lost() -> Predicate {
    Predicate::new(NOTHING_LOST, |view| {
        let (Some(server), Some(writer)) = (view.node::<Server>(SERVER), view.node::<Writer>(WRITER)) else {
            return Outcome::holds();
        };

        match writer.confirmed.iter().find(|index| server.log.get(**index) != Some(&RECORDS[**index])) {
            Some(index) => Outcome::fails(format!("record {index} was confirmed")).blaming(SERVER, "log"),
            None => Outcome::holds(),
        }
    })
}

fn check(mistake: Option<Mistake>, syncs: Syncs, crashes: u16) -> Check {
    let done = Predicate::for_each("all records are confirmed", |_, writer: &Writer| {
        (writer.confirmed.len() == RECORDS.len()).into()
    });
    let model = Model::new()
        .node(SERVER, Server::new(mistake, syncs))
        .node(WRITER, Writer::default())
        .invariant(nothing_lost())
        .goal(done);
    Check::new(model).crashes(crashes).sparing(WRITER)
}

#[expect(clippy::print_stdout, reason = "the example shows its results")]
fn main() {
    for (mistake, crashes) in CASES {
        println!("# {mistake:?}\n\n{}\n", check(Some(mistake), Syncs::Later, crashes).run());
    }
}

#[test]
fn the_correct_log_survives_three_crashes() {
    check(None, Syncs::Later, 3).assert_ok();
}

#[test]
fn each_mistake_needs_its_crashes_and_a_slow_disk() {
    for (mistake, crashes) in CASES {
        check(Some(mistake), Syncs::Later, crashes).assert_violates(NOTHING_LOST);
        check(Some(mistake), Syncs::Later, crashes - 1).assert_ok();
        check(Some(mistake), Syncs::AtOnce, crashes).assert_ok();
    }
}
