//! The times in the file of a counterexample.

use framework::Drift;
use framework::testing::Predicate;
use search::{Results, Settings};
use trace::file::{Clocks, Origin};

use super::protocols::{Bug, leases, one_holder};

/// Checks the times of a trace against its events, up to their rounding, and returns them.
pub(crate) fn check_times(results: &Results, settings: &Settings) -> Option<Clocks> {
    let file = search::record::record(results, settings, Origin::default(), "bfs")?;
    let Some(clocks) = file.clocks() else {
        let states = file.start.nodes.iter().chain(file.steps.iter().flat_map(|step| &step.after));
        assert!(states.flat_map(|state| &state.timers).all(|timer| timer.timed().is_none()));
        return None;
    };
    let needs: Drift = clocks.needs.as_ref().unwrap().parse().unwrap();
    assert!(needs <= clocks.drift.parse().unwrap());
    let drift = f64::from(needs.as_ppm()) / 1e6;
    for (number, step) in (1 + file.history.len()..).zip(&file.steps) {
        let node = file.node(file.node_of(&step.event)).unwrap();
        let is_pending =
            |set, ended: Option<usize>| set < number && ended.is_none_or(|ended| number <= ended);
        let own = clocks.spans.iter().filter(|span| span.node == node && is_pending(span.set, span.ended));
        let age = |set: usize| (clocks.times_ns[number] - clocks.times_ns[set]) as f64;
        let timer = step.event.timer();
        let timed = timer.and_then(|timer| timer.timed());
        if let Some(wait) = timed.filter(|length| length.is_wait()) {
            let length = wait.at_least().as_nanos() as f64;
            let mut equal = own.clone().filter(|span| !span.is_lease && span.length_ns as f64 == length);
            assert!(equal.any(|span| (age(span.set) + 2.0) * (1.0 + drift) >= length), "{number} {clocks:?}");
        }
        if step.event.message().is_some()
            || timer.is_some_and(|it| !it.is_choice() && timed.is_none_or(|it| it.is_wait()))
        {
            let mut leases = own.filter(|span| span.is_lease);
            assert!(
                leases.all(|span| (age(span.set) - 2.0) * (1.0 - drift) <= span.length_ns as f64),
                "{number} {clocks:?}"
            );
        }
    }
    Some(clocks)
}

#[test]
fn a_counterexample_says_how_much_drift_it_needs() {
    let clocks = |lengths, bug, invariant: Predicate| {
        let settings = Settings::default().invariant(invariant);
        check_times(&search::bfs(&leases(1, lengths, Some(Drift::percent(30)), bug), &settings), &settings)
            .unwrap()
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
    let results = search::bfs(&leases(1, (900, 1_100), Some(Drift::percent(30)), None), &settings);
    let clocks = check_times(&results, &settings).unwrap();
    assert_eq!(clocks.needs.as_deref(), Some("10%"));
    assert!(clocks.spans.iter().all(|span| span.overdue.is_none()));
}

#[test]
fn the_times_of_a_later_stage_include_the_earlier_ones() {
    let holds =
        Predicate::for_each::<super::protocols::Voter>("nobody holds", |_, it| (!it.holds).into()).not();
    let first = search::bfs(
        &leases(1, (900, 1_100), Some(Drift::percent(30)), None),
        &Settings::default().goal(holds),
    );
    let settings = Settings::default().invariant(one_holder().while_leases_hold());
    let clocks = check_times(&search::bfs(&first.goal_states[0], &settings), &settings).unwrap();
    assert_eq!((clocks.needs.as_deref(), clocks.spans[0].set), (Some("10%"), 1));
}
