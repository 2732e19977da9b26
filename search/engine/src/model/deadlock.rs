//! Stuck states: no event except a crash or an optional action changes anything any more, and the system may not end there.

use std::sync::{Arc, Mutex, PoisonError};

use framework::model::Stimulus;
use framework::sorted::SortedSet;
use framework::testing::{Delivery, Event, Outcome, Predicate, View};
use serde::{Deserialize, Serialize};

use crate::model::state::{State, StepError};
use crate::settings::Settings;
use framework::testing::guard;

/// A predicate that panicked: its name, and the message.
type PredicatePanic = (String, String);

/// Returns whether one of `ends` holds.
///
/// # Errors
///
/// When one panics.
pub(crate) fn may_end(ends: &[Predicate], view: &View<'_>) -> Result<bool, PredicatePanic> {
    for end in ends {
        match guard::catch(|| end.check(view).is_ok()) {
            Ok(true) => return Ok(true),
            Ok(false) => {}
            Err(panic) => return Err((end.name().to_owned(), panic.text)),
        }
    }
    Ok(false)
}

/// The names of two goals, of which a state at rest satisfies only one. That is not a deadlock, although the user may have meant it to be.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartialEnd {
    /// The goal that does not hold.
    pub unmet: String,
    /// The goal that holds.
    pub met: String,
}

/// The partial ends that the threads of a search have seen. Its clones share them.
#[derive(Clone, Debug, Default)]
pub struct PartialEnds(Arc<Mutex<SortedSet<PartialEnd>>>);

impl PartialEnds {
    /// Notes the goals that a final state misses.
    pub(crate) fn note(&self, ends: &[Predicate], view: &View<'_>) {
        if ends.len() < 2 {
            return;
        }

        let (met, unmet): (Vec<&Predicate>, Vec<_>) =
            ends.iter().partition(|end| guard::catch(|| end.check(view).is_ok()) == Ok(true));
        let Some(met) = met.first() else { return };
        self.extend(
            unmet.iter().map(|end| PartialEnd { unmet: end.name().to_owned(), met: met.name().to_owned() }),
        );
    }

    pub(crate) fn extend(&self, more: impl IntoIterator<Item = PartialEnd>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(more);
    }

    /// Returns those collected so far, sorted.
    pub fn to_vec(&self) -> Vec<PartialEnd> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
    }
}

/// Returns the reasons of all `ends` why a system may not end in a state.
pub(crate) fn unmet_ends(ends: &[Predicate], view: &View<'_>) -> Outcome {
    let mut reasons: Vec<String> = Vec::new();
    let mut blame = Vec::new();
    for end in ends {
        match guard::catch(|| end.explained(view)) {
            Ok(outcome) => {
                let (name, reason) = (end.name(), outcome.reason());
                reasons.push(if reason.contains(name) {
                    reason.to_owned()
                } else {
                    format!("`{name}` does not hold: {reason}")
                });
                blame.extend(outcome.blame().iter().cloned());
            }
            Err(panic) => reasons.push(format!("`{}` panicked: {}", end.name(), panic.text)),
        }
    }
    let outcome = Outcome::fails(reasons.join("; "));
    blame.into_iter().fold(outcome, |outcome, blame| outcome.blaming(blame.node, blame.field))
}

/// Returns whether a state is stuck, by trying every event. `events` led there since the search began.
pub(crate) fn is_stuck(state: &State, events: &[Event], settings: &Settings) -> bool {
    let Some(ends) = &settings.stuck else { return false };
    if may_end(ends, &state.view()) != Ok(false) {
        return false;
    }
    let starts = events.iter().filter(|event| event.transition().input() == Some(Stimulus::Restart)).count();
    let interrupted_inits =
        (state.interrupted_inits as usize + events.len()).saturating_sub(state.depth() as usize);
    let restarts = starts.saturating_sub(interrupted_inits);
    if settings.faults.restarts_left(restarts) && state.locals.iter().any(|local| !local.up) {
        return false;
    }
    is_idle(state, &settings.delivery)
}

/// The number of choices in one handler after which it counts as progress: it may choose forever.
const CHOICES_MAX: usize = 32;

/// Returns whether no message, timer or fair action changes a state. A handler that chooses counts as a whole, and an
/// event that waits for an overdue lease to expire counts too.
pub(crate) fn is_idle(state: &State, delivery: &Delivery) -> bool {
    is_idle_without(state, delivery, &[], TimerOrder::Counts)
}

/// Whether a step that only reorders the timers of its node is a change. Periodic timers do that forever, but another order may also
/// let a timer fire that does more. So only a search that follows such steps may ignore them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimerOrder {
    Counts,
    IsIgnored,
}

/// Returns the same if some events do not count.
pub(crate) fn is_idle_without(
    state: &State,
    delivery: &Delivery,
    ignored: &[Event],
    order: TimerOrder,
) -> bool {
    let state = &state.untimed();
    let is_optional = |event: &Event| {
        let Event::Fire { node, timer } = event else { return false };
        let mut nodes = state.addresses.iter().zip(&state.locals);
        nodes.any(|(address, local)| address == node && local.is_optional(timer))
    };
    let mut events = state.events(delivery);
    events.retain(|event| !ignored.contains(event));

    let is_origin = |next: &State| {
        next.is_same_state(state) || order == TimerOrder::IsIgnored && is_reordering(state, next)
    };
    events
        .iter()
        .all(|event| is_optional(event) || leads_back(&is_origin, (state, event), delivery, CHOICES_MAX))
}

/// Returns whether two states differ only in the order of timers.
fn is_reordering(a: &State, b: &State) -> bool {
    let mut reordered = b.clone();
    reordered.locals.clone_from(&a.locals);
    reordered.is_same_state(a) && a.locals.iter().zip(&b.locals).all(|(a, b)| a.is_same_up_to_timer_order(b))
}

/// Returns whether a step, with all choices that complete its handler, ends where it began.
fn leads_back(
    is_origin: &dyn Fn(&State) -> bool,
    (state, event): (&State, &Event),
    delivery: &Delivery,
    choices: usize,
) -> bool {
    match state.step(event, delivery) {
        Ok(next) => {
            let mut options = next.events(delivery);
            options.retain(|option| {
                option.node() == event.node()
                    && matches!(option.transition().input(), Some(Stimulus::Choice(_)))
            });
            if options.is_empty() {
                return is_origin(&next);
            }
            choices > 0
                && options.iter().all(|option| leads_back(is_origin, (&next, option), delivery, choices - 1))
        }
        // An event that turns out to be impossible changes nothing; a handler at fault is another finding.
        Err(error) => !matches!(
            error,
            StepError::Panicked(_)
                | StepError::Nondeterministic(_)
                | StepError::Hung(_)
                | StepError::NotSerializable(_)
        ),
    }
}
