//! The times in the file of a counterexample.

use framework::Drift;
use framework::testing::Predicate;
use search::Settings;
use search_tests::queries::bfs;
use search_tests::times::check_times;

use super::protocols::{Bug, leases, one_holder};

#[test]
fn a_counterexample_says_how_much_drift_it_needs() {
    let clocks = |lengths, bug, invariant: Predicate| {
        let settings = Settings::default().invariant(invariant);
        check_times(&bfs(&leases(1, lengths, Some(Drift::percent(30)), bug), &settings), &settings).unwrap()
    };
    let tight = clocks((900, 1_100), None, one_holder().while_leases_hold());
    assert_eq!((tight.needs.as_deref(), tight.times_ns.last()), (Some("10%"), Some(&1_000_000_000)));
    assert!(tight.spans.iter().all(|span| span.overdue.is_none()));
    assert_eq!(clocks((1_000, 1_001), None, one_holder().while_leases_hold()).needs.unwrap(), "0.05%");

    let paused = clocks((900, 9_000), None, one_holder());
    assert_eq!(paused.needs.as_deref(), Some("0%"));
    assert!(paused.spans.iter().any(|span| span.overdue.is_some()));
    let late = clocks((900, 9_000), Some(Bug::CountsTicks), one_holder().while_leases_hold());
    assert_eq!((late.needs.as_deref(), late.times_ns.last()), (Some("0%"), Some(&9_000_000_000)));
}

#[test]
fn a_step_invariant_needs_the_same_drift() {
    let of_states = one_holder().while_leases_hold();
    let of_steps =
        framework::testing::StepPredicate::new("one holder", move |step| of_states.check(step.after));
    let settings = Settings::default().step_invariant(of_steps);
    let results = bfs(&leases(1, (900, 1_100), Some(Drift::percent(30)), None), &settings);
    let clocks = check_times(&results, &settings).unwrap();
    assert_eq!(clocks.needs.as_deref(), Some("10%"));
    assert!(clocks.spans.iter().all(|span| span.overdue.is_none()));
}

#[test]
fn a_step_invariant_sees_a_lease_become_overdue() {
    let is_overdue = Predicate::never().while_leases_hold();
    let stays = framework::testing::StepPredicate::new("no lease becomes overdue", move |step| {
        (is_overdue.check(step.before).is_ok() || !is_overdue.check(step.after).is_ok()).into()
    });
    let settings = Settings::default().step_invariant(stays).max_depth(30);
    let start = leases(1, (900, 9_000), Some(Drift::percent(30)), None);

    for strategy in [search::Strategy::Bfs, search::Strategy::Random, search::Strategy::Guided] {
        let mut query = search::Query::new(settings.clone().max_states(50_000));
        query.strategy = strategy;
        assert_eq!(query.run(&start).unwrap().results.verdict.word(), "violated", "{strategy:?}");
    }
}

#[test]
fn the_times_of_a_later_stage_include_the_earlier_ones() {
    let holds =
        Predicate::for_each::<super::protocols::Voter>("nobody holds", |_, it| (!it.holds).into()).not();
    let first =
        bfs(&leases(1, (900, 1_100), Some(Drift::percent(30)), None), &Settings::default().goal(holds));
    let settings = Settings::default().invariant(one_holder().while_leases_hold());
    let clocks = check_times(&bfs(&first.goal_states[0], &settings), &settings).unwrap();
    assert_eq!((clocks.needs.as_deref(), clocks.spans[0].set), (Some("10%"), 1));
}
