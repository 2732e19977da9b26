//! Continues after a failure: searches again without it, until no new one is found.

use std::convert::Infallible;
use std::time::Instant;

use super::Query;
use crate::model::ignored::Ignored;
use crate::results::{Results, Verdict};
use crate::settings::Settings;
use crate::strategy::engine::overtime;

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
    let Ok(findings) =
        repeat::<Infallible>(settings, settings.faults.ignored.clone(), |settings, ignored| {
            let mut settings = settings.clone();
            settings.faults.ignored = ignored.clone();
            Ok(search(&settings))
        });
    findings
}

/// Does the work of [`keep_going`], with a search that may fail.
pub(super) fn repeat<E>(
    settings: &Settings,
    mut ignored: Ignored,
    mut search: impl FnMut(&Settings, &Ignored) -> Result<Results, E>,
) -> Result<Findings, E> {
    let begun = Instant::now();
    let mut left = settings.clone();
    let mut failures = Vec::new();
    loop {
        let results = search(&left, &ignored)?;
        if !ignore(&mut left, &mut ignored, &results.verdict) {
            return Ok(Findings { failures, rest: results });
        }
        failures.push(results);
        left.max_time = settings.max_time.map(|time| time.saturating_sub(overtime::charged(begun)));
    }
}

impl Query {
    /// Makes the query ignore a failure that another has reported. Returns whether it did not already.
    pub(super) fn ignore(&mut self, verdict: &Verdict) -> bool {
        let mut ignored = self.ignored().clone();
        let is_new = ignore(&mut self.settings, &mut ignored, verdict);
        self.turn.get_or_insert_default().ignored = Some(ignored);
        is_new
    }

    pub(super) fn ignored(&self) -> &Ignored {
        self.ignored_in_turn().unwrap_or(&self.settings.faults.ignored)
    }

    pub(super) fn ignored_in_turn(&self) -> Option<&Ignored> {
        self.turn.as_ref()?.ignored.as_ref()
    }
}

/// Makes later searches ignore a failure. Returns whether they did not already.
pub(super) fn ignore(settings: &mut Settings, ignored: &mut Ignored, verdict: &Verdict) -> bool {
    let Settings { invariants, step_invariants, monitors, stuck, .. } = settings;
    match verdict {
        Verdict::Violated { invariant: name, .. } => {
            let before = invariants.len() + step_invariants.len() + monitors.len();
            invariants.retain(|invariant| invariant.name() != name);
            step_invariants.retain(|invariant| invariant.name() != name);
            monitors.retain(|monitor| monitor.name() != name);
            invariants.len() + step_invariants.len() + monitors.len() < before
        }
        Verdict::HandlerPanicked(fault) => {
            (*stuck, ignored.liveness) = (None, true);
            ignored.add_panic(&fault.problem)
        }
        Verdict::Stuck { .. } | Verdict::Livelock { .. } => {
            *stuck = None;
            !std::mem::replace(&mut ignored.liveness, true)
        }
        _ => false,
    }
}
