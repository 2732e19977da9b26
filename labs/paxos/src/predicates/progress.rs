//! Guidance for searches without a scenario: which servers are similar, and when a group must answer its clients.

use framework::Node;
use framework::testing::{Guidance, Healing};

use crate::inspect::Inspect;
use crate::predicates::Group;

impl<N: Node + Inspect> Group<N> {
    /// Returns the guidance: a connected majority answers clients; if members can change, all servers together do.
    ///
    /// Followers need not catch up, since they may learn what is chosen together with the next command.
    pub fn guidance(&self) -> Guidance {
        let servers: Vec<_> = self.servers.iter().map(|(address, _)| *address).collect();
        let can_change = self.servers.iter().any(|(_, node)| node.members(1).is_some());
        let needed = if can_change { servers.len() } else { servers.len() / 2 + 1 };
        let healing = Healing::new("connected servers answer clients").when(move |_, connected| {
            servers.iter().filter(|server| connected.contains(server)).count() >= needed
        });
        Guidance::default().with_healing(healing).abstracting(|node: &N, shape| {
            shape.fact(node.leads()).fact(node.first_non_cleared());
            for slot in node.first_non_cleared()..=node.last_non_empty() {
                let client = node.command(slot).and_then(|command| command.client.number());
                shape.fact(node.status(slot) as u64).counter(client.unwrap_or(0).into());
            }
        })
    }
}
