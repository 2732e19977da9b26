//! Liveness failures that lie far beyond the states which a breadth-first search can visit.

use std::time::Duration;

use everyorder::search::Conclusion::{Failed, Undecided};
use everyorder::{Address, Check, Context, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const RUNNERS: u16 = 12;
const LAPS: u8 = 6;

/// Runs its laps by messages to itself, independently of the others.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Runner {
    laps: u8,
    last_lap: u8,
    /// Whether it then keeps moving, by a timer.
    fidgets: bool,
    leans_left: bool,
}

impl Node for Runner {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        if self.laps < self.last_lap {
            ctx.send(ctx.address(), self.laps);
        } else if self.fidgets {
            ctx.set_timer((), Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, _: Address, lap: u8, ctx: &mut Context<u8, ()>) {
        if lap == self.laps {
            self.laps += 1;
            self.init(ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.leans_left = !self.leans_left;
        self.init(ctx);
    }
}

/// Returns a check that all runners finish. The first stops after `last_lap`.
fn race(last_lap: u8, fidgets: bool, links: Links) -> Check {
    let mut model = Model::new().links(links);
    for number in 1..=RUNNERS {
        let last_lap = if number == 1 { last_lap } else { LAPS };
        model = model.node(Address::server(number), Runner { laps: 0, last_lap, fidgets, leans_left: false });
    }

    let all_finish = Predicate::for_each("all finish", |_, it: &Runner| (it.laps == LAPS).into());
    Check::new(model.eventually_always(all_finish)).lose(0).max_states(20_000)
}

#[test]
fn dives_find_a_deep_end_and_a_deep_cycle_on_all_links() {
    for &links in Links::ALL {
        assert!(concludes(Failed, race(LAPS - 1, false, links)).starts_with("deadlock"), "{links}");
        assert!(concludes(Failed, race(LAPS - 1, true, links)).starts_with("livelock"), "{links}");
    }
}

#[test]
fn dives_neither_refute_nor_prove_a_correct_protocol() {
    for &links in Links::ALL {
        concludes(Undecided, race(LAPS, true, links));
    }
}

#[test]
fn dives_follow_every_strategy() {
    let strategies: [fn(Check) -> Check; 4] =
        [Check::auto, Check::reduce, |it| it.random(1), |it| it.guided(1)];
    for strategy in strategies {
        let text = concludes(Failed, strategy(race(LAPS - 1, true, Links::ReliableFifo)));
        assert!(text.contains("at the end, server1.laps is 5") && !text.contains("guess"), "{text}");
    }
}

/// Tosses a coin at each tick, and stops for good only after one sequence of results.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Gambler {
    /// The last results, after a leading 1.
    tosses: u32,
    ruin: u32,
}

impl Node for Gambler {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        if self.tosses != self.ruin {
            ctx.set_timer((), Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.tosses = 2 * self.tosses + ctx.choose([0, 1]);
        if self.tosses >= 512 {
            self.tosses = 256 + self.tosses % 256;
        }
        if self.tosses == self.ruin && ctx.address() == Address::server(1) {
            ctx.send(LEDGER, ());
        }
        self.init(ctx);
    }
}

const LEDGER: Address = Address::named("ledger");

/// Flips with each message.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Ledger(bool);

impl Node for Ledger {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 = !self.0;
    }
}

#[test]
fn a_deadlock_that_dives_miss_is_found_within_the_limit() {
    let mut model = Model::new().node(LEDGER, Ledger(false)).ends_when(Predicate::never());
    for (number, ruin) in [(1, 0b1101), (2, 0b1_1011), (3, 0b1010)] {
        model = model.node(Address::server(number), Gambler { tosses: 1, ruin });
    }

    let check = Check::new(model).lose(0).max_states(600_000).accept_bound();
    let report = concludes(Failed, check);
    assert!(report.contains("a duplicate of"), "{report}");
}
