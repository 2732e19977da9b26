//! Majorities: the configuration that governs an election or an entry, as the logs show it.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::TestNode;

use crate::configuration::{Configuration, numbers};
use crate::inspect::{EntryKind, Inspect};
use crate::predicates::{Group, Seen};

/// Returns whether these servers are a majority of a configuration; of both halves if it is joint. Learners do not count,
/// and an empty set has no majority.
pub(crate) fn is_quorum(configuration: &Configuration, contains: impl Fn(Address) -> bool) -> bool {
    is_majority(&configuration.voters, &contains)
        && (!configuration.is_joint() || is_majority(&configuration.outgoing, &contains))
}

pub(crate) fn is_majority(voters: &BTreeSet<Address>, contains: impl Fn(Address) -> bool) -> bool {
    let mut missing = voters.len() / 2 + 1;
    for voter in voters {
        missing -= usize::from(contains(*voter));
        if missing == 0 {
            return true;
        }
    }
    false
}

/// Counts servers that fall short of a quorum against each set of voters: `3 of 3 new voters {3,4,5}, but only 1 of 3 old voters {1,2,3}`.
pub(crate) fn shortfall(configuration: &Configuration, servers: &BTreeSet<Address>) -> String {
    let is_enough = |voters: &BTreeSet<Address>| is_majority(voters, |voter| servers.contains(&voter));
    let count = |voters: &BTreeSet<Address>, kind: &str| {
        let count = voters.intersection(servers).count();
        let only = if count > 0 && !is_enough(voters) { "only " } else { "" };
        format!("{only}{count} of {} {kind} {}", voters.len(), numbers(voters))
    };

    let Configuration { voters, outgoing, .. } = configuration;
    if !configuration.is_joint() {
        return count(voters, "voters");
    }

    let new = count(voters, "new voters");
    let old = count(outgoing, "old voters");
    match (is_enough(voters), is_enough(outgoing)) {
        (true, _) => format!("{new}, but {old}"),
        (_, true) => format!("{old}, but {new}"),
        _ => format!("{old}, and {new}"),
    }
}

/// Returns all configurations in a log with the indexes of their entries, from the newest back. That of the snapshot is the
/// last, with the index before the log, unless the server has kept its entry although the snapshot covers it.
pub(crate) fn configurations<N: Inspect + ?Sized>(node: &N) -> impl Iterator<Item = (u64, &Configuration)> {
    let entries = (node.first_index()..=node.last_index()).rev().filter_map(|index| {
        let EntryKind::Configuration(configuration) = node.entry(index)?.kind else { return None };
        Some((index, configuration))
    });
    let snapshot = node.snapshot().filter(|snapshot| {
        let covered = node.first_index()..=snapshot.last_included_index;
        let is_configuration =
            |index| node.entry(index).is_some_and(|entry| matches!(entry.kind, EntryKind::Configuration(_)));
        !covered.into_iter().any(is_configuration)
    });
    let before = node.first_index().saturating_sub(1);
    entries.chain(
        snapshot
            .and_then(|snapshot| Some((snapshot.last_included_index.min(before), snapshot.configuration?))),
    )
}

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the configuration that commits the entry at `index` of a log, which is the newest up to there, and the index of
    /// its own entry, 0 if it is the first one of the group. A leader that commits the entry under a later configuration has
    /// had a majority of this one, too; but see [`is_stored`](Self::is_stored). `None` if the configuration was discarded,
    /// and the snapshot has a later one.
    pub(crate) fn governing<'a>(&'a self, node: &'a N, index: u64) -> Option<(u64, &'a Configuration)> {
        // As long as the log has none, this is cheap.
        if node.configuration().is_none() {
            return Some((0, &self.bootstrap));
        }
        let hidden = || node.snapshot().is_some_and(|snapshot| snapshot.configuration.is_some());
        let known = configurations(node).find(|(at, _)| *at <= index);
        known.or_else(|| (!hidden()).then_some((0, &self.bootstrap)))
    }

    /// Returns whether enough servers have the entry with this index and term, which is in a server's log, to commit it.
    ///
    /// After a joint configuration that is committed, the new voters are enough. When its leader has appended C<sub>new</sub>,
    /// this one is in force, also for the entries between the two, and other servers may learn that they are committed before
    /// they have C<sub>new</sub>. These entries cannot be lost, since a leader that is elected with the joint configuration
    /// needs a majority of the new voters, too.
    pub(crate) fn is_stored(
        &self,
        servers: &[(Address, Seen<'_, N>)],
        node: &N,
        index: u64,
        term: u64,
    ) -> bool {
        let Some((since, configuration)) = self.governing(node, index) else { return true };
        if is_quorum(configuration, Self::holds(servers, index, term)) {
            return true;
        }
        let entered = || match node.entry(since) {
            None => true,
            Some(entry) => is_quorum(configuration, Self::holds(servers, since, entry.term)),
        };
        // A snapshot hides at which of its entries the configuration began: other logs tell whether it was the last one.
        let is_configuration = |node: &N| {
            let entry = node.entry(index).filter(|entry| entry.term == term);
            entry.is_some_and(|entry| matches!(entry.kind, EntryKind::Configuration(_)))
        };
        let began_here =
            || is_configuration(node) || servers.iter().any(|(_, other)| is_configuration(other));
        configuration.is_joint()
            && (since < index || !began_here())
            && is_majority(&configuration.voters, Self::holds(servers, index, term))
            && entered()
    }

    /// Returns the configuration that elected a leader: the newest among the entries of terms before its own, which were its
    /// log then. `None` if a snapshot hides it.
    pub(crate) fn electing<'a>(&'a self, leader: &'a N) -> Option<&'a Configuration> {
        if leader.configuration().is_none() {
            return Some(&self.bootstrap);
        }
        let term = leader.current_term();
        let snapshot = leader.snapshot();
        let before = configurations(leader).find(|(index, _)| match leader.entry(*index) {
            Some(entry) => entry.term < term,
            None => true,
        });
        match (before, snapshot) {
            (Some((index, configuration)), _) if leader.entry(index).is_some() => Some(configuration),
            (_, Some(snapshot)) if snapshot.last_included_term >= term => None,
            (Some((_, configuration)), _) => Some(configuration),
            (None, _) => Some(&self.bootstrap),
        }
    }

    /// Returns the configuration in force at a server, and after it those that it replaces, up to the newest that the server
    /// knows to be committed.
    pub(crate) fn active_configurations<'a>(&'a self, node: &'a N) -> Vec<&'a Configuration> {
        let mut active = Vec::new();
        for (index, configuration) in configurations(node) {
            active.push(configuration);
            if index <= node.commit_index() {
                return active;
            }
        }
        active.push(&self.bootstrap);
        active
    }

    /// Returns the configuration in force at a server.
    pub(crate) fn latest_configuration<'a>(&'a self, node: &'a N) -> &'a Configuration {
        node.configuration().unwrap_or(&self.bootstrap)
    }

    /// Returns a test for whether a server has the entry with this index and term. It allocates nothing, since it runs at every step.
    pub(crate) fn holds(
        servers: &[(Address, Seen<'_, N>)],
        index: u64,
        term: u64,
    ) -> impl Fn(Address) -> bool {
        move |address| {
            servers
                .iter()
                .any(|(server, node)| *server == address && super::has_entry(node.as_ref(), index, term))
        }
    }

    /// Returns the addresses of those servers that have the entry with this index and term.
    pub(crate) fn holders(servers: &[(Address, Seen<'_, N>)], index: u64, term: u64) -> BTreeSet<Address> {
        let have = servers.iter().filter(|(_, server)| super::has_entry(server.as_ref(), index, term));
        have.map(|(address, _)| *address).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_missing_majority_comes_last_and_others_do_not_count() {
        let set = |numbers: &[u16]| BTreeSet::from_iter(numbers.iter().copied().map(Address::server));
        let simple = Configuration::of(set(&[3, 4, 5]));
        let joint = Configuration { outgoing: set(&[1, 2, 3]), ..simple.clone() };

        assert_eq!(shortfall(&simple, &set(&[1, 3])), "only 1 of 3 voters {3,4,5}");
        for (servers, expected) in [
            ([3, 4, 5], "3 of 3 new voters {3,4,5}, but only 1 of 3 old voters {1,2,3}"),
            ([1, 2, 4], "2 of 3 old voters {1,2,3}, but only 1 of 3 new voters {3,4,5}"),
            ([1, 4, 6], "only 1 of 3 old voters {1,2,3}, and only 1 of 3 new voters {3,4,5}"),
        ] {
            assert_eq!(shortfall(&joint, &set(&servers)), expected);
        }
    }
}
