//! Checks the times in the file of a counterexample.

use framework::Drift;
use search::{Results, Settings};
use trace::file::{Clocks, Origin};

/// Checks the times of a trace against its events, up to their rounding, and returns them.
pub fn check_times(results: &Results, settings: &Settings) -> Option<Clocks> {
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
