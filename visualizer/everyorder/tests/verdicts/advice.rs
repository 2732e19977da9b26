//! An undecided check suggests only the options that would work.

use everyorder::{Address, Check, Context, HistoryVariable, Links, Model, Node, Predicate, Strategy};
use serde::{Deserialize, Serialize};

/// Answers each number below 12 with one that has no effect, so states differ only in their messages.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Chatty;

impl Node for Chatty {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (0..12).for_each(|number| ctx.send(ctx.address(), number));
    }

    fn on_message(&mut self, from: Address, number: u8, ctx: &mut Context<u8, ()>) {
        if number < 12 {
            ctx.send(from, number + 12);
        }
    }
}

fn model() -> Model {
    let is_up = Predicate::holds("it is up", |view| view.is_up(Address::server(1)));
    Model::new().node(Address::server(1), Chatty).goal(is_up)
}

fn plain(model: Model) -> Check {
    Check::new(model).strategy(Strategy::Bfs, 0)
}

/// Returns whether the reduction and `auto` are suggested.
fn advice(check: Check) -> [bool; 2] {
    let report = check.max_states(100).run();
    assert_eq!(report.results.verdict.word(), "budget-states");
    [".reduce()", ".auto()"].map(|option| report.to_string().contains(option))
}

#[test]
fn the_reduction_is_suggested_only_where_it_stays_on() {
    assert_eq!(advice(plain(model())), [true, true]);
    plain(model()).max_states(100).reduce().assert_ok();

    let history = HistoryVariable::new((), |(), _| {});
    assert_eq!(advice(plain(model().monitor(history.invariant("any", |(), _| true.into())))), [true, true]);

    let history =
        history.invariant("quiet", |(), view| (!view.any_message::<u8>(|_, _, it| *it > 99)).into());
    let of_network = Predicate::holds("quiet", |view| !view.any_message::<u8>(|_, _, number| *number > 99));
    for check in [
        plain(model().monitor(history)),
        plain(model().invariant(of_network.clone())),
        plain(model().assume(of_network)),
        plain(model().node(Address::server(2), Chatty).links(Links::ReliableFifo)),
        plain(model()).max_depth(20),
        plain(model()).deadlock().lose(0),
    ] {
        assert_eq!(advice(check.clone()), [false, true]);
        assert!(
            check
                .max_states(100)
                .reduce()
                .run()
                .to_string()
                .contains("warning: the search ran without the reduction")
        );
    }
}

#[test]
fn nothing_is_suggested_that_would_drop_a_property() {
    assert_eq!(advice(plain(model()).eventually_always()), [false, false]);
    assert_eq!(advice(plain(model().eventually_always(Predicate::always()))), [true, true]);
    assert_eq!(advice(plain(model()).deadlock()), [false, false]);
    assert_eq!(advice(plain(model()).guided(0)), [false, false]);
}

#[test]
fn each_suggested_call_decides_the_check() {
    let follow = |check: &Check, text: &str, call: fn(Check) -> Check| {
        let report = check.clone().run().to_string();
        assert!(report.contains(&format!("use `{text}`")), "{report}");
        crate::strategies::assert_passes(call(check.clone()));
    };

    let limited = plain(model()).max_states(3_000);
    follow(&limited, ".auto().max_states(30_000)", |check| check.auto().max_states(30_000));
    follow(&limited, ".auto().accept_bound()", |check| check.auto().accept_bound());
    follow(&limited, ".reduce()", Check::reduce);
    follow(&plain(model()).max_depth(11), ".max_depth(13)", |check| check.max_depth(13));

    let far = Predicate::holds("far", |view| {
        (12..24).all(|wanted| view.any_message::<u8>(|_, _, it| *it == wanted))
    });
    follow(&plain(model().goal(far)).max_depth(10).accept_bound(), ".max_depth(12)", |check| {
        check.max_depth(12)
    });

    // `auto` is of no use to these.
    for check in [limited.clone().eventually_always().lose(0), limited.clone().deadlock().lose(0).reduce()] {
        follow(&check, ".max_states(30_000)", |check| check.max_states(30_000));
    }
    follow(&limited.clone().deadlock().lose(0).reduce(), ".accept_bound()", Check::accept_bound);
    assert!(!limited.eventually_always().run().to_string().contains("accept_bound"));
}
