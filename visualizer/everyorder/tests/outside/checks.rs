//! The verdicts and messages of checks in plain tests.

use everyorder::foreign::{Foreign, Identity, Outputs};
use everyorder::testing::picture::{Picture, Row};
use everyorder::trace::TraceFile;
use everyorder::{Address, Check, Context, Links, Model, Node, Options, Predicate, StepPredicate, Strategy};
use serde::{Deserialize, Serialize};

use crate::protocol::PROTOCOL;

/// Counts the copies of one message.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Counter(u32);

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(Address::server(1), ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 += 1;
    }
}

fn counter() -> Model {
    Model::new().node(Address::server(1), Counter(0))
}

fn count(name: &'static str, holds: fn(u32) -> bool) -> Predicate {
    Predicate::holds(name, move |view| view.nodes::<Counter>().all(|(_, node)| holds(node.0)))
}

fn lock() -> Check {
    Check::of(&PROTOCOL, Options::default())
}

#[test]
#[should_panic = "receives Release"]
fn a_failure_shows_the_counterexample() {
    lock().assert_ok();
}

#[test]
fn a_failure_shows_the_picture_of_the_model() {
    let picture = Picture::of(|node: &Counter| Row::new().text("tally", "|".repeat(node.0 as usize)));
    let model = counter().picture(picture).invariant(count("few", |copies| copies < 3));
    let report = Check::new(model).run().to_string();
    assert!(report.contains("before event 3  tally\n  > server1       ||\n"), "{report}");
}

#[test]
fn every_strategy_finds_the_bug() {
    for check in [lock(), lock().reduce(), lock().random(1), lock().guided(1)] {
        check.accept_bound().assert_violates("mutual exclusion");
    }
}

#[test]
#[should_panic = "expected a violation of `agreement`"]
fn another_violation_is_not_the_expected_one() {
    lock().assert_violates("agreement");
}

#[test]
fn the_bug_needs_duplicates_and_three_workers() {
    lock().links(Links::AtMostOnce).assert_ok();
    Check::of(&PROTOCOL, Options { clients: Some(2), ..Options::default() }).assert_ok();
}

#[test]
fn an_undecided_search_fails_unless_its_bound_is_accepted() {
    let check = || Check::new(counter());
    for check in [check().max_depth(5), check().max_states(5), check().random(0).max_states(5)] {
        let report = check.clone().run();
        assert!(!report.is_ok() && report.to_string().contains(".accept_bound()`"), "{report}");
        check.accept_bound().assert_ok();
    }
    assert!(!check().configure(|settings| settings.max_memory = Some(1)).accept_bound().run().is_ok());
}

#[test]
fn goals_must_be_reached_and_hide_no_violation() {
    let check = Check::new(counter().goal(count("three", |n| n == 3))).accept_bound();
    check.clone().max_depth(3).assert_ok();
    let report = check.max_depth(2).run();
    assert!(!report.is_ok() && report.to_string().starts_with("goal not found"), "{report}");
    let check = Check::new(counter().invariant(count("small", |n| n < 3)));
    check.configure(|settings| settings.goals.push(count("one", |n| n == 1))).assert_violates("small");
}

#[test]
fn each_distinct_failure_gets_its_own_trace() {
    let model = counter().invariant(count("not 2", |n| n != 2)).invariant(count("not 4", |n| n != 4));
    let report = Check::new(model).max_depth(9).accept_bound().keep_going().run();
    let traces = report.traces.iter().map(|path| TraceFile::load(path).unwrap());
    let found: Vec<_> = traces.map(|trace| (trace.verdict.name, trace.steps.len())).collect();
    assert_eq!(found, [("not 2".to_owned(), 2), ("not 4".to_owned(), 4)]);
    assert!(!report.is_ok());
}

#[test]
fn a_pass_says_what_it_left_out() {
    let left_out = |check: Check| {
        let report = check.verbose().run();
        assert!(report.is_ok(), "{report}");
        report.to_string().lines().find_map(|line| line.strip_prefix("  not checked: ")).unwrap().to_owned()
    };
    let check = || Check::new(counter()).accept_bound();
    assert_eq!(left_out(check().max_depth(5)), "states beyond depth 5; crashes");
    assert_eq!(
        left_out(check().strategy(Strategy::Bfs, 0).max_states(5).crashes(1)),
        "all but the first 5 states; crashes beyond 1, and any inside `persist`, which is atomic and immediate"
    );
    assert_eq!(left_out(check().max_states(5)), "executions that were not sampled; crashes");
    assert_eq!(left_out(check().random(0).max_states(5)), "executions that were not sampled; crashes");
    assert_eq!(left_out(check().prune(count("two", |n| n == 2))), "states after `two`; crashes");
    assert!(
        left_out(Check::new(counter()).links(Links::AtMostOnce))
            .ends_with("duplicated messages, which at-most-once links rule out")
    );
}

/// Remembers a message in a field that is not part of its state.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Forgetful {
    #[serde(skip)]
    heard: bool,
}

impl Node for Forgetful {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.heard = true;
    }
}

#[test]
fn a_mistake_in_the_model_is_no_pass() {
    let second = Address::server(2);
    let cases = [
        (counter().invariant(Predicate::for_each("it", |_, node: &Forgetful| node.heard.into())), "`it`"),
        (counter().invariant(Predicate::holds("it", |view| view.nodes::<Forgetful>().count() == 0)), "`it`"),
        (counter().invariant(Predicate::for_each_pair("it", |_: (_, &Counter), _| false.into())), "`it`"),
        (
            counter().step_invariant(StepPredicate::for_each("it", |_, _: &Forgetful, _, _| false.into())),
            "`it`",
        ),
        (counter().node(second, Forgetful::default()), "`Forgetful.heard`"),
        (
            counter().invariant(Predicate::always()).invariant(Predicate::always().named("yes")),
            "`true`, `yes`",
        ),
    ];
    for (model, name) in cases {
        // Too few states for an invariant to be suspicious only because nothing changed.
        let report = Check::new(model).links(Links::AtMostOnce).run();
        assert!(!report.is_ok() && report.to_string().contains(name), "{report}");
    }
    Check::new(counter().invariant(count("small", |n| n < 2))).links(Links::AtMostOnce).strict().assert_ok();
}

/// A counter whose view hides the first message.
#[derive(Debug)]
struct Coarse;

impl Foreign for Coarse {
    type Live = u32;
    type View = Counter;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(&self, _: Option<()>, out: &mut Outputs<Self>) -> u32 {
        out.send(Address::server(1), ());
        0
    }
    fn on_message(&self, count: &mut u32, _: Address, (): &(), _: &mut Outputs<Self>) {
        *count += 1;
    }
    fn on_timer(&self, _: &mut u32, (): &(), _: &mut Outputs<Self>) {}
    fn view(&self, count: &u32) -> Counter {
        Counter(count / 2)
    }
}

#[test]
fn foreign_nodes_are_confirmed_and_audited() {
    let check = |identity| {
        Check::foreign(identity, |host| {
            Model::new().foreign(host, Address::server(1), Coarse).invariant(count("zero", |n| n == 0))
        })
    };
    for (identity, text) in
        [(Identity::History, "confirmed on live objects"), (Identity::View, "failed its audit")]
    {
        let report = check(identity).run();
        assert!(!report.is_ok() && report.to_string().contains(text), "{report}");
    }
    check(Identity::History).links(Links::Fifo).assert_ok();
}
