//! The use of a system's actions in a search.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Action, Event, Local, Payload, guard};

use crate::model::state::State;
use crate::storage::space::Space;

/// The actions that have happened, each with its node.
pub(crate) type Performed = BTreeSet<(Address, Payload)>;

/// An action, and what a search saw of it.
#[derive(Clone, Debug)]
pub struct ActionUse {
    /// The action.
    pub action: Action,
    /// Whether it ran in some step.
    pub has_happened: bool,
    /// Whether its budget may have ended an execution. It has not if the guard never holds once the budget is spent.
    pub is_cut: bool,
}

/// Returns the node and the value of an event that is an action.
pub(crate) fn performed(event: &Event) -> Option<(Address, Payload)> {
    match event {
        Event::Fire { node, timer } if timer.is_action() => Some((*node, timer.timer.clone())),
        _ => None,
    }
}

/// Returns the actions of a system, each once.
pub fn all(start: &State) -> impl Iterator<Item = &Action> {
    start.addresses().iter().zip(&start.locals).flat_map(|(address, local)| {
        local.actions().iter().filter(move |action| action.nodes().first() == Some(address))
    })
}

/// Returns whether only a budget keeps an action from happening at a node, if the other nodes have used this much of it.
pub fn is_cut_at(action: &Action, local: &Local, elsewhere: u32) -> bool {
    let spent = local.spent(action.value());
    let is_spent = action.limit().is_some_and(|limit| spent >= limit)
        || action.shared_budget().is_some_and(|budget| spent.saturating_add(elsewhere) >= budget);
    // No search has evaluated the guard here.
    is_spent && local.up && guard::catch(|| action.is_allowed_at(local.node.as_any())) != Ok(false)
}

impl ActionUse {
    /// Returns the actions of walks, which keep no states in which to look for spent budgets.
    pub(crate) fn of_walks(start: &State, performed: &Performed) -> Vec<Self> {
        let used = |action: &Action| {
            let has_happened =
                action.nodes().iter().any(|node| performed.contains(&(*node, action.value().clone())));
            let is_cut = action.limit().is_some_and(|limit| has_happened || limit == 0);
            Self { action: action.clone(), has_happened, is_cut }
        };
        all(start).map(used).collect()
    }

    /// Returns the actions of a search with these tables.
    pub(crate) fn of_tables(start: &State, space: &Space) -> Vec<Self> {
        if all(start).next().is_none() {
            return Vec::new();
        }
        let events = (0..space.len())
            .flat_map(|node| space.nodes[node].runs().map(move |(event, ..)| space.event(node, event)));
        let mut uses = Self::of_walks(start, &events.filter_map(|event| performed(&event)).collect());
        for Self { action, is_cut, .. } in uses.iter_mut().filter(|it| it.is_cut && it.has_happened) {
            let nodes = || {
                let all = space.addresses.iter().zip(&space.nodes);
                all.filter(|(address, _)| action.nodes().contains(address)).map(|(_, node)| &node.locals)
            };
            let most: Vec<u32> = nodes()
                .map(|locals| locals.iter().map(|it| it.local.spent(action.value())).max().unwrap_or(0))
                .collect();
            let sum = most.iter().copied().fold(0, u32::saturating_add);
            *is_cut = nodes()
                .zip(most)
                .any(|(locals, own)| locals.iter().any(|it| is_cut_at(action, &it.local, sum - own)));
        }
        uses
    }
}
