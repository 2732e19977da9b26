//! The conditions that explain a stall if they last: a shard without an owner, a lock, a group that does not move on.

use std::collections::{BTreeMap, BTreeSet};

use framework::Node;
use framework::testing::View;
use framework::testing::picture::Obstacle;
use shardmaster::{MasterResponse, SHARDS};

use crate::design::{OPERATOR, group_of};
use crate::inspect::Inspect;

/// A group of which a server is up.
struct Group<'a> {
    number: u16,
    servers: Vec<&'a dyn Inspect>,
    /// The server that has got furthest.
    state: &'a dyn Inspect,
}

pub(crate) fn obstacles<S: Node + Inspect>(view: &View<'_>) -> Vec<Obstacle> {
    let mut running: BTreeMap<u16, Vec<&dyn Inspect>> = BTreeMap::new();
    for (group, server) in view.addresses().filter_map(|node| Some((group_of(node)?, view.node::<S>(node)))) {
        running.entry(group).or_default().extend(server.map(|server| server as &dyn Inspect));
    }
    of_groups(view, running)
}

fn of_groups(view: &View<'_>, running: BTreeMap<u16, Vec<&dyn Inspect>>) -> Vec<Obstacle> {
    let latest = configurations(view);
    let all_are_up = running.values().all(|servers| !servers.is_empty());
    let groups = Vec::from_iter(running.into_iter().filter_map(|(number, servers)| {
        let state = servers.iter().copied().max_by_key(|server| progress(*server))?;
        Some(Group { number, servers, state })
    }));

    let mut obstacles = Vec::from_iter(groups.iter().filter_map(of_replication));
    for shard in 1..=SHARDS {
        obstacles.extend(of_move(&groups, shard, latest, all_are_up).filter(|_| latest > 0));
        obstacles.extend(of_locks(view, &groups, shard));
    }
    for Group { number, state, .. } in groups.iter().filter(|group| group.state.configuration() < latest) {
        let next = format!("configuration {}, which the shard master has", state.configuration() + 1);
        obstacles.push(plain(&format!("group {number} does not begin"), next));
    }
    obstacles
}

/// Returns the number of configurations that the shard master has confirmed to the operator.
pub(super) fn configurations(view: &View<'_>) -> u64 {
    let results = view.worker(OPERATOR).and_then(|operator| operator.results::<MasterResponse>());
    results.unwrap_or_default().iter().filter(|result| **result == MasterResponse::Ok).count() as u64
}

fn progress(server: &dyn Inspect) -> impl Ord + use<> {
    let served = || (1..=SHARDS).filter(|shard| server.serves(*shard)).count();
    (server.last_executed(), server.configuration(), server.last_executed().is_none().then(served))
}

fn plain(condition: &str, object: String) -> Obstacle {
    Obstacle { condition: condition.to_owned(), object, details: String::new() }
}

/// The evidence against lab 3, if there is any.
fn of_replication(Group { number, servers, state }: &Group<'_>) -> Option<Obstacle> {
    let mut leaders = servers.iter().filter(|server| server.is_leader() != Some(false)).peekable();
    if leaders.peek().is_none() {
        return Some(plain("no server leads", format!("group {number}")));
    }

    let next = state.last_executed()? + 1;
    leaders.all(|leader| leader.is_behind()).then(|| {
        plain(
            &format!("the leader of group {number} does not execute"),
            format!("its log up to entry {next}"),
        )
    })
}

fn of_move(groups: &[Group<'_>], shard: u16, latest: u64, all_are_up: bool) -> Option<Obstacle> {
    let find =
        |is: &dyn Fn(&dyn Inspect) -> bool| groups.iter().find(|group| is(group.state)).map(|it| it.number);
    if let Some(owner) = find(&|state| state.serves(shard)) {
        // A design may keep old copies forever, which matters only if its group does not move on.
        let blocked = find(&|state| state.sends(shard) == Some(true) && state.configuration() < latest)?;
        return Some(Obstacle {
            condition: format!("group {blocked} still keeps its old copy of"),
            object: format!("shard {shard}"),
            details: format!("group {owner} already serves that data"),
        });
    }

    let sender = find(&|state| state.sends(shard) == Some(true));
    let receiver = find(&|state| state.awaits(shard));
    // The shard may rightly be with a group that is down.
    if !all_are_up && sender.is_none() && receiver.is_none() {
        return None;
    }
    let is_lost = all_are_up && groups.iter().all(|group| group.state.sends(shard) == Some(false));
    let roles = [(sender, "keeps that data for the new owner"), (receiver, "waits for that data")];
    let roles = roles.iter().filter_map(|(group, role)| Some(format!("group {} {role}", (*group)?)));
    Some(Obstacle {
        condition: if is_lost { "no group serves or sends" } else { "no group serves" }.to_owned(),
        object: format!("shard {shard}"),
        details: Vec::from_iter(roles).join(", and "),
    })
}

fn of_locks(view: &View<'_>, groups: &[Group<'_>], shard: u16) -> Vec<Obstacle> {
    // A former owner may still keep a copy, with locks that have been released since.
    let is_served = groups.iter().any(|group| group.state.serves(shard));
    let keepers = groups.iter().filter(|group| group.state.serves(shard) || !is_served);
    let holders = BTreeSet::from_iter(keepers.flat_map(|group| group.state.lock_holders(shard)));

    let obstacle = |(client, number)| Obstacle {
        condition: format!("{client}'s command {number} holds a lock on"),
        object: format!("shard {shard}"),
        details: match view.worker(client) {
            Some(worker) if worker.result_count() as u64 >= number => format!("{client} has its result"),
            _ => format!("{client} has no result for it"),
        },
    };
    holders.into_iter().map(obstacle).collect()
}
