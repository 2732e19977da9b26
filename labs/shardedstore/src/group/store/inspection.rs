// SOLUTION FILE
//! The facts about moves and locks with which a failure is explained.

use framework::Address;

use crate::store::GroupStore;
use crate::store::transaction::Lock;

impl GroupStore {
    /// Returns whether the group keeps a shard for another one.
    pub fn sends(&self, shard: u16) -> bool {
        self.leaving.values().any(|shards| shards.contains_key(&shard))
    }

    /// Returns whether a shard belongs to the group, and has not arrived.
    pub fn awaits(&self, shard: u16) -> bool {
        self.configuration.shards.get(&shard) == Some(&self.group) && !self.serves(shard)
    }

    /// Returns the client and the number of the command that has locked a shard.
    pub fn lock_holder(&self, shard: u16) -> Option<(Address, u64)> {
        let mut places = [&self.shards].into_iter().chain(self.leaving.values());
        Some(match places.find_map(|shards| shards.get(&shard))?.lock.as_ref()? {
            Lock::Collecting { command, .. } => (command.client, command.sequence),
            Lock::Writing { client, sequence, .. } => (*client, *sequence),
            Lock::Prepared(transaction) => (transaction.client, transaction.sequence),
        })
    }
}
