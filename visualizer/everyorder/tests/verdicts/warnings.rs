//! A report names the usual mistakes in a model, and what a pass rests on.

use std::collections::HashSet;

use everyorder::search::{Conclusion, Omission, Query};
use everyorder::{Address, Check, Context, HistoryVariable, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::deferred::{copies, equal};
use crate::strategies;

const FIRST: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Roll;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Roll(Roll),
}

/// Shows 1 or 2 once it is rolled.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Die {
    roller: Address,
    face: u8,
}

impl Node for Die {
    type Message = Message;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.send(self.roller, Message::Roll(Roll));
    }

    fn on_message(&mut self, _: Address, _: Message, ctx: &mut Context<Message, ()>) {
        if self.face == 0 {
            self.face = ctx.choose([1, 2]);
        }
    }
}

fn die() -> Model {
    Model::new().node(FIRST, Die { roller: FIRST, face: 0 })
}

fn at_least(face: u8) -> Predicate {
    Predicate::for_each::<Die>(format!("at least {face}"), move |_, die| (die.face >= face).into())
}

#[track_caller]
pub(crate) fn assert_warns(check: Check, text: &str) {
    assert_concludes(Conclusion::Passed, check, text);
}

/// Asserts that a check does not pass, for the reason in its only warning.
#[track_caller]
fn assert_objects(check: Check, text: &str) {
    assert_concludes(Conclusion::Vacuous, check, text);
}

#[track_caller]
fn assert_concludes(conclusion: Conclusion, check: Check, text: &str) {
    let report = check.run();
    assert_eq!(report.conclusion(), conclusion, "{report}");
    assert!(matches!(report.warnings(), [warning] if warning.contains(text)), "{report}");
    assert_eq!(report.to_string().lines().skip(1).filter(|line| line.contains(text)).count(), 1, "{report}");
}

#[test]
fn a_goal_that_holds_at_the_start_makes_livelock_vacuous() {
    let check = Check::new(copies(2).goal(equal()));
    assert_objects(check.clone().livelock(), "`equal` holds at the start");
    check.links(Links::ReliableFifo).can_finish().assert_violates("equal");

    let sound = Check::new(copies(1).goal(equal())).can_finish().eventually_always().lose(0).run();
    assert!(sound.is_ok() && sound.warnings().is_empty(), "{sound}");
}

#[test]
fn a_run_that_rests_at_one_of_two_goals_is_named() {
    Check::new(die().goal(at_least(2))).deadlock().lose(0).assert_violates("no deadlock");

    let check = || Check::new(die().goal(at_least(2)).goal(at_least(1))).deadlock().lose(0);
    for check in strategies::all(check) {
        assert_objects(check, "at `at least 1` without `at least 2`");
    }

    let both = Check::new(die().goal(at_least(0)).goal(at_least(1))).deadlock().lose(0).run();
    assert!(both.is_ok() && both.warnings().is_empty(), "{both}");
}

#[test]
fn a_message_to_an_unknown_address_is_named() {
    let model = die().node(Address::server(2), Die { roller: Address::server(9), face: 0 });
    for check in strategies::all(|| Check::new(model.clone())) {
        assert!(
            check.clone().run().left_out().contains(&Omission::UnknownReceiver("Roll to server9".to_owned()))
        );
        assert_objects(check, "Roll to server9");
    }
}

#[test]
fn a_pass_names_its_states_and_links() {
    for &links in Links::ALL {
        let report = Query::default().run(die().links(links).system()).unwrap();
        let summary = Check::new(die().links(links)).run().to_string();
        let network =
            if links == Links::Duplicating { "messages may be lost, repeated" } else { links.name() };
        assert!(
            summary.contains(" 4 states") && summary.contains(&format!("system: 1 server; {network}")),
            "{summary}"
        );
        assert_eq!(report.omissions.contains(&Omission::Links(links)), links != Links::Duplicating);
        assert!(report.to_string().contains(links.name()), "{report}");
    }
}

#[test]
fn a_property_that_asks_for_another_type_names_both() {
    let expected =
        "`any` asks for messages of type `Roll`, but this system's messages have the type `Message`";
    let sends = HistoryVariable::new(0, |count, step| *count += step.sent::<Roll>().len());
    assert_objects(Check::new(die().monitor(sends.invariant("any", |_, _| true.into()))), expected);

    let of_nodes = || Predicate::for_each::<Roll>("any", |_, _| true.into());
    for role in [Model::invariant, Model::goal, Model::eventually_always] {
        assert_objects(Check::new(role(die(), of_nodes())), "nodes of type `Roll`");
    }

    let missed = Check::new(die().goal(of_nodes().not())).run();
    assert!(missed.warnings()[0].contains("nodes of type `Roll`"), "{missed}");
}

#[test]
fn a_hash_set_as_a_history_is_told_to_be_ordered() {
    let history = HistoryVariable::new(HashSet::<u8>::from_iter(0..100), |_, _| {});
    let report = Check::new(die().monitor(history.invariant("any", |_, _| true.into()))).run().to_string();
    assert!(report.contains("`BTreeSet`") && !report.contains("serde(skip)"), "{report}");
}

#[test]
fn a_missed_goal_names_the_prune_and_takes_no_choice_for_a_timer() {
    let report = Check::new(die().goal(at_least(3))).prune(at_least(2)).run().to_string();
    assert!(report.lines().next().unwrap().contains("the prune `at least 2`"), "{report}");
    assert!(!report.contains("every reachable") && !report.contains("never fired"), "{report}");
}

#[test]
fn a_trap_does_not_call_its_goal_possible() {
    let report = Check::new(die().goal(at_least(2))).can_finish().run().to_string();
    assert!(report.contains("goal lost: `at least 2` is unreachable"), "{report}");
    assert!(!report.contains("still possible"), "{report}");
}

#[test]
fn a_combined_predicate_is_shown_in_words_and_can_be_named_so() {
    let both = Predicate::holds("up", |_| true).and(&Predicate::holds("calm", |_| true).not());
    let check = Check::new(copies(1).invariant(both));

    assert!(check.clone().run().to_string().contains("expected: up, and it is false that calm;"));
    check.clone().assert_violates("up, and it is false that calm");
    check.assert_violates("(up ∧ ¬(calm))");
}
