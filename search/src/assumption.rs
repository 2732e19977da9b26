//! Assumptions, as the settings of a search express them: a prune, and properties that hold wherever that prune does.

use framework::testing::{Outcome, Predicate, StepPredicate, View, guard};

use crate::settings::Settings;

/// Begins the name of an assumption's prune. Traces and checkpoints store prunes by name, so the name is what marks it.
const PREFIX: &str = "violates the assumption: ";

/// Returns the name of an assumption, given that of its prune.
pub(crate) fn name_of(prune: &str) -> Option<&str> {
    prune.strip_prefix(PREFIX)
}

/// Returns the name of the first assumption that a state violates.
pub(crate) fn violated<'s>(settings: &'s Settings, view: &View<'_>) -> Option<&'s str> {
    let holds = |prune: &Predicate| guard::catch(|| prune.check(view).is_ok()) == Ok(true);
    settings.prunes.iter().find_map(|prune| name_of(prune.name()).filter(|_| holds(prune)))
}

/// Makes a search ignore the states that violate an assumption: they are neither expanded nor checked, and are no goals.
pub(crate) fn apply(settings: &mut Settings, assumption: &Predicate) {
    settings.prunes.insert(0, assumption.not().named(format!("{PREFIX}{}", assumption.name())));
    for invariant in &mut settings.invariants {
        let (inner, assumption) = (invariant.clone(), assumption.clone());
        *invariant = Predicate::new(invariant.name(), move |view| {
            unless(&assumption, view, true, &|| inner.check(view))
        });
    }
    for invariant in &mut settings.step_invariants {
        let (inner, assumption) = (invariant.clone(), assumption.clone());
        *invariant = StepPredicate::new(invariant.name(), move |step| {
            unless(&assumption, step.after, true, &|| inner.check(step))
        });
    }
    settings.goals.iter_mut().for_each(|goal| *goal = restricted(goal, assumption));
}

/// Returns a goal that no excluded state satisfies.
pub(crate) fn restricted(goal: &Predicate, assumption: &Predicate) -> Predicate {
    let (inner, assumption) = (goal.clone(), assumption.clone());
    Predicate::new(goal.name(), move |view| unless(&assumption, view, false, &|| inner.check(view)))
}

/// Returns the outcome of a property, or `harmless` in an excluded state. The assumption is evaluated only if it matters, so that
/// cached answers depend on no more nodes than before.
fn unless(
    assumption: &Predicate,
    view: &View<'_>,
    harmless: bool,
    property: &dyn Fn() -> Outcome,
) -> Outcome {
    match guard::catch(property) {
        Ok(outcome) if outcome.is_ok() == harmless => outcome,
        _ if !assumption.check(view).is_ok() => harmless.into(),
        Ok(outcome) => outcome,
        // Panics again, at its own location.
        Err(_) => property(),
    }
}
