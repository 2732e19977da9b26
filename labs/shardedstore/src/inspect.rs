//! The interface that tests have to the servers of groups. Every solution implements it, whatever its fields are.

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
    /// Returns `shardgroup_replica::awaits_command` of its replica. No progress is demanded of a replicated group while this holds, so
    /// with the default such groups are checked for safety only.
    fn awaits_command(&self) -> bool {
        true
    }
    /// Returns `shardgroup_replica::is_behind` of its replica. While this holds, tests do not take the other answers for those of its
    /// group. The default is enough unless a restarted replica can have an outdated store that is not empty.
    fn is_behind(&self) -> bool {
        false
    }
}
