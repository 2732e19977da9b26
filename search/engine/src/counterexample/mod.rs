//! Makes a finding readable: shortens its trace, and works out its reason again from the trace that is left.

pub mod cursor;
mod hidden_state;
pub mod minimize;
pub mod replay;
mod stand_in;

use framework::testing::Outcome;

use self::cursor::{PathCursor, StepOutcome};
use crate::config::Config;
use crate::model::deadlock;
use crate::results::{Trace, Verdict};
use crate::settings::Settings;

/// Shortens the trace that shows a verdict, if the settings say so, and puts it in reading order.
///
/// Shortening may change the last state, and with it the reason and the fields to blame. The returned verdict has those
/// that hold at the end of the returned trace.
pub fn shorten(verdict: Verdict, trace: Trace, settings: &Settings) -> (Verdict, Trace) {
    let config = Config::new(settings, std::slice::from_ref(&trace.start), &[]);
    shorten_with(verdict, trace, &config)
}

/// Does the work of [`shorten`].
pub(crate) fn shorten_with(verdict: Verdict, trace: Trace, settings: &Config) -> (Verdict, Trace) {
    let trace = minimize::explain(trace, &verdict, settings);
    let verdict = match verdict {
        Verdict::Violated { invariant, outcome } => {
            let outcome = outcome_at_end(settings, &invariant, &trace).unwrap_or(outcome);
            hidden_state::review(invariant, outcome, &trace, settings)
        }
        Verdict::Stuck { outcome } => {
            let states = crate::counterexample::replay::replay(&trace, &settings.delivery);
            let ends = settings.stuck.as_deref().unwrap_or_default();
            let last = states.ok().and_then(|states| states.last().cloned());
            let outcome = last.map_or(outcome, |last| deadlock::unmet_ends(ends, &last.view()));
            Verdict::Stuck { outcome }
        }
        other => other,
    };
    (verdict, trace)
}

/// Returns the outcome of an invariant or a monitor at the end of a trace, if it is violated there.
fn outcome_at_end(settings: &Settings, invariant: &str, trace: &Trace) -> Option<Outcome> {
    let states = replay::replay(trace, &settings.delivery).ok()?;
    match PathCursor::at_end(settings.only_invariant(invariant), &states, &trace.events).check() {
        StepOutcome::Failed(Verdict::Violated { outcome, .. }) => Some(outcome),
        _ => None,
    }
}
