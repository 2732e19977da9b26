//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! A server may lag behind its group, and repeats its log after a restart, so a rule only uses what even such a server has to know.

use clientserver::{KvCommand, KvResponse};
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::testing::{Envelope, Event, View};
use framework::{Address, Node};
use shardgroup::{StoreCommand, StoreResponse};
use shardmaster::{SHARDS, shard_of};

use crate::inspect::Inspect;

/// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
pub fn rules<S: Node + Inspect>() -> Vec<Rule> {
    vec![
        // Shown as "configuration numbers never decrease".
        Rule::new("configurations never go back", configuration_never_goes_back::<S>),
        Rule::new("a shard is served in one place", shard_is_in_one_place::<S>),
        // Shown as "a shard contains every acknowledged append".
        Rule::new("a shard has its finished appends", shard_has_its_appends::<S>),
        // Shown as "applied appends are never lost".
        Rule::new("appends stay", appends_stay::<S>),
        Rule::new("a reply answers its request", reply_is_fresh),
    ]
}

/// The server of an event, before and after it.
fn change<'a, S: Node>(path: &Execution<'a>, number: usize) -> Option<(Address, &'a S, &'a S)> {
    let server = (number > 0).then(|| path.event(number).node())?;
    Some((server, path.after(number - 1).node(server)?, path.after(number).node(server)?))
}

/// The servers of a server's group, as [`server`](crate::server()) numbers them.
fn group_of(path: &Execution<'_>, server: Address) -> Vec<Address> {
    let group =
        |address: Address| address.number().filter(|it| Address::server(*it) == address).map(|it| it / 10);
    path.after(0).addresses().filter(|other| group(*other) == group(server)).collect()
}

/// Whether a server knows all that its group has decided: it is the only one, and has not restarted up to an event.
fn is_current(path: &Execution<'_>, number: usize, server: Address) -> bool {
    group_of(path, server) == [server]
        && !path.events_at(server, number).any(|at| matches!(path.event(at), Event::Crash { .. }))
}

fn configuration_never_goes_back<S: Node + Inspect>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (server, before, after) = change::<S>(path, number)?;
    let (old, new) = (before.configuration(), after.configuration());
    (new < old).then(|| Breach::at(number, format!("{server} went back from configuration {old} to {new}")))
}

fn shard_is_in_one_place<S: Node + Inspect>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (server, before, after) = change::<S>(path, number)?;
    let (shard, other) =
        (1..=SHARDS).filter(|shard| after.serves(*shard) && !before.serves(*shard)).find_map(|shard| {
            let mut others = path
                .after(number)
                .nodes::<S>()
                .filter(|(other, node)| *other != server && node.serves(shard));
            Some((shard, others.find(|(other, _)| is_current(path, number, *other))?.0))
        })?;
    if !is_current(path, number, server) {
        return None;
    }
    // A group that has begun the same configuration, and has sent the message, should have given the shard up.
    let has_begun = |at: &usize| {
        change::<S>(path, *at).is_some_and(|(.., node)| node.configuration() >= after.configuration())
    };
    let serves = |at: usize| path.after(at).node::<S>(other).is_some_and(|node| node.serves(shard));
    let sent = path.received(number).filter(|(message, _)| message.from == other).map(|(_, sent)| sent);
    if let Some(sent) = sent.filter(|sent| has_begun(sent) && (*sent..number).all(serves)) {
        let reason = format!(
            "{other} still serves shard {shard}, although this step makes {server} serve it in event {number}"
        );
        return Some(Breach::at(sent, reason));
    }
    Some(Breach::at(number, format!("{server} began to serve shard {shard}, which {other} serves")))
}

/// The commands that clients have sent, each with its result if it has one; `None` if one is a transaction that writes.
fn operations(view: &View<'_>) -> Option<Vec<(KvCommand, Option<KvResponse>)>> {
    let mut all = Vec::new();
    for worker in view.workers() {
        for index in 0..worker.sent_count() {
            let single = worker.results::<KvResponse>().and_then(|results| results.get(index));
            let result = match worker.results().and_then(|results| results.get(index)) {
                Some(StoreResponse::Single(result)) => Some(result),
                _ => single,
            };
            match worker.command(index).or_else(|| worker.command(index).map(StoreCommand::Single)) {
                Some(StoreCommand::Single(command)) => all.push((command, result.cloned())),
                Some(StoreCommand::MultiGet { .. }) | None => {}
                Some(_) => return None,
            }
        }
    }
    Some(all)
}

/// A shard that arrives has the appends that were finished before the group began its configuration, if they are all the writes to their key.
fn shard_has_its_appends<S: Node + Inspect>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (server, before, after) = change::<S>(path, number)?;
    (1..=SHARDS).find(|shard| after.serves(*shard) && !before.serves(*shard))?;
    let group = group_of(path, server);
    let begins = |at: &usize| {
        let server = path.event(*at).node();
        group.contains(&server)
            && path
                .after(*at)
                .node::<S>(server)
                .is_none_or(|node| node.configuration() >= after.configuration())
    };
    let then = if is_current(path, number, server) { number } else { (1..=number).find(begins)? };
    let all = operations(path.after(number))?;
    operations(path.after(then))?.into_iter().find_map(|operation| {
        let (KvCommand::Append { key, .. }, Some(KvResponse::AppendResult { value })) = operation else { return None };
        let (shard, own) = (shard_of(&key, SHARDS), after.value(&key).unwrap_or_default());
        if !after.serves(shard) || before.serves(shard) || own.starts_with(&value) || is_put(&all, &key) {
            return None;
        }
        let is_other_group = |(message, sent): &(&Envelope, usize)| {
            !group.contains(&message.from) && path.after(*sent).node::<S>(message.from).is_some()
        };
        let sender = path.received(number).filter(is_other_group).map_or(0, |(_, sent)| sent);
        let reason = format!(
            "{server} began to serve shard {shard} with `{own}` for `{key}`, although a client got `{value}` for an append"
        );
        Some(Breach::at(number, reason).or_sender(sender))
    })
}

fn appends_stay<S: Node + Inspect>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (server, before, after) = change::<S>(path, number)?;
    let all = operations(path.after(number))?;
    all.iter().find_map(|(command, _)| {
        let KvCommand::Append { key, .. } = command else { return None };
        let (shard, old, new) =
            (shard_of(key, SHARDS), before.value(key)?, after.value(key).unwrap_or_default());
        (before.serves(shard) && after.serves(shard) && !new.starts_with(&old) && !is_put(&all, key)).then(
            || {
                Breach::at(
                    number,
                    format!("{server} went back from `{old}` to `{new}` for `{key}`, in shard {shard}"),
                )
            },
        )
    })
}

fn is_put(operations: &[(KvCommand, Option<KvResponse>)], key: &str) -> bool {
    operations.iter().any(|(command, _)| matches!(command, KvCommand::Put { key: other, .. } if other == key))
}

fn reply_is_fresh(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (reply, replied) = path.received(number)?;
    let worker = |at: usize| path.after(at).worker(reply.to);
    let done = Some(worker(number - 1)?.result_count())
        .filter(|done| worker(number).is_some_and(|it| it.result_count() > *done))?;
    let asked = (0..number).find(|at| worker(*at).is_some_and(|worker| worker.sent_count() > done))?;
    let reason = format!(
        "{} accepted for its command {} a reply that was sent before that command",
        reply.to,
        done + 1
    );
    (replied < asked).then(|| Breach::at(number, reason))
}
