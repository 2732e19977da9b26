//! The choices of the default search: its reductions, its traces, its capacities, and what it says when it is undecided.

use everyorder::search::Conclusion::{Failed, GoalNotFound, Passed, Undecided};
use everyorder::trace::TraceFile;
use everyorder::{Address, Check, Context, Links, Model, Node, Predicate, Report, Strategy};
use serde::{Deserialize, Serialize};

use crate::classics::{self, Variant};
use crate::portfolio::{below, chatty};
use crate::proofs::concludes;

fn classic(name: &str, size: u16, variant: Variant) -> Check {
    Check::new(classics::model(name, size, variant).unwrap()).deadlock()
}

fn plain(check: Check) -> Report {
    check.strategy(Strategy::Bfs, 0).run()
}

fn events(report: &Report) -> Vec<String> {
    report.results.trace.as_ref().unwrap().events.iter().map(ToString::to_string).collect()
}

/// Joins the lines that a report has wrapped.
fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn a_small_system_needs_only_the_plain_search() {
    let check = classic("mutex", 2, Variant::default());
    let report = check.clone().verbose().run();
    assert_eq!(report.results.stats.digests, plain(check).results.stats.digests);
    assert!(report.is_ok() && !report.to_string().contains("walks"), "{report}");
}

#[test]
fn a_limit_on_states_is_that_of_the_exhaustive_search() {
    let check = classic("cache", 3, Variant::default());
    let states = plain(check.clone()).results.stats.states;
    concludes(Passed, check.max_states(states));
}

#[test]
fn options_of_one_breadth_first_search_imply_it() {
    let folder = tempfile::tempdir().unwrap();
    let check = Check::new(chatty(2, 3).invariant(below(3)));
    let strategy = |check: Check| TraceFile::load(&check.run().traces[0]).unwrap().search.strategy;

    assert_eq!(strategy(check.clone()), "auto");
    for check in [check.clone().max_depth(9), check.clone().reduce(), check.checkpoint(folder.path())] {
        assert_eq!(strategy(check), "bfs");
    }
}

#[test]
fn symmetry_is_used_only_where_many_servers_are_alike() {
    let report = classic("matching", 4, Variant::default()).run();
    let stats = &report.results.stats;
    assert!(report.is_ok() && stats.states < 20_000, "{report}");
    assert_eq!(stats.represented.iter().sum::<u64>(), 533_201);

    // These break ties by address, and those are too few.
    for (name, size) in [("mutex", 4), ("commit", 3)] {
        let report = classic(name, size, Variant::default()).max_states(60_000).run();
        assert!(!report.to_string().contains("symmetry"), "{report}");
    }
}

#[test]
fn a_trace_is_as_short_as_a_plain_one_and_the_same_on_any_threads() {
    for (name, size) in [("ring", 7), ("crdt", 4), ("mutex", 3), ("snapshot", 4), ("cache", 4), ("safra", 3)]
    {
        let check = classic(name, size, Variant { bug: true, ..Variant::default() });
        let unminimized = |threads| {
            check.clone().configure(|settings| {
                settings.threads = Some(threads);
                settings.minimize = false;
            })
        };

        let trace = events(&unminimized(1).run());
        assert_eq!(trace.len(), events(&plain(unminimized(1))).len(), "{name}");
        assert_eq!(trace, events(&unminimized(3).run()), "{name}");
    }
}

#[test]
fn a_trace_of_the_reduction_gives_way_to_a_shortest_one() {
    // The reduction begins before the plain search gets there.
    let check = Check::new(chatty(12, 9).invariant(below(7))).configure(|settings| settings.minimize = false);
    let report = check.verbose().run();
    assert_eq!(events(&report).len(), 7);
    assert!(!report.to_string().contains("dominated"), "{report}");
}

#[test]
fn an_undecided_search_states_its_complete_depth_even_if_it_was_reduced() {
    let text = concludes(Undecided, Check::new(chatty(30, u32::MAX)).max_states(2_000));
    assert!(text.contains("dominated states were dropped"), "{text}");
    assert!(
        text.contains("in the first 2,000 states, which cover all executions of up to 2 events"),
        "{text}"
    );
}

#[test]
fn a_goal_that_a_reduced_search_misses_has_a_nearest_state() {
    let report = Check::new(chatty(12, 3).goal(below(4).not())).verbose().run();
    assert!(report.to_string().contains("dominated states were dropped"), "{report}");
    assert_eq!((report.conclusion(), report.traces.len()), (GoalNotFound, 1), "{report}");
}

const SENDER: Address = Address::server(1);
const RECEIVER: Address = Address::server(2);

/// Sends a burst on every tick, forever.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Beacon(u8);

impl Node for Beacon {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), std::time::Duration::from_secs(1));
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        (0..self.0).for_each(|number| ctx.send(RECEIVER, number));
        self.init(ctx);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Listener(bool);

impl Node for Listener {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {
        self.0 = true;
    }
}

fn beacon(burst: u8) -> Model {
    Model::new().node(SENDER, Beacon(burst)).node(RECEIVER, Listener(false)).links(Links::ReliableFifo)
}

fn has_heard() -> Predicate {
    Predicate::for_each("it has heard", |_, listener: &Listener| listener.0.into())
}

#[test]
fn a_proof_within_a_capacity_is_inconclusive_until_its_line_accepts_it() {
    // A burst of three finds no room in the first two capacities.
    for (burst, capacity) in [(1, 2), (3, 3)] {
        let check = Check::new(beacon(burst).eventually_always(has_heard())).default_states(3_000);
        let text = words(&concludes(Undecided, check.clone()));
        let line = format!("next: to accept that bound, use `.capacity({capacity})`");
        assert!(text.contains(&line) && !text.contains("max_states"), "{text}");

        concludes(Passed, check.capacity(capacity));
    }
}

#[test]
fn capacities_leave_a_checkpoint_alone() {
    let folder = tempfile::tempdir().unwrap();
    let check = Check::new(beacon(1).links(Links::Fifo).eventually_always(has_heard())).reduce();
    // The second search resumes the first.
    for _ in 0..2 {
        let text = words(&concludes(Undecided, check.clone().checkpoint(folder.path())));
        assert!(text.contains("to accept that bound"), "{text}");
    }
}

#[test]
fn a_failure_within_a_capacity_is_reported() {
    concludes(Failed, Check::new(beacon(3).eventually_always(has_heard().not())).default_states(3_000));
}

#[test]
fn a_goal_that_no_capacity_reaches_stays_inconclusive() {
    let is_crowded = Predicate::holds("crowded", |view| view.any_message::<u8>(|_, _, number| *number > 9));
    let keeps_all = Predicate::holds("small", |view| !view.any_message::<u8>(|_, _, number| *number > 9));
    let check = Check::new(beacon(1).invariant(keeps_all).goal(is_crowded)).default_states(1_500);

    let text = words(&concludes(Undecided, check));
    assert!(text.contains("`crowded` is not reached within a capacity of 2"), "{text}");
    assert!(
        text.contains("to try longer queues, use `.capacity(3)`") && !text.contains("max_states"),
        "{text}"
    );
}
