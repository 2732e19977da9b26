//! The effects that one event must not have on a server.

use framework::testing::{Outcome, StepPredicate, TestNode};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::describe;
use crate::predicates::members::known;

/// A command that a server knows to be chosen stays in its slot until the slot is cleared.
pub fn chosen_commands_never_change<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("chosen commands never change", |server, before: &N, after: &N, _| {
        let changed = |slot: &u64| {
            before.status(*slot) == SlotStatus::Chosen
                && after.status(*slot) != SlotStatus::Cleared
                && before.command(*slot) != after.command(*slot)
        };
        match (before.first_non_cleared()..=before.last_non_empty()).find(changed) {
            None => Outcome::holds(),
            Some(slot) => Outcome::fails(format!(
                "{server} knew that {} was chosen in slot {slot}, and now has {} there",
                describe(before, slot),
                describe(after, slot)
            ))
            .blaming(server, "log"),
        }
    })
}

/// The members that a server knows to decide about a slot stay the same: a later change is about later slots. (Part 3)
pub fn members_of_a_slot_never_change<N: TestNode + Inspect>(alpha: u64) -> StepPredicate {
    StepPredicate::for_each("the members of a slot never change", move |server, before: &N, after: &N, _| {
        let changed = |slot: &u64| {
            let both = before.members(*slot).zip(after.members(*slot));
            both.is_some_and(|(before, after)| before != after)
        };
        match (after.last_executed() + 1..=before.last_executed() + alpha).find(changed) {
            None => Outcome::holds(),
            Some(slot) => Outcome::fails(format!(
                "at {server}, the members of slot {slot} changed from {} to {}",
                known(before.members(slot)),
                known(after.members(slot))
            ))
            .blaming(server, ""),
        }
    })
}

/// A slot in which a server has accepted something is never empty again, and a cleared slot stays cleared.
pub fn slots_are_never_emptied<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("accepted commands are never forgotten", |server, before: &N, after: &N, _| {
        let (old, new) = (before.first_non_cleared(), after.first_non_cleared());
        if new < old {
            return Outcome::fails(format!(
                "{server} had cleared its slots before {old}, and now only those before {new}"
            ))
            .blaming(server, "log");
        }
        let emptied = |slot: &u64| {
            before.status(*slot) != SlotStatus::Empty && after.status(*slot) == SlotStatus::Empty
        };
        match (new..=before.last_non_empty()).find(emptied) {
            None => Outcome::holds(),
            Some(slot) => Outcome::fails(format!(
                "{server} had accepted {} in slot {slot}, and now the slot is empty",
                describe(before, slot)
            ))
            .blaming(server, "log"),
        }
    })
}
