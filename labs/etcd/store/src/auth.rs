//! Users, roles and permissions. They are checked when a command is executed, not only when it is given: in between, others may
//! have changed them.

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::command::{AuthUpdate, Caller, Delete, KeyRange, Operation, Permission, Put, Query, Txn, Update};
use crate::response::Refusal;
use crate::store::KvStore;

/// The user and the role that may do everything.
const ROOT: &str = "root";

/// A user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// The hash of the password; `None` if the user cannot log in with one.
    pub password: Option<String>,
    /// The names of the roles.
    pub roles: im::OrdSet<String>,
}

/// Users and roles.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Auth {
    is_enabled: bool,
    revision: u64,
    users: im::OrdMap<String, User>,
    /// The permissions of each role, in the order of their ranges.
    roles: im::OrdMap<String, im::Vector<Permission>>,
}

impl Default for Auth {
    fn default() -> Self {
        Self { is_enabled: false, revision: 1, users: im::OrdMap::new(), roles: im::OrdMap::new() }
    }
}

impl Auth {
    /// Creates users and roles as a backup has them.
    pub fn restored(
        is_enabled: bool,
        revision: u64,
        users: Vec<(String, User)>,
        roles: Vec<(String, Vec<Permission>)>,
    ) -> Self {
        let sorted = |(name, mut permissions): (String, Vec<Permission>)| {
            permissions.sort_by(|a, b| a.range.cmp(&b.range));
            (name, im::Vector::from(permissions))
        };
        Self {
            is_enabled,
            revision,
            users: users.into_iter().collect(),
            roles: roles.into_iter().map(sorted).collect(),
        }
    }

    /// Checks that the caller may read all keys of a range.
    ///
    /// # Errors
    ///
    /// When authentication is enabled and the caller lacks a permission.
    pub fn allows_reading(&self, caller: &Caller, range: &KeyRange) -> Result<(), Refusal> {
        self.caller(caller)?.map_or(Ok(()), |user| self.allows(user, range, Access::Read))
    }

    /// Returns whether every command needs a user.
    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// Returns the number of changes of users and roles; 1 before the first.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns a user.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name)
    }

    /// Returns the names of all users, in order.
    pub fn users(&self) -> impl Iterator<Item = &str> {
        self.users.keys().map(String::as_str)
    }

    /// Returns the permissions of a role.
    pub fn role(&self, name: &str) -> Option<&im::Vector<Permission>> {
        self.roles.get(name)
    }

    /// Returns the names of all roles, in order.
    pub fn roles(&self) -> impl Iterator<Item = &str> {
        self.roles.keys().map(String::as_str)
    }

    /// Checks that the caller may do everything: change users and members, and see how servers are.
    ///
    /// # Errors
    ///
    /// When authentication is enabled and the caller is not a user with the role `root`.
    pub fn allows_everything(&self, caller: &Caller) -> Result<(), Refusal> {
        match self.caller(caller)? {
            Some(user) if !user.roles.contains(ROOT) => Err(Refusal::PermissionDenied),
            _ => Ok(()),
        }
    }

    /// Returns the user that gives a command; `None` if the command is allowed anyway.
    fn caller(&self, caller: &Caller) -> Result<Option<&User>, Refusal> {
        match caller {
            _ if !self.is_enabled => Ok(None),
            Caller::Server => Ok(None),
            Caller::Anyone => Err(Refusal::UserEmpty),
            Caller::User { revision, .. } if *revision < self.revision => Err(Refusal::AuthOldRevision),
            Caller::User { name, .. } => self.users.get(name).map(Some).ok_or(Refusal::PermissionDenied),
        }
    }

    /// Executes a change.
    ///
    /// Source: etcd, `server/auth/store.go`.
    pub(crate) fn update(&mut self, update: &AuthUpdate) -> Result<(), Refusal> {
        match update {
            AuthUpdate::Enable => {
                let root = self.users.get(ROOT).ok_or(Refusal::RootUserNotExist)?;
                if !root.roles.contains(ROOT) {
                    return Err(Refusal::RootRoleNotExist);
                }
                self.is_enabled = true;
                return Ok(());
            }
            AuthUpdate::Disable if !self.is_enabled => return Ok(()),
            AuthUpdate::Disable => self.is_enabled = false,
            AuthUpdate::AddUser { name, .. } if name.is_empty() => return Err(Refusal::UserEmpty),
            AuthUpdate::AddUser { name, .. } if self.users.contains_key(name) => {
                return Err(Refusal::UserAlreadyExists);
            }
            AuthUpdate::AddUser { name, password } => {
                let user = User { password: password.clone(), roles: im::OrdSet::new() };
                self.users.insert(name.clone(), user);
            }
            AuthUpdate::DeleteUser { name } => {
                self.keep_root(name)?;
                self.users.remove(name).ok_or(Refusal::UserNotFound)?;
            }
            AuthUpdate::ChangePassword { name, password } => {
                self.user_mut(name)?.password.clone_from(password);
            }
            AuthUpdate::GrantRole { user, role } => {
                let is_known = role == ROOT || self.roles.contains_key(role);
                let user = self.user_mut(user)?;
                if !is_known {
                    return Err(Refusal::RoleNotFound);
                }
                user.roles.insert(role.clone());
            }
            AuthUpdate::RevokeRole { user, role } => {
                if role == ROOT {
                    self.keep_root(user)?;
                }
                self.user_mut(user)?.roles.remove(role).ok_or(Refusal::RoleNotGranted)?;
            }
            AuthUpdate::AddRole { name } if name.is_empty() => return Err(Refusal::RoleEmpty),
            AuthUpdate::AddRole { name } if self.roles.contains_key(name) => {
                return Err(Refusal::RoleAlreadyExists);
            }
            AuthUpdate::AddRole { name } => {
                self.roles.insert(name.clone(), im::Vector::new());
            }
            AuthUpdate::DeleteRole { name } => {
                self.keep_root(name)?;
                self.roles.remove(name).ok_or(Refusal::RoleNotFound)?;
                let users: Vec<String> = self.users.keys().cloned().collect();
                for user in users {
                    self.user_mut(&user)?.roles.remove(name);
                }
            }
            AuthUpdate::GrantPermission { role, permission } => {
                let permissions = self.roles.get_mut(role).ok_or(Refusal::RoleNotFound)?;
                match permissions.binary_search_by(|other| other.range.cmp(&permission.range)) {
                    Ok(place) => permissions.set(place, permission.clone()),
                    Err(place) => {
                        permissions.insert(place, permission.clone());
                        permission.clone()
                    }
                };
            }
            AuthUpdate::RevokePermission { role, range } => {
                let permissions = self.roles.get_mut(role).ok_or(Refusal::RoleNotFound)?;
                let place = permissions.iter().position(|other| other.range == *range);
                permissions.remove(place.ok_or(Refusal::PermissionNotGranted)?);
            }
        }
        self.revision += 1;
        Ok(())
    }

    /// While authentication is enabled, the user and the role `root` stay.
    fn keep_root(&self, name: &str) -> Result<(), Refusal> {
        if self.is_enabled && name == ROOT { Err(Refusal::InvalidAuthManagement) } else { Ok(()) }
    }

    fn user_mut(&mut self, name: &str) -> Result<&mut User, Refusal> {
        self.users.get_mut(name).ok_or(Refusal::UserNotFound)
    }

    /// Checks that a user has the permission for all keys of a range. Several ranges that touch each other count as one.
    fn allows(&self, user: &User, range: &KeyRange, access: Access) -> Result<(), Refusal> {
        if user.roles.contains(ROOT) {
            return Ok(());
        }
        let permissions = user.roles.iter().filter_map(|role| self.roles.get(role)).flatten();
        let mut ranges: Vec<(&[u8], Option<Vec<u8>>)> = permissions
            .filter(|permission| access.is_in(permission))
            .map(|permission| (&*permission.range.key, end(&permission.range)))
            .collect();
        ranges.sort();
        let (mut allowed, needed) = (range.key.to_vec(), end(range));
        for (first, end) in ranges {
            if *first > *allowed {
                break;
            }
            match end {
                None => return Ok(()),
                Some(end) => allowed = allowed.max(end),
            }
        }
        if needed.is_some_and(|needed| needed <= allowed) { Ok(()) } else { Err(Refusal::PermissionDenied) }
    }
}

/// The first key after a range; `None` if the range is open.
fn end(range: &KeyRange) -> Option<Vec<u8>> {
    if range.is_open() {
        None
    } else if range.end.is_empty() {
        Some([&range.key, &[0][..]].concat())
    } else {
        Some(range.end.to_vec())
    }
}

/// The use that a command makes of a key.
#[derive(Clone, Copy)]
enum Access {
    Read,
    Write,
}

impl Access {
    fn is_in(self, permission: &Permission) -> bool {
        match self {
            Self::Read => permission.read,
            Self::Write => permission.write,
        }
    }
}

impl KvStore {
    /// Checks that a caller may ask a question.
    pub(crate) fn allows_query(&self, query: &Query, caller: &Caller) -> Result<(), Refusal> {
        match query {
            _ if !self.auth.is_enabled => Ok(()),
            Query::Range(range) => self.allows(caller, &range.range, Access::Read),
            Query::Txn(txn) => self.allows_txn(txn, caller),
            Query::Lease { id, keys: true } => self.allows_lease(*id, caller, Access::Read),
            Query::Leases | Query::Lease { .. } | Query::Alarms => self.auth.caller(caller).map(drop),
            // Everybody may see what concerns him.
            Query::User { name } if matches!(caller, Caller::User { name: own, .. } if own == name) => Ok(()),
            Query::Role { name }
                if self.auth.caller(caller)?.is_some_and(|user| user.roles.contains(name)) =>
            {
                Ok(())
            }
            Query::User { .. } | Query::Users | Query::Role { .. } | Query::Roles => {
                self.auth.allows_everything(caller)
            }
        }
    }

    /// Checks that a caller may change this.
    pub(crate) fn allows_update(&self, update: &Update, caller: &Caller) -> Result<(), Refusal> {
        match update {
            _ if !self.auth.is_enabled => Ok(()),
            Update::Put(put) => self.allows_put(put, caller),
            Update::Delete(delete) => self.allows_delete(delete, caller),
            Update::Txn(txn) => self.allows_txn(txn, caller),
            Update::Revoke { id } => self.allows_lease(*id, caller, Access::Write),
            Update::Auth(_) => self.auth.allows_everything(caller),
            Update::Expire { .. } if !matches!(caller, Caller::Server) => Err(Refusal::PermissionDenied),
            Update::Compact { .. }
            | Update::Grant { .. }
            | Update::KeepAlive { .. }
            | Update::Expire { .. }
            | Update::Alarm { .. } => self.auth.caller(caller).map(drop),
        }
    }

    fn allows(&self, caller: &Caller, range: &KeyRange, access: Access) -> Result<(), Refusal> {
        let user = self.auth.caller(caller)?;
        user.map_or(Ok(()), |user| self.auth.allows(user, range, access))
    }

    /// To end a lease, or to add a key to it, is to decide about all its keys.
    fn allows_lease(&self, id: i64, caller: &Caller, access: Access) -> Result<(), Refusal> {
        let mut keys = self.leases.get(id).into_iter().flat_map(|lease| &lease.keys);
        keys.try_for_each(|key: &Bytes| self.allows(caller, &KeyRange::one(key.clone()), access))
    }

    fn allows_put(&self, put: &Put, caller: &Caller) -> Result<(), Refusal> {
        let range = KeyRange::one(put.key.clone());
        self.allows(caller, &range, Access::Write)?;
        self.allows_lease(put.lease.unwrap_or(0), caller, Access::Write)?;
        if put.prev_kv { self.allows(caller, &range, Access::Read) } else { Ok(()) }
    }

    fn allows_delete(&self, delete: &Delete, caller: &Caller) -> Result<(), Refusal> {
        self.allows(caller, &delete.range, Access::Write)?;
        if delete.prev_kv { self.allows(caller, &delete.range, Access::Read) } else { Ok(()) }
    }

    /// A transaction needs the permissions for both its branches.
    fn allows_txn(&self, txn: &Txn, caller: &Caller) -> Result<(), Refusal> {
        txn.compare.iter().try_for_each(|compare| self.allows(caller, &compare.range, Access::Read))?;
        txn.success.iter().chain(&txn.failure).try_for_each(|operation| match operation {
            Operation::Range(range) => self.allows(caller, &range.range, Access::Read),
            Operation::Put(put) => self.allows_put(put, caller),
            Operation::Delete(delete) => self.allows_delete(delete, caller),
            Operation::Txn(txn) => self.allows_txn(txn, caller),
        })
    }
}
