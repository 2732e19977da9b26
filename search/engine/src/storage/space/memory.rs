//! Measures and frees the tables.

use super::Space;
use crate::model::pool::Pool;

/// The number of known steps from which freeing the tables takes longer than waking a thread.
const LARGE_TABLES: u64 = 10_000;

impl Space {
    /// Frees the tables of the nodes, on all threads.
    pub(crate) fn free(self, pool: &Pool) {
        pool.map(self.memo_misses < LARGE_TABLES, self.nodes, drop);
    }

    /// Returns the approximate bytes in use.
    pub(crate) fn bytes(&self) -> u64 {
        let nodes: usize = self
            .nodes
            .iter()
            .map(|node| {
                node.local_bytes
                    + node.transitions.capacity() * 40
                    + node.no_ops.capacity() * 8
                    + node.components.bytes()
            })
            .sum();
        let images = self.symmetry.as_ref().map_or(0, |symmetry| symmetry.bytes());
        let zones = self.zones.as_ref().map_or(0, |zones| zones.bytes());
        (nodes + self.monitor_bytes() + self.outbox_bytes() + zones + images) as u64 + self.messages.bytes()
    }
}
