//! A pass names the budgets that cut it short, the actions that never happened, and those on which it relies.

use everyorder::search::{Conclusion, Omission};
use everyorder::{Action, Address, Check, Context, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::strategies;

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);

/// Adds up its inputs, modulo 4.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Sum(u8);

impl Node for Sum {
    type Message = ();
    type Timer = u8;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), u8>) {}

    fn on_timer(&mut self, input: u8, _: &mut Context<(), u8>) {
        self.0 = (self.0 + input) % 4;
    }
}

fn model(action: Action) -> Model {
    Model::new().node(FIRST, Sum(0)).node(SECOND, Sum(0)).action(action)
}

fn one() -> Action {
    Action::new(1_u8)
}

fn at(sum: u8) -> Predicate {
    Predicate::holds(format!("at {sum}"), move |view| view.node::<Sum>(FIRST).is_some_and(|it| it.0 == sum))
}

/// Returns the omissions of a pass that are about actions.
fn left_out(check: Check) -> Vec<String> {
    let report = check.strict().run();
    assert!(report.is_ok(), "{report}");
    let is_of_action =
        |it: &&Omission| matches!(it, Omission::Budget(_) | Omission::NeverHappened(_) | Omission::Fair(_));
    report.left_out().iter().filter(is_of_action).map(ToString::to_string).collect()
}

#[test]
fn every_strategy_names_a_budget() {
    for (action, expected) in [
        (one().at([FIRST]).budget(2), "`1` beyond 2 at server1"),
        (one().budget_per_node(1), "`1` beyond 1 at each of server1, server2"),
        (one().budget(3), "`1` beyond 3 in all at server1, server2"),
        (one().budget(3).budget_per_node(2), "`1` beyond 2 at each of server1, server2, and beyond 3 in all"),
        (one().budget_per_node(0), "`1` at server1, server2, whose budget is 0"),
    ] {
        for check in strategies::all(|| Check::new(model(action.clone()))) {
            assert_eq!(left_out(check), [expected]);
        }
    }
}

#[test]
fn a_budget_that_cuts_nothing_is_not_named() {
    let once = || one().when(|it: &Sum| it.0 == 0);
    for action in [one(), once().budget_per_node(1), once().budget(3)] {
        assert_eq!(left_out(Check::new(model(action))), [""; 0]);
    }
}

#[test]
fn every_strategy_names_an_action_that_never_happened() {
    let model = model(Action::new(2_u8)).action(one().when(|it: &Sum| it.0 == 3));
    for check in strategies::all(|| Check::new(model.clone())) {
        assert_eq!(left_out(check), ["`1` at server1, server2, which never happened"]);
    }
}

#[test]
fn a_finding_names_the_budget_that_is_spent() {
    let spent = "the budget of `1` at server1 is spent";
    let check = |action: Action| {
        Check::new(
            model(action.at([FIRST]).budget(1))
                .action(Action::new(2_u8).budget(0).when(|_: &Sum| false))
                .goal(at(2)),
        )
    };
    assert!(check(one()).deadlock().run().results.verdict.to_string().ends_with(spent));
    assert!(check(one()).run().to_string().contains("not checked: `1` beyond 1 at server1"));
    let never = model(one().at([FIRST]).budget(1)).eventually_always(at(2));
    assert!(Check::new(never).run().results.verdict.to_string().ends_with(spent));
    let guarded = check(one().when(|it: &Sum| it.0 == 0)).deadlock().run();
    let verdict = &guarded.results.verdict;
    assert!(verdict.word() == "stuck" && !verdict.to_string().contains("budget"), "{guarded}");
}

#[test]
fn liveness_names_the_actions_that_it_takes_to_be_fair_unless_they_are_optional() {
    let repair = || one().at([FIRST]).when(|it: &Sum| it.0 == 0);
    for (ask, name) in [
        (Check::deadlock as fn(Check) -> Check, "no deadlock"),
        (Check::livelock, "at 1"),
        (Check::can_finish, "at 1"),
        (Check::eventually_always, "eventually always at 1"),
    ] {
        let check = |action| ask(Check::new(model(action).goal(at(1))));
        let fair = "runs in which `1` at server1 stays enabled and never happens, for liveness";
        assert_eq!(left_out(check(repair())), [fair]);
        check(repair().optional()).assert_violates(name);
    }
    assert_eq!(left_out(Check::new(model(repair().optional()).goal(at(1)))), [""; 0]);
}

#[test]
fn an_optional_action_may_also_happen_forever() {
    let returns = Action::new(2_u8).at([FIRST]).when(|it: &Sum| it.0 == 2);
    let model = model(returns).action(Action::new(6_u8).at([FIRST]).when(|it: &Sum| it.0 == 0).optional());
    Check::new(model.clone().leads_to(at(2), at(0))).strict().assert_ok();
    let report = Check::new(model.eventually_always(at(0))).run();
    assert_eq!((report.conclusion(), report.results.verdict.word()), (Conclusion::Failed, "livelock"));
}
