//! Checks whether a violation rests on fields that serde skips, which a search neither compares nor restores.

use std::sync::Arc;

use framework::testing::{HandlerFault, Local, Outcome, Predicate, guard};

use super::replay::replay;
use crate::model::state::State;
use crate::model::unserialized;
use crate::results::{Trace, Verdict};
use crate::settings::Settings;

/// Returns the verdict on a violated invariant.
///
/// If the invariant holds once the nodes are rebuilt from their bytes, it reads a skipped field. If the start, which passed when the
/// search began, now fails too, later states have changed it through shared memory, and no execution need have this violation.
pub(super) fn review(invariant: String, outcome: Outcome, trace: &Trace, settings: &Settings) -> Verdict {
    let predicate = settings.invariants.iter().find(|predicate| predicate.name() == invariant);
    let culprit =
        predicate.and_then(|predicate| guard::catch(|| culprit(predicate, trace, settings)).ok()?);
    let Some((node, fields)) = culprit else { return Verdict::Violated { invariant, outcome } };
    let cause = format!("it reads a field that is not part of the state, because serde skips it ({fields})");
    if trace.found_len > 0 && predicate.is_some_and(|predicate| fails(predicate, &trace.start)) {
        let (address, node_type) = (trace.start.addresses()[node], trace.start.local(node).node.type_name());
        let problem = format!(
            "`{invariant}` cannot be checked: {cause}, and all copies of the node share that field; keep a history in an ordinary field, without Arc or Mutex"
        );
        return Verdict::Nondeterministic(HandlerFault::new(address, node_type, "a handler", problem));
    }
    let noted = Outcome::fails(format!("{}; {cause}", outcome.reason()).trim_start_matches("; "));
    let outcome = outcome.blame().iter().fold(noted, |noted, blame| noted.blaming(blame.node, &blame.field));
    Verdict::Violated { invariant, outcome }
}

fn fails(predicate: &Predicate, state: &State) -> bool {
    guard::catch(|| predicate.check(&state.view()).is_ok()) == Ok(false)
}

/// Returns the node whose skipped fields, with those of the nodes before it, make the last state fail, and all skipped fields.
fn culprit(predicate: &Predicate, trace: &Trace, settings: &Settings) -> Option<(usize, String)> {
    let mut last = replay(trace, &settings.delivery).ok()?.pop().filter(|last| fails(predicate, last))?;
    for node in 0..last.locals.len() {
        let local = last.local(node);
        let rebuilt = local.with_node(local.node.rebuild(Local::node_bytes(&local.encode().ok()?)).ok()?);
        last.locals[node] = Arc::new(rebuilt);
        if guard::catch(|| predicate.check(&last.view()).is_ok()) == Ok(true) {
            let fields = unserialized::of_state(&last);
            return (!fields.is_empty()).then(|| (node, fields.join(", ")));
        }
    }
    None
}
