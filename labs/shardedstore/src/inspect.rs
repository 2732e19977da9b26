//! The interface that tests have to the servers of groups. Every solution implements it, whatever its fields are.

use framework::Address;

/// The questions that tests ask a server of a group.
///
/// Solutions differ in their fields, so tests never look at these. The answers are functions of the fields: cheap, without side
/// effects and without panics.
pub trait Inspect {
    /// Returns the number of the latest configuration that its group has begun, as far as the server knows; 0 before the first.
    fn configuration(&self) -> u64;
    /// Returns whether its group is the one that answers commands about a shard now, as far as the server knows. A transaction that has
    /// locked the shard does not matter.
    fn serves(&self, shard: u16) -> bool;
    /// Returns the value of a key in a shard that the group serves, if it has one.
    fn value(&self, key: &str) -> Option<String>;
    /// Returns `shardgroup_replica::awaits_command` of its replica. No progress is demanded of a replicated group while this holds.
    fn awaits_command(&self) -> bool;
    /// Returns `shardgroup_replica::is_behind` of its replica. While this holds, tests do not take the other answers for those of its
    /// group.
    fn is_behind(&self) -> bool;

    // The rest only explains failures, and decides no points.

    /// Returns `Some` of `shardgroup_replica::leads` of its replica.
    fn is_leader(&self) -> Option<bool>;
    /// Returns `Some` of `shardgroup_replica::last_executed` of its replica.
    fn last_executed(&self) -> Option<u64>;
    /// Returns `Some(true)` if its group no longer serves a shard, but keeps the data for another group, and else `Some(false)`.
    fn sends(&self, _shard: u16) -> Option<bool> {
        None
    }
    /// Returns whether its group waits for the data of a shard.
    fn awaits(&self, _shard: u16) -> bool {
        false
    }
    /// Returns the transactions that have locked a shard, or keys in it, while the group serves or sends it. Each is given by its client
    /// and the number of that client's command, from 1. (Step 3)
    fn lock_holders(&self, _shard: u16) -> Vec<(Address, u64)> {
        Vec::new()
    }
}
