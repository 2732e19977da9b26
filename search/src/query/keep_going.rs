//! Continues after a failure: searches again without it, until no new one is found.

use std::time::Instant;

use crate::results::{Results, Verdict};
use crate::settings::Settings;

/// The outcome of [`keep_going`].
#[derive(Clone, Debug)]
#[non_exhaustive]
#[must_use]
pub struct Findings {
    /// One search for each distinct failure, in the order in which they were found.
    pub failures: Vec<Results>,
    /// The last search, which ignored all of `failures`. It is a further failure only if no search can get past that: a handler
    /// that hangs, exits or is nondeterministic, or a predicate that fails to return.
    pub rest: Results,
}

/// Calls `search` repeatedly, each time with settings that ignore the failures found so far. With a breadth-first search, each
/// failure has a shortest trace.
///
/// | failure | distinct by | afterwards |
/// |---|---|---|
/// | violation | the name of the invariant or monitor | it is not checked, and violating states are expanded |
/// | panic of a handler | its source location | steps that panic there are not taken |
/// | deadlock or livelock | only one is reported | liveness is not checked |
///
/// A step that is not taken may be the only way forward, so liveness is not checked after a panic either.
/// [`max_time`](Settings::max_time) covers all searches together; the other limits apply to each.
pub fn keep_going(settings: &Settings, mut search: impl FnMut(&Settings) -> Results) -> Findings {
    let (begun, mut left, mut failures) = (Instant::now(), settings.clone(), Vec::new());
    loop {
        let results = search(&left);
        if !ignore(&mut left, &results.verdict) {
            return Findings { failures, rest: results };
        }
        failures.push(results);
        left.max_time = settings.max_time.map(|time| time.saturating_sub(begun.elapsed()));
    }
}

/// Makes the settings ignore a failure. Returns whether they changed.
fn ignore(settings: &mut Settings, verdict: &Verdict) -> bool {
    let Settings { invariants, step_invariants, monitors, stuck, faults, .. } = settings;
    match verdict {
        Verdict::Violated { invariant: name, .. } => {
            let before = invariants.len() + step_invariants.len() + monitors.len();
            invariants.retain(|invariant| invariant.name() != name);
            step_invariants.retain(|invariant| invariant.name() != name);
            monitors.retain(|monitor| monitor.name() != name);
            invariants.len() + step_invariants.len() + monitors.len() < before
        }
        Verdict::HandlerPanicked(fault) => {
            (*stuck, faults.ignored.liveness) = (None, true);
            faults.ignored.add_panic(&fault.problem)
        }
        Verdict::Stuck { .. } | Verdict::Livelock { .. } => {
            *stuck = None;
            !std::mem::replace(&mut faults.ignored.liveness, true)
        }
        _ => false,
    }
}
