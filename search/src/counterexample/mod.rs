//! Makes a finding readable: shortens its trace, and works out its reason again from the trace that is left.

mod hidden_state;
pub(crate) mod minimize;
pub mod record;
pub(crate) mod replay;
mod stand_in;

use framework::testing::{Outcome, Step};

use crate::config::Config;
use crate::model::deadlock;
use crate::model::observe::Follower;
use crate::results::{Trace, Verdict};
use crate::settings::Settings;
use framework::testing::guard;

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

/// Returns the outcome of an invariant of states or steps at the end of a trace.
fn outcome_at_end(settings: &Settings, invariant: &str, trace: &Trace) -> Option<Outcome> {
    let states = crate::counterexample::replay::replay(trace, &settings.delivery).ok()?;
    let last = states.last()?;
    let explained = |check: &dyn Fn() -> Outcome| guard::catch(check).ok();
    if let Some(predicate) = settings.invariants.iter().find(|p| p.name() == invariant) {
        let outcome = explained(&|| predicate.explained(&last.view()))?;
        if !outcome.is_ok() {
            return Some(outcome);
        }
    }
    if let Some(monitor) = settings.monitors.iter().find(|monitor| monitor.name() == invariant) {
        let mut follower = Follower::at(monitor, &trace.start).ok()?;
        for (pair, event) in states.windows(2).zip(&trace.events) {
            follower.see_states(&pair[0], event, &pair[1]).ok()?;
        }
        if !follower.outcome.is_ok() {
            return Some(follower.outcome);
        }
    }
    let predicate = settings.step_invariants.iter().find(|p| p.name() == invariant)?;
    let before = &states[states.len().checked_sub(2)?];
    let event = trace.events.last()?;
    let outcome =
        explained(&|| predicate.explained(&Step { before: &before.view(), event, after: &last.view() }))?;
    let named = Outcome::fails(format!("{} (in the step: {event})", outcome.reason()));
    Some(outcome.blame().iter().fold(named, |named, blame| named.blaming(blame.node, &blame.field)))
}
