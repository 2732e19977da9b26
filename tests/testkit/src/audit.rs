//! Tests the explaining rules themselves: with `TESTKIT_AUDIT=1`, a test fails if a rule fires on a path of a correct solution.

use framework::testing::predicate::Rule;
use framework::testing::{Event, System};
use search::State;

use crate::context::Context;
use crate::failed::Failed;

/// The number of events of a path that are judged, unless the rules are windowed. Others take quadratic time, and
/// every test of every design comes here.
const EVENTS_MAX: usize = 1_500;

/// Whether the solution is known to be correct, and the suite itself is being tested.
pub(crate) fn is_on() -> bool {
    std::env::var_os("TESTKIT_AUDIT").is_some_and(|word| word == "1")
}

/// Applies the rules to a path that has passed.
pub(crate) fn audit(
    context: &Context,
    path: impl FnOnce() -> Option<(System, Vec<Event>)>,
) -> Result<(), Failed> {
    if context.rules.is_empty() || context.is_replaying() || !is_on() {
        return Ok(());
    }
    let Some((system, mut events)) = path() else { return Ok(()) };
    if !context.rules.iter().all(Rule::is_windowed) {
        events.truncate(EVENTS_MAX);
    }
    let initial = State::supervised(&system, context.supervision)?;
    let Some(wrong) = job::replay::first_wrong_step(initial, &events, &context.rules, context.supervision)
    else {
        return Ok(());
    };
    let event = events.get(wrong.event.wrapping_sub(1)).map(Event::to_string).unwrap_or_default();
    Err(Failed::because(format!(
        "the rule `{}` fires at event {} ({event}): {}",
        wrong.rule, wrong.event, wrong.reason
    )))
}
