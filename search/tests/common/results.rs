//! The results of a search as text, for comparisons.

use search::{Results, State};

/// Returns the [`report`] together with the states that were found and the sizes of the engine's tables.
pub fn fingerprint(results: &Results) -> String {
    let Results { trace, goal_states, missed, stats, .. } = results;
    let near = missed.iter().flat_map(|missed| &missed.goals).map(|near| &near.state);
    let states = trace.iter().map(|trace| &trace.start).chain(goal_states).chain(near);
    let states: Vec<_> = states.map(State::encode).collect();
    let found =
        (trace.as_ref().map(|trace| trace.found_len), missed.as_ref().map(|missed| &missed.obstacles));
    let numbers =
        (stats.depth, stats.handler_calls, stats.components, stats.locals, stats.messages, stats.probes);
    format!("{}\n{states:?}\n{found:?}\n{numbers:?}", report(results))
}

/// Returns the verdict, the traces and the counts of a search, as text.
pub fn report(results: &Results) -> String {
    let Results { verdict, trace, missed, coverage, stats, .. } = results;
    let events = trace.as_ref().map(|trace| &trace.events);
    let near = missed.iter().flat_map(|missed| &missed.goals);
    let near: Vec<_> = near.map(|near| (&near.trace.events, near.states, &near.parts)).collect();
    let numbers = (stats.states, stats.generated, stats.memo_misses, &stats.levels, &stats.digests);
    format!("{verdict:?}\n{events:?}\n{near:?}\n{coverage:?}\n{numbers:?}")
}
