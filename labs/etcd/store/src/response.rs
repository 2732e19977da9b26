//! The responses of the store.

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::command::{Alarm, Permission};

/// The response to a command, or to an operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KvResponse {
    /// The revision of the store after the command, for the header of the response. For an operation of a transaction it is that
    /// after the operation.
    pub revision: i64,
    /// The answer.
    pub answer: Answer,
}

impl KvResponse {
    /// Estimates the bytes of its keys and values.
    pub fn size(&self) -> usize {
        match &self.answer {
            Answer::Range { kvs, .. } | Answer::Deleted { prev_kvs: kvs, .. } => {
                kvs.iter().map(KeyValue::size).sum()
            }
            Answer::Put { prev_kv } => prev_kv.as_ref().map_or(0, KeyValue::size),
            Answer::Txn { responses, .. } => responses.iter().map(Self::size).sum(),
            Answer::Lease { keys, .. } => keys.iter().map(|key| key.len()).sum(),
            Answer::Leases(ids) => size_of_val(&ids[..]),
            _ => 0,
        }
    }
}

/// The content of a response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// Keys with their values.
    Range {
        /// The keys, as many as were asked for.
        kvs: Vec<KeyValue>,
        /// Whether there are more of them.
        more: bool,
        /// The number of keys in the range, whatever the limit.
        count: i64,
    },
    /// A value was set.
    Put {
        /// The key as it was before, if the command asked for it and it was there.
        prev_kv: Option<KeyValue>,
    },
    /// Keys were deleted.
    Deleted {
        /// Their number.
        deleted: i64,
        /// The keys as they were, if the command asked for them.
        prev_kvs: Vec<KeyValue>,
    },
    /// A transaction happened.
    Txn {
        /// Whether the comparisons held.
        succeeded: bool,
        /// The responses to the operations that happened.
        responses: Vec<KvResponse>,
    },
    /// A lease is there for this time.
    Granted {
        /// Its id.
        id: i64,
        /// Its whole time in seconds; 0 if there is no such lease.
        ttl: i64,
    },
    /// A lease, if it is there.
    Lease {
        /// Its id.
        id: i64,
        /// The whole time for which it was granted, in seconds; `None` if there is no such lease.
        granted_ttl: Option<i64>,
        /// Its keys, if they were asked for.
        keys: Vec<Bytes>,
    },
    /// The ids of all leases, in order.
    Leases(Vec<i64>),
    /// Alarms.
    Alarms(Vec<Alarm>),
    /// The roles of a user.
    User {
        /// Their names, in order.
        roles: Vec<String>,
    },
    /// The permissions of a role, in the order of their ranges.
    Role {
        /// The permissions.
        permissions: Vec<Permission>,
    },
    /// Names of users or roles, in order.
    Names(Vec<String>),
    /// The command was executed, and there is nothing to say about it.
    Done,
    /// The command was not executed.
    Refused(Refusal),
}

/// A key with its value and history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// The revision at which it was created.
    pub create_revision: i64,
    /// The revision of its last change.
    pub mod_revision: i64,
    /// The number of changes since it was created, from 1; 0 means that this change deleted it.
    pub version: i64,
    /// The value.
    pub value: Bytes,
    /// The lease with which it ends; 0 for none.
    pub lease: i64,
}

impl KeyValue {
    /// Returns the bytes that it counts toward a quota: its key, its value and its four numbers.
    pub fn size(&self) -> usize {
        self.key.len() + self.value.len() + 4 * size_of::<i64>()
    }

    /// Returns whether this is not a value but the end of one: then only `key` and `mod_revision` mean something.
    pub fn is_deleted(&self) -> bool {
        self.version == 0
    }
}

/// The reason why a command was not executed. Each is an error of etcd with a text and a code of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The key is empty.
    EmptyKey,
    /// A transaction changes a key twice.
    DuplicateKey,
    /// A transaction has too many operations.
    TooManyOperations,
    /// The revision is no longer known.
    Compacted,
    /// The revision does not exist yet.
    FutureRevision,
    /// A key that should keep its value or lease is not there.
    KeyNotFound,
    /// There is no such lease.
    LeaseNotFound,
    /// The lease is there already.
    LeaseExists,
    /// The time of the lease is too long.
    LeaseTtlTooLarge,
    /// An alarm says that there is no space.
    NoSpace,
    /// An alarm says that data is damaged.
    Corrupt,
    /// Authentication cannot be enabled without the user `root`.
    RootUserNotExist,
    /// Authentication cannot be enabled unless the user `root` has the role `root`.
    RootRoleNotExist,
    /// A user with the name is there already.
    UserAlreadyExists,
    /// The name of a user is missing, also of the one who gives a command that needs one.
    UserEmpty,
    /// There is no such user.
    UserNotFound,
    /// A role with the name is there already.
    RoleAlreadyExists,
    /// There is no such role.
    RoleNotFound,
    /// The name of a role is missing.
    RoleEmpty,
    /// The user has no permission for this.
    PermissionDenied,
    /// The user does not have the role.
    RoleNotGranted,
    /// The role does not have the permission.
    PermissionNotGranted,
    /// Users or roles changed since the password of the caller was checked.
    AuthOldRevision,
    /// While authentication is enabled, `root` must stay.
    InvalidAuthManagement,
}
