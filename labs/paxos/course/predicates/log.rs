//! Properties of logs: the commands that may be chosen, and the slots that may be cleared.

use std::borrow::Cow;

use clientserver::KvResponse;
use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::{Group, deciders, describe};

/// The answers of a server fit together: first come cleared slots, then others, and after the last one all are empty.
///
/// Source: DSLabs `MARKERS_VALID`.
pub fn markers_in_order<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each(
        "slot statuses agree with the first and last slot that the server reports",
        |server: Address, node: &N| {
            let (first, last) = (node.first_non_cleared(), node.last_non_empty());
            let wrong = |slot, why: &str| {
                let status = node.status(slot);
                let reason = format!("slot {slot} of {server} is {status:?}, but {why}");
                Outcome::fails(reason).blaming(server, "log")
            };
            if first == 0 || first > last + 1 {
                return Outcome::fails(format!(
                "first_non_cleared of {server} is {first}, and last_non_empty is {last}; slots begin with 1, and the first that is not \
                 cleared comes after the last one at the latest"
            ))
            .blaming(server, "log");
            }
            if first > 1 && node.status(first - 1) != SlotStatus::Cleared {
                return wrong(first - 1, &format!("first_non_cleared is {first}"));
            }
            if first - 1 > node.last_executed() {
                return wrong(first - 1, &format!("last_executed is {}", node.last_executed()));
            }
            if last >= first && node.status(last) == SlotStatus::Empty {
                return wrong(last, "last_non_empty says that it is not empty");
            }
            if node.status(last + 1) != SlotStatus::Empty {
                return wrong(last + 1, &format!("last_non_empty is {last}"));
            }
            if let Some(slot) = (first..=last).find(|slot| node.status(*slot) == SlotStatus::Cleared) {
                return wrong(slot, &format!("first_non_cleared is {first}"));
            }
            Outcome::holds()
        },
    )
}

/// No two servers take different commands for chosen in the same slot.
///
/// Source: DSLabs `LOGS_CONSISTENT`.
pub fn one_command_a_slot<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each_pair(
        "at most one command is chosen per slot",
        |(a, one): (Address, &N), (b, other): (Address, &N)| {
            let first = one.first_non_cleared().max(other.first_non_cleared());
            let last = one.last_non_empty().min(other.last_non_empty());
            let chosen = |slot| [one.status(slot), other.status(slot)] == [SlotStatus::Chosen; 2];
            match (first..=last).find(|slot| chosen(*slot) && one.command(*slot) != other.command(*slot)) {
                None => Outcome::holds(),
                Some(slot) => Outcome::fails(format!(
                    "in slot {slot}, {a} treats {} as chosen, but {b} treats {} as chosen",
                    describe(one, slot),
                    describe(other, slot)
                ))
                .blaming(a, "log")
                .blaming(b, "log"),
            }
        },
    )
}

/// A command that a server takes for chosen was accepted by a majority. Servers that have cleared the slot count, and so do servers
/// that are down, if they still have the command after a restart.
///
/// This fails at the first command that is taken for chosen too early, or that an acceptor has lost, long before another leader can
/// choose something else.
pub fn chosen_by_majority<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("chosen commands are accepted by a majority", move |view| {
        let mut all = None;
        let mut previous: Option<&N> = None;
        for (server, node) in view.nodes::<N>() {
            let checked = previous.replace(node);
            let first = node.first_non_cleared();
            // The last cleared slot speaks for all before it.
            for slot in (first - 1).max(1)..=node.last_non_empty() {
                if !matches!(node.status(slot), SlotStatus::Chosen | SlotStatus::Cleared) {
                    continue;
                }
                // Servers mostly agree, and the same command need not be counted twice.
                let agrees = |other: &N| {
                    other.status(slot) == SlotStatus::Chosen && other.command(slot) == node.command(slot)
                };
                if checked.is_some_and(agrees) {
                    continue;
                }

                let all = all.get_or_insert_with(|| group.look_at_all(view));
                let has = |other: &N| match other.status(slot) {
                    SlotStatus::Empty => false,
                    SlotStatus::Cleared => true,
                    _ => slot < first || other.command(slot) == node.command(slot),
                };
                let deciders = deciders(all, slot);
                let without: Vec<_> = deciders.iter().filter(|(_, other)| !has(other)).collect();
                if deciders.is_empty() || 2 * without.len() < deciders.len() {
                    continue;
                }
                let others = without
                    .iter()
                    .map(|(other, its)| format!("{other} has {}", describe(its.as_ref(), slot)));
                let reason = format!(
                    "{server} treats {} as chosen in slot {slot}, but {}",
                    describe(node, slot),
                    others.collect::<Vec<_>>().join(", ")
                );
                let outcome = Outcome::fails(reason).blaming(server, "log");
                return without.iter().fold(outcome, |outcome, (other, _)| outcome.blaming(*other, "log"));
            }
        }
        Outcome::holds()
    })
}

/// A server has cleared a slot only if every server knows that its command is chosen: one that does not could not get it any more.
///
/// It is a rule of this lab. Other systems send the whole store to a server that is too late.
pub fn cleared_when_all_executed<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("a slot is garbage-collected only after all servers have executed it", move |view| {
        let cleared = view.nodes::<N>().map(|(server, node)| (node.first_non_cleared() - 1, server)).max();
        let Some((slot, server)) = cleared.filter(|(slot, _)| *slot > 0) else { return Outcome::holds() };
        let knows = |node: &N| matches!(node.status(slot), SlotStatus::Chosen | SlotStatus::Cleared);
        match group.look_at_all(view).iter().find(|(_, node)| !knows(node)) {
            None => Outcome::holds(),
            Some((other, node)) => Outcome::fails(format!(
                "{server} has cleared slot {slot}, but {other} has {} there and does not know what is chosen",
                describe(node.as_ref(), slot)
            ))
            .blaming(server, "log")
            .blaming(*other, "log"),
        }
    })
}

/// If a client has the result of a write, a majority has accepted the write in the same slot, so that every later leader finds it.
///
/// Reads do not count: there are correct ways to answer them without a slot. Where a server has cleared slots, the write may have been
/// in one of them.
pub fn results_are_chosen<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("acknowledged writes were accepted by a majority", move |view| {
        let mut all = None;
        let mut copies = None;
        for worker in view.workers() {
            let results = worker.results::<KvResponse>().unwrap_or_default();
            for (index, result) in results.iter().enumerate() {
                if !matches!(result, KvResponse::PutOk | KvResponse::AppendResult { .. }) {
                    continue;
                }
                let all = all.get_or_insert_with(|| group.look_at_all(view));
                if all.iter().any(|(_, node)| node.first_non_cleared() > 1) {
                    return Outcome::holds();
                }
                // The first command of a client has number 1.
                let (client, sequence) = (worker.address(), index as u64 + 1);
                let copies = copies.get_or_insert_with(|| acceptances(all));
                let start = copies.partition_point(|copy| (copy.client, copy.sequence) < (client, sequence));
                let end = copies.partition_point(|copy| (copy.client, copy.sequence) <= (client, sequence));

                // The servers that have accepted it in a slot, and all that decide there.
                let accepted = |of_slot: &[Acceptance]| {
                    let has = |server: Address| of_slot.iter().any(|copy| copy.server == server);
                    let deciders = deciders(all, of_slot[0].slot);
                    (deciders.iter().filter(|(server, _)| has(*server)).count(), deciders.len())
                };
                let slots = copies[start..end].chunk_by(|one, other| one.slot == other.slot);
                let counts: Vec<(usize, usize)> = slots.map(accepted).collect();
                if !counts.iter().any(|(most, count)| 2 * most > *count || *count == 0) {
                    let (most, count) = counts.into_iter().max().unwrap_or((0, all.len()));
                    return Outcome::fails(format!(
                        "{client} has the result of its command {sequence}, but only {most} of {count} servers have accepted the command"
                    ))
                    .blaming(client, format!("results[{index}]"));
                }
            }
        }
        Outcome::holds()
    })
}

/// A command in a slot of a server.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Acceptance {
    client: Address,
    sequence: u64,
    slot: u64,
    server: Address,
}

/// Returns the commands of all logs, sorted. A solution that clears no slots yet has long logs, so they are read only once.
fn acceptances<N: TestNode + Inspect>(all: &[(Address, Cow<'_, N>)]) -> Vec<Acceptance> {
    let mut found = Vec::new();
    for (server, node) in all {
        for slot in node.first_non_cleared()..=node.last_non_empty() {
            if let Some(command) = node.command(slot) {
                found.push(Acceptance {
                    client: command.client,
                    sequence: command.sequence,
                    slot,
                    server: *server,
                });
            }
        }
    }
    found.sort_unstable();
    found
}
