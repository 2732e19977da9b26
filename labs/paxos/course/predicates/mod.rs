//! The properties that tests assert of a group of servers. They look at servers through [`Inspect`] only, never at a solution's
//! fields.
//!
//! Properties of states are invariants of a search. Properties of steps compare the states before and after an event, and so show
//! the handler that is wrong. Each is true in every correct design; the documentation says which one is a rule of this lab and not of
//! Paxos.

mod goals;
mod log;
mod members;
mod progress;
mod promises;
mod proposals;
mod rules;
mod situations;
mod standstill;
mod steps;
mod unwritten;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use framework::testing::predicate::trial::restart;
use framework::testing::{Predicate, StepPredicate, System, TestNode, View};
use framework::{Address, Durable};

use crate::inspect::{Inspect, SlotStatus};

pub use goals::{chosen_somewhere, decide_next, has_command, has_hole, has_status, knows_chosen, proposes};
pub use log::{
    chosen_by_majority, cleared_when_all_executed, markers_in_order, one_command_a_slot, results_are_chosen,
};
pub use members::{members_are_those_of_the_store, nothing_runs_ahead, one_set_of_members_a_slot};
pub use promises::promises_commute;
#[doc(hidden)]
pub use standstill::with_standstill;
pub use steps::{chosen_commands_never_change, members_of_a_slot_never_change, slots_are_never_emptied};

/// The servers of a system as they were created.
#[derive(Clone, Debug)]
pub struct Group<N> {
    servers: Arc<[(Address, N)]>,
}

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the servers of a system: all its nodes of type `N`.
    pub fn of(system: &System) -> Self {
        let servers = system.nodes().filter_map(|(address, node)| {
            let node: &N = node.of_type()?;
            Some((address, node.clone()))
        });
        Self { servers: servers.collect() }
    }

    /// Returns the server at `address` as it would be after a restart with this durable state.
    fn restarted(&self, address: Address, durable: Option<&Durable>) -> Option<N> {
        let (_, made) = self.servers.iter().find(|(member, _)| *member == address)?;
        Some(restart(made, address, durable))
    }

    /// Returns all servers as they are; those that are down, as they will be after their restart.
    fn look_at_all<'a>(&self, view: &View<'a>) -> Vec<(Address, Cow<'a, N>)> {
        let look = |address| match view.node::<N>(address) {
            Some(node) => Some((address, Cow::Borrowed(node))),
            None => Some((address, Cow::Owned(self.restarted(address, view.durable(address))?))),
        };
        self.servers.iter().filter_map(|(address, _)| look(*address)).collect()
    }

    /// Returns all properties of states; those that show a mistake earliest come first.
    pub fn invariants(&self) -> Vec<Predicate> {
        vec![
            markers_in_order::<N>(),
            one_command_a_slot::<N>(),
            chosen_by_majority(self),
            cleared_when_all_executed(self),
            results_are_chosen(self),
        ]
    }

    /// Returns the properties of the states of a group whose members change `alpha` slots after the store names new ones. `members` are the
    /// first ones. Slots may be forgotten earlier than in other groups: new members get the store anyway.
    pub fn changing_invariants(&self, members: BTreeSet<Address>, alpha: u64) -> Vec<Predicate> {
        vec![
            markers_in_order::<N>(),
            members_are_those_of_the_store::<N>(members, alpha),
            one_set_of_members_a_slot::<N>(alpha),
            one_command_a_slot::<N>(),
            nothing_runs_ahead(self, alpha),
            chosen_by_majority(self),
            results_are_chosen(self),
        ]
    }

    /// Returns all properties of steps. A search that checks them is slower: it has to take every step.
    pub fn step_invariants(&self) -> Vec<StepPredicate> {
        vec![chosen_commands_never_change::<N>(), slots_are_never_emptied::<N>()]
    }

    /// Returns these and the property of steps in a group whose members change after `alpha` slots.
    pub fn changing_step_invariants(&self, alpha: u64) -> Vec<StepPredicate> {
        let mut all = self.step_invariants();
        all.push(members_of_a_slot_never_change::<N>(alpha));
        all
    }
}

/// Returns the servers that decide about a slot: all if the group never changes, or else the members that a server names which has
/// executed no later slot. Of earlier slots nothing is known any more.
fn deciders<'a, N: TestNode + Inspect>(
    all: &'a [(Address, Cow<'a, N>)],
    slot: u64,
) -> Vec<&'a (Address, Cow<'a, N>)> {
    let can_change = all.iter().any(|(_, node)| node.members(node.last_executed() + 1).is_some());
    let mut current = all.iter().filter(|(_, node)| node.last_executed() <= slot);
    let members = current.find_map(|(_, node)| node.members(slot));
    let decides = |server: &Address| members.map_or(!can_change, |members| members.contains(server));
    all.iter().filter(|(server, _)| decides(server)).collect()
}

/// Describes the content of a slot: `client1's command 2`.
fn describe(server: &impl Inspect, slot: u64) -> String {
    match (server.status(slot), server.command(slot)) {
        (SlotStatus::Empty, _) => "nothing yet".to_owned(),
        (SlotStatus::Cleared, _) => "a command that it has forgotten".to_owned(),
        (_, None) => "a no-op".to_owned(),
        (_, Some(command)) => format!("{}'s command {}", command.client, command.sequence),
    }
}

/// Returns the slots in which a server has a command.
fn slots_of(server: &impl Inspect, client: Address, sequence: u64) -> impl Iterator<Item = u64> {
    (server.first_non_cleared()..=server.last_non_empty()).filter(move |slot| {
        server.command(*slot).is_some_and(|command| (command.client, command.sequence) == (client, sequence))
    })
}
