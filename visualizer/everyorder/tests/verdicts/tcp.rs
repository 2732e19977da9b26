//! Classic protocols on FIFO links: their counts, the reductions, and links with a capacity.

use std::time::Duration;

use everyorder::search::Conclusion::{Failed, Passed, Undecided};
use everyorder::{Address, Check, Context, Model, Node, Predicate, Strategy};
use serde::{Deserialize, Serialize};

use crate::classics::{self, Variant};
use crate::proofs::concludes;

fn check(name: &str, size: u16, variant: Variant) -> Check {
    Check::new(classics::model(name, size, variant).unwrap())
}

/// Returns the states of a check that passes.
fn states(check: Check) -> u64 {
    let report = check.run();
    assert_eq!(report.conclusion(), Passed, "{report}");
    report.results.stats.states
}

/// The general expansion of coupled systems has the same counts.
#[test]
fn a_plain_search_counts_every_state() {
    let counts = [
        ("ring", 10, 31_187),
        ("mutex", 3, 2_041),
        ("snapshot", 4, 23_533),
        ("safra", 3, 4_466),
        ("cache", 4, 45_672),
    ];
    for (name, size, count) in counts {
        assert_eq!(
            states(check(name, size, Variant::default()).strategy(Strategy::Bfs, 0).deadlock()),
            count,
            "{name}"
        );
    }
}

#[test]
fn symmetry_applies_to_caches_on_reliable_links() {
    // TLC counts as many.
    assert_eq!(states(check("cache", 5, Variant::default()).symmetry()), 10_590);
}

#[test]
fn each_model_passes_and_has_a_bug_that_is_found() {
    let sizes =
        [("ring", 5), ("crdt", 3), ("echo", 4), ("mutex", 2), ("snapshot", 3), ("safra", 3), ("cache", 3)];
    for (name, size) in sizes {
        let with = |variant| check(name, size, variant).deadlock().auto();
        concludes(Passed, with(Variant { live: true, ..Variant::default() }).strict());
        concludes(Failed, with(Variant { bug: true, ..Variant::default() }));
    }
    concludes(Failed, check("window", 2, Variant { bug: true, ..Variant::default() }).auto());
}

#[test]
fn auto_proves_a_large_ring_by_one_order_and_still_finds_its_bug() {
    let report = check("ring", 24, Variant::default()).deadlock().auto().run();
    assert_eq!(report.conclusion(), Passed, "{report}");

    // Each node has one sender, so a single execution is enough.
    let stats = &report.results.stats;
    assert_eq!(stats.states, u64::from(stats.depth) + 1);

    concludes(Failed, check("ring", 24, Variant { bug: true, ..Variant::default() }).deadlock().auto());
}

#[test]
fn a_capacity_decides_the_liveness_of_protocols_that_send_forever() {
    for stall in [false, true] {
        let variant = Variant { live: true, stall, ..Variant::default() };
        let window = check("window", 2, variant).lose(1);
        let gossip = check("crdt", 2, Variant { periodic: true, ..variant });

        for check in [window, gossip] {
            let details = concludes(if stall { Failed } else { Passed }, check.capacity(2).strict());
            assert_eq!(details.contains("up to 2 messages on a link"), !stall, "{details}");
        }
    }
}

#[test]
fn endless_queues_end_a_search_early_with_advice() {
    let gossip = check("crdt", 2, Variant { periodic: true, live: true, ..Variant::default() });
    let report = gossip.clone().strict().run();
    assert_eq!(report.conclusion(), Undecided);

    let text = report.to_string();
    assert!(text.contains("queues grow without end") && !text.contains("max_states"), "{text}");

    let (_, advice) = text.split_once("to accept that bound, use `.capacity(").unwrap();
    gossip.capacity(advice[..advice.find(')').unwrap()].parse().unwrap()).assert_ok();
}

/// Tells one peer on each tick, once it knows.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Gossip {
    knows: bool,
    /// The servers from the first to this one are its options.
    last_peer: u16,
}

impl Node for Gossip {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_secs(1));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.knows = true;
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        if self.knows {
            let peer = ctx.choose((1..=self.last_peer).map(Address::server));
            ctx.send(peer, ());
        }
        self.init(ctx);
    }
}

#[test]
fn a_livelock_says_whether_a_fair_choice_would_end_it() {
    for (last_peer, is_unfair) in [(3, true), (2, false)] {
        let node = |model: Model, i| model.node(Address::server(i), Gossip { knows: i == 1, last_peer });
        let all_know = Predicate::for_each("all know", |_, it: &Gossip| it.knows.into());
        let model = (1..=3).fold(Model::new(), node).eventually_always(all_know);

        let details = concludes(Failed, Check::new(model));
        assert_eq!(details.contains("this needs an unfair choice"), is_unfair, "{details}");
    }
}
