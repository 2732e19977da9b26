//! Guidance for searches without a scenario: which servers are similar, and when a group must answer its clients.

use std::collections::BTreeSet;

use clientserver::KvCommand;
use framework::Address;
use framework::testing::{Guidance, Healing, TestNode, View};

use crate::inspect::Inspect;
use crate::members::{self, MEMBERS};
use crate::predicates::Group;
use crate::predicates::situations::observe;

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the guidance: a connected majority answers clients; if members can change, a majority of each set of members does.
    /// Former members count too, since designs differ in when they can do without them.
    ///
    /// Followers need not catch up, since they may learn what is chosen together with the next command.
    pub fn guidance(&self) -> Guidance {
        let first = self.servers.iter().find_map(|(_, node)| node.members(1).cloned());
        let first = first.unwrap_or_else(|| self.servers.iter().map(|(address, _)| *address).collect());
        let healing = Healing::new("connected servers answer clients").when(move |view, connected| {
            let has_majority = |members: &BTreeSet<Address>| {
                2 * members.iter().filter(|member| connected.contains(member)).count() > members.len()
            };
            has_majority(&first) && requested_members(view).iter().all(has_majority)
        });
        Guidance::default().observing(observe::<N>).with_healing(healing).abstracting(|node: &N, shape| {
            shape.fact(node.leads()).fact(node.first_non_cleared());
            shape.watch(node.leads());
            for member in node.members(node.last_executed() + 1).into_iter().flatten() {
                shape.watch(member.number().unwrap_or(0));
            }
            for slot in node.first_non_cleared()..=node.last_non_empty() {
                let client = node.command(slot).and_then(|command| command.client.number());
                shape.fact(node.status(slot) as u64).counter(client.unwrap_or(0).into());
            }
        })
    }
}

/// Returns the sets of members that clients have asked for.
fn requested_members(view: &View<'_>) -> Vec<BTreeSet<Address>> {
    let commands =
        view.workers().flat_map(|client| (0..client.sent_count()).filter_map(move |i| client.command(i)));
    let sets = commands.filter_map(|command| match command {
        KvCommand::Put { key, value } if key == MEMBERS => members::parse(&value),
        // The result depends on the order of the commands, so no majority is known to be enough.
        KvCommand::Append { key, .. } if key == MEMBERS => Some(BTreeSet::new()),
        _ => None,
    });
    sets.collect()
}
