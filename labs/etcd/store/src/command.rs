//! The commands of the store. Each field has the meaning of the field of that name in etcd's `rpc.proto`.

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;

/// The bytes of a command or an operation besides its keys and values, roughly.
const OVERHEAD: usize = 32;

/// A command of a client.
///
/// A command does not depend on the time, on the server that executes it or on chance, so all stores that execute the same
/// commands are equal. What a request leaves open, such as the id of a new lease, is decided before it becomes a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KvCommand {
    /// Reads. It changes nothing, so a leader may answer it without an entry in its log.
    Get {
        /// The question.
        query: Query,
        /// The client that asks.
        caller: Caller,
    },
    /// Changes the store.
    Update {
        /// The change.
        update: Update,
        /// The client that wants it.
        caller: Caller,
    },
}

impl KvCommand {
    /// An update without effect: no lease has the id 0. It replaces the response that servers keep for its client.
    pub const NO_OP: Self =
        Self::Update { update: Update::Expire { id: 0, renewal: 0 }, caller: Caller::Server };

    /// Reads without a user, as all do who use a store without users.
    pub fn get(query: Query) -> Self {
        Self::Get { query, caller: Caller::Anyone }
    }

    /// Estimates its encoded size in bytes, without encoding it.
    pub fn size(&self) -> usize {
        OVERHEAD
            + match self {
                Self::Update { update: Update::Put(put), .. } => put.size(),
                Self::Update { update: Update::Delete(Delete { range, .. }), .. }
                | Self::Get { query: Query::Range(Range { range, .. }), .. } => range.size(),
                Self::Update { update: Update::Txn(txn), .. } | Self::Get { query: Query::Txn(txn), .. } => {
                    txn.size()
                }
                _ => 0,
            }
    }

    /// Returns whether it may add data, which a full store refuses.
    pub fn adds(&self) -> bool {
        matches!(self, Self::Update { update, .. } if update.adds())
    }

    /// Changes the store without a user.
    pub fn update(update: Update) -> Self {
        Self::Update { update, caller: Caller::Anyone }
    }
}

/// The origin of a command. It matters only while authentication is enabled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Caller {
    /// A client that has not given a name.
    #[default]
    Anyone,
    /// A server of the group, on its own account.
    Server,
    /// A user whose password was checked.
    User {
        /// The name.
        name: String,
        /// The [revision](crate::Auth::revision) of users and roles at which the password was checked.
        revision: u64,
    },
}

/// A question to the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// Returns keys with their values. Answered by [`Answer::Range`](crate::Answer::Range).
    Range(Range),
    /// A transaction that only reads, in all its branches. Answered by [`Answer::Txn`](crate::Answer::Txn).
    Txn(Txn),
    /// Returns the ids of all leases. Answered by [`Answer::Leases`](crate::Answer::Leases).
    Leases,
    /// Returns a lease. Answered by [`Answer::Lease`](crate::Answer::Lease).
    Lease {
        /// Its id.
        id: i64,
        /// Whether to return its keys.
        keys: bool,
    },
    /// Returns the alarms. Answered by [`Answer::Alarms`](crate::Answer::Alarms).
    Alarms,
    /// Returns the roles of a user. Answered by [`Answer::User`](crate::Answer::User).
    User {
        /// The name.
        name: String,
    },
    /// Returns the names of all users. Answered by [`Answer::Names`](crate::Answer::Names).
    Users,
    /// Returns the permissions of a role. Answered by [`Answer::Role`](crate::Answer::Role).
    Role {
        /// The name.
        name: String,
    },
    /// Returns the names of all roles. Answered by [`Answer::Names`](crate::Answer::Names).
    Roles,
}

/// A change of the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Update {
    /// Sets the value of a key. Answered by [`Answer::Put`](crate::Answer::Put).
    Put(Put),
    /// Deletes keys. Answered by [`Answer::Deleted`](crate::Answer::Deleted).
    Delete(Delete),
    /// A transaction. Answered by [`Answer::Txn`](crate::Answer::Txn).
    Txn(Txn),
    /// Forgets what was replaced or deleted before a revision. Answered by [`Answer::Done`](crate::Answer::Done).
    Compact {
        /// The first revision that can still be read.
        revision: i64,
    },
    /// Makes a lease. Answered by [`Answer::Granted`](crate::Answer::Granted).
    Grant {
        /// Its id, which is positive and not in use.
        id: i64,
        /// The time in seconds after which it ends unless it is kept alive.
        ttl: i64,
    },
    /// Begins the time of a lease anew. Answered by [`Answer::Granted`](crate::Answer::Granted), with a `ttl` of 0 if there is
    /// no such lease.
    KeepAlive {
        /// The lease.
        id: i64,
    },
    /// Ends a lease, and deletes its keys. Answered by [`Answer::Done`](crate::Answer::Done).
    Revoke {
        /// The lease.
        id: i64,
    },
    /// Ends a lease whose time is over, unless it was kept alive since. Only servers give this command. Answered by
    /// [`Answer::Done`](crate::Answer::Done).
    Expire {
        /// The lease.
        id: i64,
        /// Its [renewal](crate::Lease::renewal) when the time began that is over.
        renewal: u64,
    },
    /// Raises an alarm, or ends it. Answered by [`Answer::Alarms`](crate::Answer::Alarms) with those that changed.
    Alarm {
        /// The alarm.
        alarm: Alarm,
        /// Whether it begins.
        active: bool,
    },
    /// Changes users, roles, or whether they matter. Answered by [`Answer::Done`](crate::Answer::Done).
    Auth(AuthUpdate),
}

impl Update {
    pub(crate) fn adds(&self) -> bool {
        match self {
            Self::Put(_) | Self::Grant { .. } => true,
            Self::Txn(txn) => txn.puts(),
            _ => false,
        }
    }
}

/// The keys from `key` on that come before `end`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyRange {
    /// The first key.
    pub key: Bytes,
    /// The first key after them. If it is empty, only `key` itself is meant; if it is one zero byte, all keys from `key` on.
    pub end: Bytes,
}

impl KeyRange {
    fn size(&self) -> usize {
        self.key.len() + self.end.len()
    }

    /// One key.
    pub fn one(key: impl Into<Bytes>) -> Self {
        Self { key: key.into(), end: Bytes::default() }
    }

    /// Returns whether it contains a key.
    pub fn contains(&self, key: &[u8]) -> bool {
        if self.end.is_empty() {
            return *self.key == *key;
        }
        *self.key <= *key && (self.is_open() || *key < *self.end)
    }

    /// Returns whether it contains all keys from its first one on.
    pub fn is_open(&self) -> bool {
        *self.end == [0]
    }
}

/// A question for keys with their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Range {
    /// The keys.
    pub range: KeyRange,
    /// The largest number of keys in the answer; 0 for all.
    pub limit: i64,
    /// The revision at which to read; 0 for the newest.
    pub revision: i64,
    /// The order of the answer.
    pub order: Order,
    /// The field by which they are ordered.
    pub order_by: OrderBy,
    /// Whether to leave out the values.
    pub keys_only: bool,
    /// Whether to return only the number of keys.
    pub count_only: bool,
    /// The smallest revision of the last change of a key; 0 for any.
    pub min_mod_revision: i64,
    /// The largest revision of the last change of a key; 0 for any.
    pub max_mod_revision: i64,
    /// The smallest revision at which a key was created; 0 for any.
    pub min_create_revision: i64,
    /// The largest revision at which a key was created; 0 for any.
    pub max_create_revision: i64,
}

/// The order of the keys in an answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// None is asked for: ascending.
    #[default]
    Any,
    /// The smallest first.
    Ascending,
    /// The largest first.
    Descending,
}

/// The field by which the keys of an answer are ordered. Equal ones are in the order of the keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderBy {
    /// The keys themselves.
    #[default]
    Key,
    /// The number of changes since the key was created.
    Version,
    /// The revision at which it was created.
    CreateRevision,
    /// The revision of its last change.
    ModRevision,
    /// Its value.
    Value,
}

/// A new value of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Put {
    /// The key.
    pub key: Bytes,
    /// The value; `None` leaves the one that the key has.
    pub value: Option<Bytes>,
    /// The lease, or 0 for none; `None` leaves the one that the key has.
    pub lease: Option<i64>,
    /// Whether to return what the key was before.
    pub prev_kv: bool,
}

impl Put {
    fn size(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, |value| value.len())
    }
}

/// Keys to delete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delete {
    /// The keys.
    pub range: KeyRange,
    /// Whether to return what they were.
    pub prev_kv: bool,
}

/// A transaction: all its comparisons decide which of two lists of operations happens, in one revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Txn {
    /// The comparisons, of which all must hold.
    pub compare: Vec<Compare>,
    /// The operations if they hold.
    pub success: Vec<Operation>,
    /// The operations if one does not.
    pub failure: Vec<Operation>,
}

impl Txn {
    fn size(&self) -> usize {
        let compared = self.compare.iter().map(|compare| match &compare.target {
            Target::Value(value) => compare.range.size() + value.len(),
            _ => compare.range.size(),
        });
        let operations = self.success.iter().chain(&self.failure).map(|operation| match operation {
            Operation::Range(Range { range, .. }) | Operation::Delete(Delete { range, .. }) => range.size(),
            Operation::Put(put) => put.size(),
            Operation::Txn(txn) => txn.size(),
        });
        compared.chain(operations).map(|size| size + OVERHEAD).sum()
    }

    /// Returns whether no operation of any branch changes the store.
    pub fn only_reads(&self) -> bool {
        self.success.iter().chain(&self.failure).all(|operation| match operation {
            Operation::Range(_) => true,
            Operation::Put(_) | Operation::Delete(_) => false,
            Operation::Txn(txn) => txn.only_reads(),
        })
    }

    /// Returns whether it may put a key.
    pub(crate) fn puts(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|operation| match operation {
            Operation::Put(_) => true,
            Operation::Range(_) | Operation::Delete(_) => false,
            Operation::Txn(txn) => txn.puts(),
        })
    }
}

/// An operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Reads what is there after the operations before it.
    Range(Range),
    /// Sets the value of a key.
    Put(Put),
    /// Deletes keys.
    Delete(Delete),
    /// A transaction inside. Its comparisons see the store as it was before the whole transaction.
    Txn(Txn),
}

/// A comparison, which has to hold for all keys of its range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compare {
    /// The keys. If the store has none of them, they count as zeros, and a comparison of values does not hold.
    pub range: KeyRange,
    /// The relation that the field of a key must have to the target.
    pub result: Relation,
    /// The field, and the value with which it is compared.
    pub target: Target,
}

/// A relation of two values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Relation {
    /// They are the same.
    Equal,
    /// The key's is greater.
    Greater,
    /// The key's is less.
    Less,
    /// They differ.
    NotEqual,
}

/// The field of a key that is compared, and its counterpart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    /// The number of changes since it was created; 0 if it is not there.
    Version(i64),
    /// The revision at which it was created; 0 if it is not there.
    CreateRevision(i64),
    /// The revision of its last change; 0 if it is not there.
    ModRevision(i64),
    /// Its value.
    Value(Bytes),
    /// Its lease; 0 if it has none.
    Lease(i64),
}

/// An alarm of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Alarm {
    /// The member.
    pub member: u64,
    /// The problem.
    pub kind: AlarmKind,
}

/// The problem of which an alarm warns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AlarmKind {
    /// There is no space: nothing can be added.
    NoSpace,
    /// The data of a member is damaged: nothing can be read or written.
    Corrupt,
}

/// A change of users and roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuthUpdate {
    /// From now on every command needs a user with the permission for it.
    Enable,
    /// From now on none does.
    Disable,
    /// Adds a user.
    AddUser {
        /// The name.
        name: String,
        /// The hash of the password; `None` if the user cannot log in with one.
        password: Option<String>,
    },
    /// Removes a user.
    DeleteUser {
        /// The name.
        name: String,
    },
    /// Replaces the password of a user.
    ChangePassword {
        /// The name.
        name: String,
        /// The hash of the new password.
        password: Option<String>,
    },
    /// Gives a role to a user.
    GrantRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Takes a role from a user.
    RevokeRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Adds a role.
    AddRole {
        /// The name.
        name: String,
    },
    /// Removes a role, also from all users.
    DeleteRole {
        /// The name.
        name: String,
    },
    /// Gives a permission to a role, in place of one for the same range.
    GrantPermission {
        /// The role.
        role: String,
        /// The permission.
        permission: Permission,
    },
    /// Takes a permission from a role.
    RevokePermission {
        /// The role.
        role: String,
        /// The range of the permission.
        range: KeyRange,
    },
}

/// A permission for the keys of a range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permission {
    /// The keys.
    pub range: KeyRange,
    /// Whether it allows to read them.
    pub read: bool,
    /// Whether it allows to write them.
    pub write: bool,
}
