//! A small Raft on the slow disk of the example `disks`, with six classic mistakes that need long executions.

#[path = "../../examples/disks/disk.rs"]
mod disk;
mod model;
mod server;

use everyorder::{Address, Check};

use crate::disk::Syncs;
use crate::model::{LOG_MATCHING, NOTHING_LOST, ONE_LEADER, check};
use crate::server::Mistake;

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];
const CLIENT: Address = Address::client(1);

/// A mistake, the smallest system in which it shows, and the invariant that it violates there.
struct Case {
    mistake: Mistake,
    terms: u8,
    crashes: u16,
    violates: &'static str,
}

const CASES: [Case; 6] = [
    Case { mistake: Mistake::EarlyAcknowledgment, terms: 2, crashes: 1, violates: NOTHING_LOST },
    Case { mistake: Mistake::EarlyVote, terms: 1, crashes: 1, violates: ONE_LEADER },
    Case { mistake: Mistake::CountsUnsyncedCopy, terms: 2, crashes: 1, violates: NOTHING_LOST },
    Case { mistake: Mistake::EarlyCampaign, terms: 1, crashes: 1, violates: LOG_MATCHING },
    Case { mistake: Mistake::KeepsTornTail, terms: 1, crashes: 2, violates: ONE_LEADER },
    Case { mistake: Mistake::SkipsDamage, terms: 2, crashes: 1, violates: LOG_MATCHING },
];

impl Case {
    fn check(&self, syncs: Syncs) -> Check {
        check(Some(self.mistake), syncs, self.terms).crashes(self.crashes)
    }
}

#[test]
fn the_correct_log_is_exhausted() {
    let states = |syncs, terms| {
        let report = check(None, syncs, terms).strict().run();
        assert!(report.is_ok(), "{report}");
        report.results.stats.states
    };
    assert_eq!([states(Syncs::AtOnce, 1), states(Syncs::AtOnce, 2)], [1_418, 110_625]);
    assert_eq!([states(Syncs::Later, 1), states(Syncs::Later, 2)], [9_912, 1_398_294]);
    check(None, Syncs::Later, 1).crashes(2).assert_ok();
}

#[test]
fn breadth_first_search_finds_each_mistake() {
    for case in CASES {
        case.check(Syncs::Later).assert_violates(case.violates);
    }
}

#[test]
fn guided_search_finds_each_mistake() {
    for case in CASES {
        for seed in 1..=3 {
            // Every counterexample fits in this depth.
            let report = case.check(Syncs::Later).guided(seed).max_depth(32).max_states(100_000).run();
            assert_eq!(report.results.verdict.word(), "violated", "{:?}: {report}", case.mistake);
        }
    }
}

#[test]
fn no_mistake_shows_if_writes_are_immediate() {
    for case in CASES {
        case.check(Syncs::AtOnce).assert_ok();
    }
}
