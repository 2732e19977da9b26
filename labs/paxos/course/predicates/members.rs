//! Properties of groups whose members change: who decides about a slot, and how far the log may run ahead. (Part 3)

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode};

use crate::inspect::{Inspect, SlotStatus};
use crate::members;
use crate::predicates::{Group, deciders};

/// Writes members as `server1, server2`.
pub(super) fn names(members: &BTreeSet<Address>) -> String {
    let names: Vec<String> = members.iter().map(Address::to_string).collect();
    names.join(", ")
}

/// Writes members that a server may know.
pub(super) fn known(members: Option<&BTreeSet<Address>>) -> String {
    members.map_or("no members that it knows".to_owned(), names)
}

/// The members that decide about slot `n + alpha` are those that the store names after slot `n`; the first ones until it names any.
pub fn members_are_those_of_the_store<N: TestNode + Inspect>(
    first: BTreeSet<Address>,
    alpha: u64,
) -> Predicate {
    Predicate::for_each(
        "each slot uses the membership that was stored alpha slots earlier",
        move |server: Address, node: &N| {
            let (executed, slot) = (node.last_executed(), node.last_executed() + alpha);
            // After an invalid value, the store no longer shows the members.
            let named = members::value(node.store())
                .map_or_else(|| Some(first.clone()), |value| members::parse(&value));
            let Some(named) = named else { return Outcome::holds() };
            let decide = node.members(slot);
            // A server that joins need not know the first members.
            if decide == Some(&named) || decide.is_none() && !first.contains(&server) {
                return Outcome::holds();
            }
            if executed == 0 && decide.is_none() && node.members(1).is_none() {
                let reason = format!(
                    "`Inspect::members` still returns `None`, as in the skeleton, although {server} is one of the first members"
                );
                return Outcome::fails(reason).blaming(server, "");
            }
            Outcome::fails(format!(
            "{server} has executed slot {executed}, after which the store names {}; they decide slot {slot}, {alpha} later, but {server} has its members as {}",
            names(&named),
            known(decide)
        ))
        .blaming(server, "")
        },
    )
}

/// Two servers that know the members of a slot name the same ones.
pub fn one_set_of_members_a_slot<N: TestNode + Inspect>(alpha: u64) -> Predicate {
    Predicate::for_each_pair(
        "servers agree on each slot's membership",
        move |(a, one): (Address, &N), (b, other): (Address, &N)| {
            let executed = [one.last_executed(), other.last_executed()];
            let [Some(least), Some(most)] = [executed.iter().min(), executed.iter().max()] else {
                return Outcome::holds();
            };
            let differ = |slot: &u64| {
                let both = one.members(*slot).zip(other.members(*slot));
                both.is_some_and(|(one, other)| one != other)
            };
            match (most + 1..=least + alpha).find(differ) {
                None => Outcome::holds(),
                Some(slot) => Outcome::fails(format!(
                    "about slot {slot} decide {} for {a}, and {} for {b}",
                    known(one.members(slot)),
                    known(other.members(slot))
                ))
                .blaming(a, "")
                .blaming(b, ""),
            }
        },
    )
}

/// A server has accepted something only in slots whose members could be known: all slots up to `alpha` earlier are chosen. A leader knows some members.
///
/// That some server has executed them would be too much to ask, since the leader may have forgotten that in a crash.
pub fn nothing_runs_ahead<N: TestNode + Inspect>(group: &Group<N>, alpha: u64) -> Predicate {
    let group = group.clone();
    Predicate::new("no proposal is made for a slot whose membership is unknown", move |view| {
        let is_blind = |node: &N| node.leads() && node.members(node.last_executed() + 1).is_none();
        if let Some((server, _)) = view.nodes::<N>().find(|(_, node)| is_blind(node)) {
            return Outcome::fails(format!("{server} leads, but knows no members for its next slot"))
                .blaming(server, "");
        }
        let last = view.nodes::<N>().map(|(server, node)| (node.last_non_empty(), server)).max();
        let Some((last, server)) = last.filter(|(last, _)| *last > alpha) else { return Outcome::holds() };
        let all = group.look_at_all(view);
        let executed = all.iter().map(|(_, node)| node.last_executed()).max().unwrap_or(0);
        let is_open = |slot: &u64| {
            let deciders = deciders(&all, *slot);
            let without = deciders.iter().filter(|(_, node)| node.status(*slot) == SlotStatus::Empty);
            !deciders.is_empty() && 2 * without.count() >= deciders.len()
        };
        let Some(open) = (executed + 1..=last - alpha).find(is_open) else { return Outcome::holds() };
        Outcome::fails(format!(
            "{server} has accepted a command in slot {last}, but nothing is chosen in slot {open}, so no server knows the members of slot {}",
            open + alpha
        ))
        .blaming(server, "log")
    })
}
