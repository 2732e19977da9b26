//! Liveness has a search of its own, whatever the options of the main search.

use everyorder::search::{
    Conclusion, Liveness, Omission, Query, QueryError, Settings, Status, Strategy, Unsearched,
};
use everyorder::testing::Healing;
use everyorder::{Action, Address, Check, Context, Guidance, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::portfolio::{below, chatty};

const PROPERTY: &str = "eventually always equal";
const OPTIONS: [fn(Check) -> Check; 6] = [
    Check::auto,
    Check::reduce,
    Check::symmetry,
    Check::keep_going,
    |check| check.random(1).max_states(1_000).accept_bound(),
    |check| check.guided(1).max_states(1_000).accept_bound(),
];

/// Adopts any owner that it hears of, so two claims that cross leave the copies different.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replica {
    other: Address,
    owner: Option<Address>,
}

impl Node for Replica {
    type Message = ();
    type Timer = ();

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.owner = Some(ctx.address());
        ctx.send(self.other, ());
    }

    fn on_message(&mut self, from: Address, (): (), _: &mut Context<(), ()>) {
        self.owner = Some(from);
    }
}

pub(crate) fn copies(claims: u32) -> Model {
    let [first, second] = [1, 2].map(Address::server);
    Model::new()
        .node(first, Replica { other: second, owner: None })
        .node(second, Replica { other: first, owner: None })
        .action(Action::new(()).budget(claims))
}

pub(crate) fn equal() -> Predicate {
    Predicate::for_each_pair::<Replica>("equal", |(_, one), (_, other)| (one.owner == other.owner).into())
}

#[test]
fn no_option_hides_a_violation() {
    let of_model = Check::new(copies(2).eventually_always(equal()));
    let of_option = Check::new(copies(2).goal(equal())).eventually_always().lose(1);

    for check in [of_model, of_option] {
        check.clone().assert_violates(PROPERTY);
        for option in OPTIONS {
            option(check.clone()).assert_violates(PROPERTY);
            assert_eq!(option(check.clone()).run().traces.len(), 1);
        }

        let folder = tempfile::tempdir().unwrap();
        check.checkpoint(folder.path()).assert_violates(PROPERTY);
    }
}

#[test]
fn symmetry_finds_each_goal_at_its_least_depth() {
    let is_claimed_by = |server: u16| {
        let server = Address::server(server);
        Predicate::holds("claimed", move |view| {
            view.node::<Replica>(server).is_some_and(|it| it.owner == Some(server))
        })
    };

    for goal in [equal().not(), is_claimed_by(1), is_claimed_by(2)] {
        let report = Check::new(copies(2).goal(goal)).symmetry().verbose().run();
        assert!(report.is_ok() && report.to_string().contains("first at depth 1"), "{report}");
    }
}

#[test]
fn a_property_that_holds_is_established_with_each_option() {
    for option in OPTIONS {
        let report = option(Check::new(copies(1).eventually_always(equal()))).lose(0).run();
        let property = report.obligations().iter().find(|it| it.name == PROPERTY).unwrap();
        assert!(report.is_ok() && property.status == Status::Exhausted, "{report}");
    }
}

#[test]
fn keep_going_reports_liveness_beside_an_invariant() {
    let report = Check::new(copies(2).invariant(equal()).eventually_always(equal())).keep_going().run();
    let verdicts = Vec::from_iter(report.failures.iter().map(|failure| failure.verdict.word()));
    assert_eq!(verdicts, ["violated", "stuck"], "{report}");
}

#[test]
fn liveness_at_its_limit_passes_only_with_an_accepted_bound() {
    for option in [Check::auto, Check::reduce] {
        let model = chatty(30, 3).invariant(below(4)).eventually_always(below(4));
        let check = option(Check::new(model).max_states(20_000));
        assert_eq!(check.clone().run().conclusion(), Conclusion::Undecided);

        let check = check.accept_bound();
        let report = check.clone().run();

        assert!(
            report.is_ok()
                && report.to_string().starts_with("passed within its bound, but liveness is inconclusive"),
            "{report}"
        );
        assert!(report.left_out().contains(&Omission::Unchecked("eventually always below".to_owned())));
        assert!(report.warnings()[0].starts_with("LIVENESS IS NOT PROVED"), "{report}");
        assert!(report.warnings()[1].contains("reached its limit"), "{report}");
        assert_eq!(check.strict().run().conclusion(), Conclusion::Vacuous);
    }
}

#[test]
fn a_check_that_decides_none_of_its_properties_does_not_pass() {
    let too_large = Check::new(chatty(30, 3).eventually_always(below(4))).max_states(20_000);
    let pruned = Check::new(chatty(1, 3).eventually_always(below(4))).prune(below(2).not());
    let healing = Healing::new("equal").until(|view, _| equal().check(view));
    let unhealed = Check::new(copies(2).guidance(Guidance::default().with_healing(healing)));
    assert_eq!(unhealed.clone().run().conclusion(), Conclusion::Failed, "without options, `auto` continues");
    let unhealed = unhealed.strategy(everyorder::Strategy::Bfs, 0);

    for check in [too_large.clone().auto(), too_large.clone().reduce(), pruned.clone()] {
        assert_eq!(check.run().conclusion(), Conclusion::Undecided);
    }
    for check in [too_large.auto().accept_bound(), pruned.accept_bound(), unhealed] {
        let report = check.run();
        assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
        assert!(report.to_string().lines().next().unwrap().contains("has decided no property"), "{report}");
    }
}

#[test]
fn an_accepted_bound_proves_no_liveness_property() {
    let model = chatty(30, 3).invariant(below(4)).eventually_always(below(4));
    let check = Check::new(model).max_states(2_000).accept_bound();
    let report = check.clone().run();
    assert!(report.is_ok() && report.to_string().contains("LIVENESS IS NOT PROVED"), "{report}");
    assert_eq!(check.strict().run().conclusion(), Conclusion::Vacuous);

    let alone = Check::new(chatty(30, 3).eventually_always(below(4))).max_states(2_000).accept_bound().run();
    assert_eq!(alone.conclusion(), Conclusion::Undecided, "{alone}");
    assert!(alone.to_string().contains("has decided no property"), "{alone}");
}

#[test]
fn generated_systems_alone_decide_no_liveness_property() {
    let mut query = Query::new(Settings::default().max_states(40_000));
    query.strategy = Strategy::Auto;
    query.liveness.push(Liveness::Eventually(Predicate::never()));

    let report = query.run_drawn::<QueryError>(None, &mut |turn, adapt| {
        if turn.system > 0 {
            return Err(Unsearched::Absent);
        }
        let mut query = query.clone();
        adapt(&mut query);
        query.run(chatty(1, 1).system()).map_err(Unsearched::Error)
    });
    assert_eq!(report.unwrap().conclusion, Conclusion::Undecided);
}

#[test]
fn an_option_for_liveness_is_never_left_open_in_a_pass() {
    let model = chatty(30, 3).invariant(below(4)).goal(below(4));
    for option in [Check::auto, Check::reduce, Check::symmetry] {
        let report = option(Check::new(model.clone()).eventually_always().max_states(20_000)).run();
        assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
    }
}

#[test]
fn no_advice_leads_to_a_pass_that_leaves_liveness_open() {
    let model = chatty(30, 3).invariant(below(4)).eventually_always(below(4));
    let report = Check::new(model).max_states(20_000).run().to_string();

    let advice =
        Vec::from_iter(report.lines().filter(|line| line.starts_with("next:") || line.starts_with("or:")));
    assert!(advice.iter().any(|line| line.contains(".max_states(")), "{report}");
    assert!(advice.iter().all(|line| !line.contains("accept_bound")), "{report}");
}

#[test]
fn a_canceled_search_for_liveness_is_no_pass() {
    let check = Check::new(chatty(30, 3).eventually_always(below(4))).reduce().configure(|settings| {
        let cancel = settings.cancel.clone();
        // The reduced search has four states.
        settings.progress = Some(std::sync::Arc::new(move |progress| {
            if progress.states > 1_000 {
                cancel.cancel();
            }
        }));
    });
    let report = check.run();
    assert_eq!((report.conclusion(), report.results.verdict.word()), (Conclusion::Undecided, "canceled"));
}
