//! Guidance for searches without a scenario: which servers are similar, and what the groups must achieve after healing.

use std::collections::BTreeSet;

use framework::testing::{Guidance, Healing, Outcome, View};
use framework::{Address, Node};
use shardgroup::StoreCommand;
use shardmaster::{MasterCommand, SHARDS};

use super::list;
use super::obstacles::configurations;
use super::situations::{observe, served};
use crate::design::{Design, Layout, OPERATOR, group_servers, master};
use crate::drawn;
use crate::inspect::Inspect;

/// Returns the guidance for groups of this many servers: once a group has joined, a majority of each group answers clients and
/// finishes moving shards. No waiting client is left out, since its retries may be what drives a transaction that holds locks.
///
/// A run is excused while a new leader [waits for a command](Inspect::awaits_command).
pub fn guidance<S: Node + Inspect>(servers: u16) -> Guidance {
    let healing = Healing::new("groups answer clients and complete shard transfers")
        .when(move |view, connected| configurations(view) > 0 && is_enough(view, connected, servers))
        .unless(move |view, connected| {
            // A single server that restarts with an empty store gets a command: the first configuration.
            let may_wait = |node: &S| servers > 1 || node.is_behind() && node.configuration() > 0;
            among::<S>(view, connected).any(|(_, node)| node.awaits_command() && may_wait(node))
        })
        .until(moves_are_finished::<S>);
    // The stand-in for lab 3 cannot replace a leader that is cut off.
    let can_heal = servers == 1 || !crate::IS_IDEAL;
    let guidance = if can_heal { Guidance::default().with_healing(healing) } else { Guidance::default() };
    let keys = drawn::SHARDS.map(|shard| (shard, drawn::key(shard)));
    guidance.observing(observe::<S>).abstracting(move |node: &S, shape| {
        let served = served(node);
        shape.fact(node.configuration()).fact(served);
        // In replicated groups, most of these changes are those of followers. There the search looks ahead when a leader proposes.
        let is_watched = servers == 1;
        if is_watched {
            shape.watch(node.configuration()).watch(served);
        }
        for (_, key) in keys.iter().filter(|(shard, _)| node.serves(*shard)) {
            let checksum = node.value(key).unwrap_or_default().bytes().map(u64::from).sum::<u64>();
            shape.fact(checksum > 0);
            if is_watched {
                shape.watch(checksum);
            }
        }
    })
}

/// Returns the [`guidance`] for a layout. Partitions divide each replicated group, and leave the shard master alone: its servers are given.
pub fn layout_guidance<D: Design>(layout: Layout) -> Guidance {
    let guidance = guidance::<D::Server>(layout.servers);
    if layout.servers == 1 {
        return guidance;
    }
    guidance
        .with_groups((1..=layout.groups).map(|group| layout.group(group)))
        .abstracting(|_: &D::Master, _| {})
}

/// Returns whether the shard master, the waiting clients and a majority of each group are connected. The operator may also name a
/// group that does not exist.
fn is_enough(view: &View<'_>, connected: &[Address], servers: u16) -> bool {
    let has_majority = |group: &[Address]| {
        2 * group.iter().filter(|server| connected.contains(server)).count() > group.len()
    };
    let groups = (1..).map(|group| group_servers(group, servers));
    let mut groups = groups.take_while(|group| view.addresses().any(|node| group.contains(&node)));
    let Some(operator) = view.worker(OPERATOR) else { return false };
    let mut orders = (0..operator.sent_count()).filter_map(|i| operator.command(i));
    groups.all(|group| has_majority(&group))
        && orders
            .all(|order| !matches!(order, MasterCommand::Join { servers, .. } if !has_majority(&servers)))
        && (1..=servers).all(|number| connected.contains(&master(number)))
        && view.workers().all(|client| {
            client.address() == OPERATOR || client.is_done() || connected.contains(&client.address())
        })
}

/// Every shard is served in the latest configuration. It is not required once a client has sent a transaction: a move may wait for
/// a lock that only this client's retries would release.
fn moves_are_finished<S: Node + Inspect>(view: &View<'_>, connected: &[Address]) -> Outcome {
    let has_transaction = view.workers().any(|worker| {
        let mut commands = (0..worker.sent_count()).filter_map(|i| worker.command::<StoreCommand>(i));
        commands.any(|command| !matches!(command, StoreCommand::Single(_)))
    });
    if has_transaction {
        return Outcome::holds();
    }
    let servers = || among::<S>(view, connected);
    let latest = servers().map(|(_, node)| node.configuration()).fold(configurations(view), u64::max);
    let is_served = |shard| servers().any(|(_, node)| node.configuration() == latest && node.serves(shard));
    let missing: BTreeSet<u16> = (1..=SHARDS).filter(|shard| !is_served(*shard)).collect();
    if missing.is_empty() {
        return Outcome::holds();
    }
    let outcome = Outcome::fails(format!("no group serves {} in configuration {latest}", list(&missing)));
    servers().fold(outcome, |outcome, (server, _)| outcome.blaming(server, ""))
}

fn among<'a, S: Node>(view: &View<'a>, connected: &[Address]) -> impl Iterator<Item = (Address, &'a S)> {
    view.nodes::<S>().filter(|(server, _)| connected.contains(server))
}
