//! `Check` refuses the combinations of options that the command refuses.

use std::panic::{AssertUnwindSafe, catch_unwind};

use everyorder::search::Strategy;
use everyorder::{Address, Check, Context, Model, Node, Predicate, StepPredicate};
use serde::{Deserialize, Serialize};

const ABSENT: Address = Address::server(9);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Idle;

impl Node for Idle {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

fn model() -> Model {
    Model::new().node(Address::server(1), Idle).goal(Predicate::always())
}

fn check() -> Check {
    Check::new(model())
}

fn symmetric(check: Check) -> Check {
    check.configure(|settings| settings.symmetry = true)
}

fn refusal(check: Check) -> String {
    *catch_unwind(AssertUnwindSafe(|| check.run())).unwrap_err().downcast().unwrap()
}

#[test]
fn walks_refuse_reductions_in_either_order() {
    for strategy in [Strategy::Random, Strategy::Guided, Strategy::Auto] {
        let text =
            |option| format!("`{option}` needs a breadth-first search; leave `strategy {strategy}` out");
        assert_eq!(refusal(symmetric(check().strategy(strategy, 0))), text("symmetry"));
        check().strategy(strategy, 0).reduce().assert_ok();
        assert_eq!(refusal(check().reduce().strategy(strategy, 0)), text("reduce"));
    }
    symmetric(check().reduce().strategy(Strategy::Bfs, 0)).assert_ok();
}

#[test]
fn symmetry_refuses_step_invariants_and_liveness() {
    let steps = Check::new(model().step_invariant(StepPredicate::new("any", |_| true.into())));
    assert_eq!(
        refusal(symmetric(steps)),
        "`symmetry` needs properties of states only; leave `step invariants` out"
    );
    assert_eq!(
        refusal(symmetric(check().can_finish())),
        "`can-finish` needs all states; leave `symmetry` out"
    );
}

#[test]
fn an_option_that_needs_another_does_not_conflict_with_itself() {
    let expected = "`lose` needs a check of deadlock or liveness, since safety always covers loss";
    assert_eq!(refusal(check().lose(1)), expected);
}

#[test]
fn an_unknown_address_is_refused() {
    for check in [
        check().crashes(1).crashing([ABSENT]),
        check().sparing(ABSENT),
        check().configure(|settings| _ = settings.faults.node(ABSENT, false)),
        check().configure(|settings| _ = settings.delivery.node_timers(ABSENT, false)),
    ] {
        assert_eq!(
            refusal(check),
            "the check names `server9`, but the model has no such node; its nodes are server1"
        );
    }
}
