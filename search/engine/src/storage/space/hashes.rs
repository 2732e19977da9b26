//! The hashes of states and of the tables, which are the same on every machine.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{ComponentId, Space};
use crate::model::faults::Used;

impl Space {
    /// Returns the part of a state's hash that does not come from its components.
    #[inline]
    pub(crate) fn rest_hash(&self, ids: &[ComponentId]) -> u64 {
        let faults = if self.faults.is_some() { Used::from_word(ids[self.len()]).hash() } else { 0 };
        let rest =
            if self.outboxes.is_empty() { faults } else { faults.wrapping_add(self.outboxes_hash(ids)) };
        let rest = rest.wrapping_add(self.zone_hash(ids));
        if self.monitors.is_empty() { rest } else { rest.wrapping_add(self.monitors_hash(ids)) }
    }

    /// Returns the hash of a state: the sum of the hashes of its components, each salted with its node's address, and
    /// of the rest.
    #[inline]
    pub(crate) fn hash_of(&self, ids: &[ComponentId]) -> u64 {
        let mut sum = self.rest_hash(ids);
        for (i, node) in self.nodes.iter().enumerate() {
            sum = sum.wrapping_add(node.components.hash(ids[i]));
        }
        sum
    }

    /// Returns the hash of the nodes of a state. On links that consume messages, that leaves out those in flight.
    pub(crate) fn hash_of_nodes(&self, ids: &[ComponentId]) -> u64 {
        self.hash_of(ids).wrapping_sub(self.rest_hash(ids))
    }

    /// Returns [`hash_of`](Self::hash_of) as a function for many states.
    pub(crate) fn hasher(&self) -> impl Fn(&[ComponentId]) -> u64 {
        let hashes: Vec<&[u64]> = self.nodes.iter().map(|node| node.components.hashes()).collect();
        move |ids| {
            let nodes = ids.iter().zip(&hashes);
            nodes.fold(self.rest_hash(ids), |sum, (id, hashes)| sum.wrapping_add(hashes[*id as usize]))
        }
    }

    /// Returns a digest of the components and messages that are new since the last call, in the order of their numbers. `seen`
    /// remembers how many there were.
    pub(crate) fn digest_of_new(&self, seen: &mut Vec<usize>) -> u64 {
        let tables: Vec<&[u64]> =
            self.nodes.iter().map(|node| node.components.hashes()).chain(self.messages.hashes()).collect();
        seen.resize(tables.len(), 0);
        tables.iter().zip(seen).fold(
            self.sends_hashes().fold(0, u64::wrapping_add),
            |digest, (hashes, seen)| {
                let new = &hashes[std::mem::replace(seen, hashes.len())..];
                new.iter().fold(digest, |digest, hash| xxh3_64_with_seed(&hash.to_le_bytes(), digest))
            },
        )
    }
}
