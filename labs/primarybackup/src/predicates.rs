//! The properties that tests assert, in terms of the inspection interface.

use std::collections::{BTreeMap, BTreeSet};

use clientserver::{KvCommand, KvResponse};
use framework::testing::{Guidance, Healing, Outcome, Predicate, StepPredicate, View, encode};
use framework::{Address, Application, Node};

use crate::inspect::{InspectServer, InspectViewServer};
use crate::situations::observe;
use crate::view;

/// The view server is in this view, and its primary has acknowledged it.
pub fn has_started<V: Node + InspectViewServer>(view: view::View) -> Predicate {
    Predicate::for_each(format!("{view} has started"), move |address, server: &V| {
        let current = server.view();
        if current != view {
            let done = usize::try_from(current.number.min(view.number)).unwrap_or_default();
            let total = usize::try_from(view.number).unwrap_or_default() + 1;
            Outcome::fails(format!("the current view is {current}"))
                .blaming(address, "view")
                .so_far(done, total)
        } else if !server.is_acknowledged() {
            let primary = view.primary.map_or_else(String::new, |primary| format!(", {primary},"));
            // The skeleton gives this answer, too.
            Outcome::fails(format!(
                "the primary of view {}{primary} has not acknowledged it, says `InspectViewServer::is_acknowledged`",
                view.number
            ))
                .blaming(address, "view")
        } else {
            Outcome::holds()
        }
    })
}

/// The store of a server has this value.
pub fn has_value<S: Node + InspectServer>(server: Address, key: &str, value: &str) -> Predicate {
    let (command, expected) = (KvCommand::Get { key: key.to_owned() }, value.to_owned());
    Predicate::new(format!("{server} has `{value}` for `{key}`"), move |view| {
        let Some(node) = view.node::<S>(server) else { return Outcome::fails(format!("{server} is down")) };
        match node.store().clone().execute(&command) {
            KvResponse::GetResult { value } if value == expected => Outcome::holds(),
            other => Outcome::fails(format!("it has {other:?}")).blaming(server, "application"),
        }
    })
}

/// The number of the current view is greater than this one: the end of a search, since views may follow each other without end.
pub fn view_above<V: Node + InspectViewServer>(number: u64) -> Predicate {
    Predicate::holds(format!("the current view has a number above {number}"), move |view| {
        view.nodes::<V>().any(|(_, server)| server.view().number > number)
    })
}

/// A server is in the view with this number, whatever the current one is.
pub fn is_in_view<S: Node + InspectServer>(server: Address, number: u64) -> Predicate {
    Predicate::new(format!("{server} is in view {number}"), move |view| match view.node::<S>(server) {
        Some(node) if node.view().number == number => Outcome::holds(),
        Some(node) => {
            Outcome::fails(format!("{server} is in view {}", node.view().number)).blaming(server, "view")
        }
        None => Outcome::fails(format!("{server} is down")),
    })
}

/// The servers of the current view have executed every append that a client has the result of: the primary as soon as it knows the
/// view, the backup as soon as the view is acknowledged, because it may have to take over at that moment. So a lost command is found
/// before a client notices it.
///
/// Only keys to which all clients append are judged: their values begin with every result.
pub fn finished_appends_are_kept<V: Node + InspectViewServer, S: Node + InspectServer>() -> Predicate {
    Predicate::new("acknowledged appends are never lost", |view| {
        let Some((_, view_server)) = view.nodes::<V>().next() else { return Outcome::holds() };
        let current = view_server.view();
        let backup = current.backup.filter(|_| view_server.is_acknowledged());
        let servers: Vec<(Address, &S, &str)> = [(current.primary, "primary"), (backup, "backup")]
            .into_iter()
            .filter_map(|(server, role)| Some((server?, view.node::<S>(server?)?, role)))
            .filter(|(_, node, _)| node.view().number == current.number)
            .collect();
        if servers.is_empty() {
            return Outcome::holds();
        }
        for (key, (result, client)) in longest_results(view) {
            for (server, node, role) in &servers {
                let value = match node.store().clone().execute(&KvCommand::Get { key: key.clone() }) {
                    KvResponse::GetResult { value } => value,
                    _ => String::new(),
                };
                if !value.starts_with(&result) {
                    let reason = format!(
                        "{client} got `{result}` for an append to `{key}`, but {server}, the {role} of the current view {}, has \
                         `{value}`",
                        current.number
                    );
                    return Outcome::fails(reason).blaming(*server, "application");
                }
            }
        }
        Outcome::holds()
    })
}

/// The longest result of an append to each key, with its client; without keys that a client puts.
pub(crate) fn longest_results(view: &View<'_>) -> BTreeMap<String, (String, Address)> {
    let mut results: BTreeMap<String, (String, Address)> = BTreeMap::new();
    let mut put: BTreeSet<String> = BTreeSet::new();
    for worker in view.workers() {
        let given = worker.results::<KvResponse>().unwrap_or_default();
        for i in 0..worker.sent_count() {
            match (worker.command::<KvCommand>(i), given.get(i)) {
                (Some(KvCommand::Put { key, .. }), _) => {
                    put.insert(key);
                }
                (Some(KvCommand::Append { key, .. }), Some(KvResponse::AppendResult { value })) => {
                    let longest = results.entry(key).or_insert_with(|| (String::new(), worker.address()));
                    if value.len() > longest.0.len() {
                        *longest = (value.clone(), worker.address());
                    }
                }
                _ => {}
            }
        }
    }
    results.retain(|key, _| !put.contains(key));
    results
}

/// The next view has the next number, and its primary was primary or backup in the view before: no other server has the state.
pub fn views_follow_each_other<V: Node + InspectViewServer>() -> StepPredicate {
    StepPredicate::for_each("the next primary was primary or backup", |address, before: &V, after: &V, _| {
        let (old, new) = (before.view(), after.view());
        let had_state = [old.primary, old.backup].contains(&new.primary) || old.number == 0;
        if new == old || (new.number == old.number + 1 && had_state && new.primary != new.backup) {
            return Outcome::holds();
        }
        Outcome::fails(format!("{old} was followed by {new}")).blaming(address, "view")
    })
}

/// Returns the guidance for searches without a scenario. Progress needs a member of an acknowledged view, or else all members of
/// the view. It also needs all waiting clients, since a primary may forward a command again only when its client retries.
pub fn guidance<V: Node + InspectViewServer, S: Node + InspectServer>() -> Guidance {
    Guidance::default()
        .observing(observe::<V, S>)
        .with_healing(Healing::new("connected servers answer clients").when(|view, connected| {
            let is_connected = |node: Address| connected.contains(&node);
            let can_continue = |server: &V| {
                let mut members = server.view().primary.into_iter().chain(server.view().backup).peekable();
                match members.peek() {
                    None => view.nodes::<S>().any(|(node, _)| is_connected(node)),
                    Some(_) if server.is_acknowledged() => members.any(is_connected),
                    Some(_) => members.all(is_connected),
                }
            };
            view.nodes::<V>().any(|(node, server)| is_connected(node) && can_continue(server))
                && view.workers().all(|client| is_connected(client.address()) || client.is_done())
        }))
        .abstracting(|server: &V, shape| {
            shape
                .counter(server.view().number)
                .fact(server.view().backup.is_some())
                .fact(server.is_acknowledged());
        })
        .abstracting(|server: &S, shape| {
            let stored = encode(server.store()).map_or(0, |bytes| bytes.len());
            shape.counter(server.view().number).fact(server.view().backup.is_some()).fact(stored as u64);
            shape.watch(server.view().number).watch(stored as u64);
        })
}
