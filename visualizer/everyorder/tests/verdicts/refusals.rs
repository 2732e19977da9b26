//! `Check` refuses the combinations of options that the command refuses.

use std::panic::{AssertUnwindSafe, catch_unwind};

use everyorder::search::Strategy;
use everyorder::{Address, Check, Context, LabOption, Model, Node, Options, Predicate, Protocol, System};
use serde::{Deserialize, Serialize};

use crate::warnings::assert_warns;

const ABSENT: Address = Address::server(9);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Idle;

impl Node for Idle {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

fn model() -> Model {
    Model::new()
        .node(Address::server(1), Idle)
        .goal(Predicate::holds("it is up", |view| view.is_up(Address::server(1))))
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
        match symmetric(check().strategy(strategy, 0)) {
            check if strategy == Strategy::Auto => check.assert_ok(),
            check => assert_eq!(refusal(check), text("symmetry")),
        }
        check().strategy(strategy, 0).reduce().assert_ok();
        assert_eq!(refusal(check().reduce().strategy(strategy, 0)), text("reduce"));
    }
    symmetric(check().reduce().strategy(Strategy::Bfs, 0)).assert_ok();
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
        let unknown = "names `server9`, but this system has no such node; its nodes are server1";
        for &strategy in Strategy::ALL {
            assert!(refusal(check.clone().strategy(strategy, 0)).ends_with(unknown));
        }
    }
}

#[test]
fn an_option_without_an_effect_gets_a_warning() {
    for &strategy in Strategy::ALL {
        let check = || check().strategy(strategy, 0).max_states(10_000).accept_bound();
        let server = Address::server(1);
        assert_warns(
            check().crashes(0).crashing([server]),
            "letting `server1` crash has no effect without `crashes`",
        );
        assert!(refusal(check().crashes(1).sparing(server)).contains("no node may crash"));
        assert_warns(check().crashes(0).restarts(1), "`restarts` has no effect without `crashes`");
    }
    let mut asleep = System::new();
    asleep.add_down(Address::server(1), Box::new(Idle)).unwrap();
    Check::new(asleep.into()).restarts(1).assert_ok();
}

#[test]
fn an_option_of_another_protocol_is_refused() {
    let protocol = Protocol::new("idle", |_| Ok(model())).with_options(&[LabOption {
        name: "size",
        help: "",
        default: "1",
    }]);
    let own = [("sise".to_owned(), "2".to_owned())].into();
    let made = catch_unwind(AssertUnwindSafe(|| Check::of(&protocol, Options { own, ..Options::default() })));
    let refusal: String = *made.err().unwrap().downcast().unwrap();
    assert_eq!(refusal, "`idle` has no option `sise`; its options are [\"size\"]");
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Chooser(u8);

impl Node for Chooser {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        self.0 = ctx.choose([1, 2]);
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

#[test]
fn an_assumption_that_excludes_every_choice_in_init_is_refused() {
    let check = |number: u8| {
        let assumed = Predicate::for_each::<Chooser>("assumed", move |_, it| (it.0 == number).into());
        let model = Model::new().node(Address::server(1), Chooser(0)).node(Address::server(2), Chooser(0));
        Check::new(model.assume(assumed))
    };
    for check in crate::strategies::all(|| check(9)) {
        assert!(check.run().to_string().contains("every choice in `init` violates an assumption"));
    }
    crate::strategies::all(|| check(2)).for_each(crate::strategies::assert_passes);
}
