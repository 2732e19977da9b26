//! Actions and their budgets, in words.

use framework::Address;
use framework::testing::{Action, Delivery, guard};

use engine::counterexample::replay::replay;
use engine::model::state::State;
use engine::results::{Results, Verdict};
use engine::strategy::engine::actions::{self, ActionUse, is_cut_at};

fn value(action: &Action) -> String {
    guard::catch(|| format!("`{:?}`", action.value())).unwrap_or_else(|_| "an action".to_owned())
}

fn nodes(action: &Action) -> String {
    Vec::from_iter(action.nodes().iter().map(Address::to_string)).join(", ")
}

/// Returns an action with its nodes.
pub(super) fn described(action: &Action) -> String {
    format!("{} at {}", value(action), nodes(action))
}

/// Returns the executions that the budgets of an action rule out: `` `Elect` beyond 1 at controller ``.
pub(super) fn beyond(action: &Action) -> String {
    let (value, nodes, limit) = (value(action), nodes(action), action.limit().unwrap_or(u32::MAX));
    match action.shared_budget() {
        _ if limit == 0 => format!("{value} at {nodes}, whose budget is 0"),
        Some(all) if limit < all => {
            format!("{value} beyond {limit} at each of {nodes}, and beyond {all} in all")
        }
        Some(all) => format!("{value} beyond {all} in all at {nodes}"),
        None if action.nodes().len() > 1 => format!("{value} beyond {limit} at each of {nodes}"),
        None => format!("{value} beyond {limit} at {nodes}"),
    }
}

/// Returns each action of a search that has any budget to spend, and whether it has happened.
pub(super) fn happened(actions: &[ActionUse]) -> impl Iterator<Item = (String, bool)> {
    let possible = actions.iter().filter(|it| it.action.limit() != Some(0));
    possible.map(|it| (described(&it.action), it.has_happened))
}

/// Names the actions that only their budgets prevent in a state, if there are any.
fn spent(state: &State) -> Option<String> {
    let is_spent = |action: &&Action| {
        let locals = state.addresses().iter().zip(&state.locals);
        let own = Vec::from_iter(locals.filter(|(address, _)| action.nodes().contains(address)));
        let all = own.iter().map(|(_, local)| local.spent(action.value())).fold(0, u32::saturating_add);
        own.iter().any(|(_, local)| is_cut_at(action, local, all - local.spent(action.value())))
    };
    let spent: Vec<String> = actions::all(state).filter(is_spent).map(described).collect();
    (!spent.is_empty()).then(|| format!("the budget of {} is spent", spent.join(" and of ")))
}

/// Adds the spent budgets to the reason of a deadlock or a livelock, since a larger one might avoid it.
pub(super) fn named_in(mut results: Results, delivery: &Delivery) -> Results {
    if let Verdict::Stuck { outcome } | Verdict::Livelock { outcome, round: 1.., .. } = &mut results.verdict
        && let Some(trace) = &results.trace
        && actions::all(&trace.start).any(|action| action.limit().is_some())
        && let Some(spent) = replay(trace, delivery).ok().and_then(|states| spent(states.last()?))
    {
        let reason =
            if outcome.reason().is_empty() { spent } else { format!("{}; {spent}", outcome.reason()) };
        *outcome = outcome.clone().because(reason);
    }
    results
}
