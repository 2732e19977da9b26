//! Liveness properties can read history variables, and a strict check fails on a property that it did not really check.

use std::time::Duration;

use everyorder::search::{Conclusion, Omission};
use everyorder::{
    Address, Check, Context, HistoryVariable, Model, Node, Predicate, StepPredicate, predicate,
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Vote(u8);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Vote(Vote),
}

/// No node has this type.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Other;

/// Sends itself two votes, and remembers nothing of their arrival.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Voter {
    voted: bool,
}

impl Node for Voter {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.set_timer((), Duration::from_secs(1));
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<Message, ()>) {
        self.voted = true;
        (1..=2).for_each(|vote| ctx.send(ctx.address(), Message::Vote(Vote(vote))));
    }

    fn on_message(&mut self, _: Address, _: Message, _: &mut Context<Message, ()>) {}
}

fn model() -> Model {
    Model::new().node(Address::server(1), Voter::default())
}

fn voted() -> Predicate {
    Predicate::for_each::<Voter>("voted", |_, voter| voter.voted.into())
}

/// Returns a predicate for each vote, which holds if that was the last to arrive, and one that holds once both have.
fn arrivals() -> [Predicate; 3] {
    let arrived = HistoryVariable::new((0_u8, 0_u8), |(last, all), step| {
        if let Some((_, Message::Vote(Vote(vote)))) = step.received() {
            *last = *vote;
            *all |= vote;
        }
    });
    let is_last =
        |vote| arrived.predicate(format!("{vote} is last"), move |(last, _), _| (*last == vote).into());
    [is_last(1), is_last(2), arrived.predicate("both arrived", |(_, all), _| (*all == 3).into())]
}

#[test]
fn liveness_reads_a_history_variable() {
    let [first, second, both] = arrivals();
    let holding = model().leads_to(voted(), both.clone());
    Check::new(holding.eventually_always(first.or(&second).and(&both))).lose(0).assert_ok();

    let verdict = |check: Check| check.run().results.verdict.word();
    assert_eq!(verdict(Check::new(model().leads_to(first.clone(), second)).lose(0)), "stuck");
    assert_eq!(verdict(Check::new(model().eventually_always(first.not())).lose(0)), "stuck");
    assert_eq!(verdict(Check::new(model().leads_to(voted(), both)).lose(1)), "stuck");
}

#[test]
fn an_invariant_cannot_read_one_through_a_predicate() {
    let [first, ..] = arrivals();
    let verdict = Check::new(model().invariant(first.not())).run().results.verdict.to_string();
    assert!(
        verdict.contains("only leads-to and \"eventually always\" can read a history variable"),
        "{verdict}"
    );
}

#[track_caller]
fn assert_suspicious(check: Check, omission: &Omission) {
    let report = check.run();
    assert!(report.conclusion() == Conclusion::Vacuous && report.left_out().contains(omission), "{report}");
}

#[test]
fn a_history_of_a_type_that_the_system_lacks_is_vacuous() {
    let wrong = [
        HistoryVariable::new(false, |seen, step| *seen |= !step.sent::<Vote>().is_empty()),
        HistoryVariable::new(false, |seen, step| *seen |= step.received::<Vote>().is_some()),
        HistoryVariable::new(false, |seen, step| *seen |= step.fired::<Vote>().is_some()),
        HistoryVariable::new(false, |seen, step| *seen |= step.after::<Other>().is_some()),
    ];
    let never = |variable: &HistoryVariable<bool>| {
        model().monitor(variable.invariant("never", |seen, _| (!seen).into()))
    };
    for variable in &wrong {
        let check = Check::new(never(variable));
        for check in [check.clone().random(0).max_states(100).accept_bound(), check] {
            assert_suspicious(check, &Omission::Vacuous("never".to_owned()));
        }
    }
    // A flag that stays false in a correct system is not.
    let right = HistoryVariable::new(false, |seen, step| *seen |= step.sent::<Message>().len() > 2);
    Check::new(never(&right)).strict().assert_ok();
}

#[test]
fn a_goal_or_a_response_of_another_node_type_is_vacuous() {
    let other = Predicate::for_each::<Other>("other", |_, _| false.into());
    for (model, name) in [
        (model().goal(other.clone()), "other"),
        (model().goal(voted().and(&other).named("both")), "both"),
        (model().leads_to(voted(), other.clone()), "voted leads to other"),
        (model().eventually_always(other), "eventually always other"),
    ] {
        let has_liveness = name.contains(' ');
        let check = if has_liveness { Check::new(model).lose(0) } else { Check::new(model) };
        assert_suspicious(check, &Omission::Vacuous(name.to_owned()));
    }
}

#[test]
fn a_wrong_type_is_found_wherever_a_property_asks_for_it() {
    let other = Predicate::for_each::<Other>("other", |_, _| false.into());
    let late = Predicate::holds("late", |view| {
        view.nodes::<Voter>().all(|(_, it)| !it.voted || view.nodes::<Other>().count() == 0)
    });
    let wrong = [
        voted().implies(&other),
        voted().and(&other.not()).not(),
        late,
        Predicate::holds("no vote", |view| !view.any_message::<Vote>(|_, _, _| true)),
        predicate::contains_message_matching("a vote", |_: &Vote| true).not(),
        predicate::results_predicate::<Vote>("no result", |all| all.is_empty().into())
            .and(&voted().or(&voted().not())),
    ];
    let history = HistoryVariable::new((), |(), _| {});
    for property in wrong.map(|it| it.named("wrong")) {
        let (of_steps, of_history) = (property.clone(), property.clone());
        for model in [
            model().invariant(property.clone()),
            model().invariant(property.clone()).assume(Predicate::always()),
            model().step_invariant(StepPredicate::new("wrong", move |step| of_steps.check(step.after))),
            model().monitor(history.invariant("wrong", move |(), view| of_history.check(view))),
        ] {
            let check = Check::new(model);
            for check in
                [check.clone().guided(0).max_states(100).accept_bound(), check.clone().reduce(), check]
            {
                assert_suspicious(check, &Omission::Vacuous("wrong".to_owned()));
            }
        }
        let triggered = Check::new(model().leads_to(property, voted())).lose(0);
        assert_suspicious(triggered, &Omission::Vacuous("wrong leads to voted".to_owned()));
    }
    let right = Predicate::holds("sent", |view| view.any_message::<Message>(|_, _, _| true));
    Check::new(model().invariant(voted().implies(&right))).strict().assert_ok();
}

#[test]
fn a_strict_check_fails_on_a_property_that_it_cannot_check() {
    let check = Check::new(model().goal(voted()).leads_to(voted(), voted().not().named("forgets")));
    let walks = check.guided(0).max_states(100).accept_bound();
    assert_eq!(walks.clone().run().conclusion(), Conclusion::Failed);

    let pruned = walks.prune(voted());
    assert!(
        pruned.clone().run().left_out().contains(&Omission::Unchecked("voted leads to forgets".to_owned()))
    );
    assert_eq!(pruned.strict().run().conclusion(), Conclusion::Vacuous);
}
