//! Continues after a failure: says what later searches ignore, so that they find a new one.

use super::Query;
use engine::model::ignored::Ignored;
use engine::results::Verdict;
use engine::settings::Settings;

impl Query {
    /// Makes the query ignore a failure that another has reported. Returns whether it did not already.
    pub(super) fn ignore(&mut self, verdict: &Verdict) -> bool {
        ignore(&mut self.settings, &mut self.ignored, verdict)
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
