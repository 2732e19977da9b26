//! The goals of a search's stages, in terms of the protocol: never a message, and a slot only where the test chose it.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::members::{known, names};
use crate::predicates::{describe, slots_of};

/// Creates a goal about one server that is up.
fn of_server<N: TestNode + Inspect>(
    server: Address,
    name: String,
    check: impl Fn(&N) -> bool + Send + Sync + 'static,
) -> Predicate {
    Predicate::new(name, move |view| match view.node::<N>(server) {
        Some(node) if check(node) => Outcome::holds(),
        Some(node) => {
            let slots = node.first_non_cleared()..=node.last_non_empty();
            let slots =
                slots.map(|slot| format!("slot {slot} is {:?}: {}", node.status(slot), describe(node, slot)));
            let slots: Vec<String> = slots.collect();
            let all = if slots.is_empty() { "its log is empty".to_owned() } else { slots.join("; ") };
            Outcome::fails(format!("at {server}, {all}")).blaming(server, "")
        }
        None => Outcome::fails(format!("{server} is down, or no server of this design")),
    })
}

/// A slot of `server` has this status.
///
/// Source: DSLabs `hasStatus`.
pub fn has_status<N: TestNode + Inspect>(server: Address, slot: u64, status: SlotStatus) -> Predicate {
    of_server(server, format!("slot {slot} of {server} is {status:?}"), move |node: &N| {
        node.status(slot) == status
    })
}

/// `server` has command `sequence` (from 1) of `client` in its log, chosen or not.
///
/// Source: DSLabs `hasCommand`.
pub fn has_command<N: TestNode + Inspect>(server: Address, client: Address, sequence: u64) -> Predicate {
    of_server(server, format!("{server} has command {sequence} of {client}"), move |node: &N| {
        slots_of(node, client, sequence).next().is_some()
    })
}

/// `server` has the first command of `client` as a leader, and not because another leader sent it. If no server says that it leads,
/// having the command is enough.
pub fn proposes<N: TestNode + Inspect>(server: Address, client: Address) -> Predicate {
    has_command::<N>(server, client, 1).and(&Predicate::holds(format!("{server} leads"), move |view| {
        view.node::<N>(server).is_some_and(N::leads) || !view.nodes::<N>().any(|(_, node)| node.leads())
    }))
}

/// `server` knows that command `sequence` (from 1) of `client` is chosen.
pub fn knows_chosen<N: TestNode + Inspect>(server: Address, client: Address, sequence: u64) -> Predicate {
    let name = format!("{server} knows that command {sequence} of {client} is chosen");
    of_server(server, name, move |node: &N| {
        slots_of(node, client, sequence).any(|slot| node.status(slot) == SlotStatus::Chosen)
    })
}

/// `server` has accepted something, and an earlier slot is empty.
pub fn has_hole<N: TestNode + Inspect>(server: Address) -> Predicate {
    of_server(server, format!("{server} has a hole in its log"), |node: &N| {
        (node.first_non_cleared()..node.last_non_empty()).any(|slot| node.status(slot) == SlotStatus::Empty)
    })
}

/// As `server` knows, these members decide about the next slot that it will execute. (Part 3)
pub fn decide_next<N: TestNode + Inspect>(server: Address, members: &[Address]) -> Predicate {
    let members: BTreeSet<Address> = members.iter().copied().collect();
    let name = format!("{} decide about the next slot of {server}", names(&members));
    Predicate::new(name, move |view| {
        let Some(node) = view.node::<N>(server) else {
            return Outcome::fails(format!("{server} is down, or no server of this design"));
        };
        let executed = node.last_executed();
        match node.members(executed + 1) {
            Some(decide) if *decide == members => Outcome::holds(),
            decide => Outcome::fails(format!(
                "{server} has executed slot {executed}, and has the members of the next one as {}",
                known(decide)
            ))
            .blaming(server, ""),
        }
    })
}

/// Some server takes a command of a client for chosen.
pub fn chosen_somewhere<N: TestNode + Inspect>() -> Predicate {
    Predicate::new("a server considers a command chosen", |view| {
        for (server, node) in view.nodes::<N>() {
            let slots = node.first_non_cleared()..=node.last_non_empty();
            let chosen =
                |slot: &u64| node.status(*slot) == SlotStatus::Chosen && node.command(*slot).is_some();
            if let Some(slot) = slots.into_iter().find(chosen) {
                let what = describe(node, slot);
                let reason = format!("{server} treats {what} as chosen in slot {slot}");
                return Outcome::holds().because(reason).blaming(server, "log");
            }
        }
        Outcome::fails("no server treats a command as chosen")
    })
}
