//! The store: its fields, and what each command does to them.

use framework::Application;
use serde::{Deserialize, Serialize};

use crate::auth::Auth;
use crate::command::{Alarm, AlarmKind, Delete, KeyRange, KvCommand, Update};
use crate::keys::{Change, Keys};
use crate::lease::Leases;
use crate::response::{Answer, KeyValue, KvResponse, Refusal};
use crate::write::Writing;

/// A key-value store that knows its past: every change has a revision, and one can read the store as it was at any revision since
/// the last compaction.
///
/// It is made of maps that share what they have in common, so a copy costs nothing, and does not change while others read it.
///
/// Source: etcd, `server/storage/mvcc` and `server/lease`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KvStore {
    /// The revision of the last change. It is 1 before the first.
    pub(crate) revision: i64,
    /// The first revision that can be read; -1 before the first compaction.
    pub(crate) compacted: i64,
    pub(crate) keys: Keys,
    pub(crate) leases: Leases,
    pub(crate) alarms: im::OrdSet<Alarm>,
    pub(crate) auth: Auth,
}

impl Default for KvStore {
    fn default() -> Self {
        Self {
            revision: 1,
            compacted: -1,
            keys: Keys::default(),
            leases: Leases::default(),
            alarms: im::OrdSet::new(),
            auth: Auth::default(),
        }
    }
}

impl KvStore {
    /// Returns the revision of the last change; 1 before the first.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Returns the revision of the last compaction, which is the first that can be read; -1 before it.
    pub fn compacted(&self) -> i64 {
        self.compacted
    }

    /// Returns all changes from a revision on, in their order. Those of one revision belong together.
    ///
    /// `from` should not be before [`compacted`](Self::compacted): some of the changes are forgotten.
    pub fn changes(&self, from: i64) -> impl Iterator<Item = Change<'_>> {
        self.keys.changes(from)
    }

    /// Returns every version that no compaction has discarded, key by key.
    pub fn versions(&self) -> impl Iterator<Item = &KeyValue> {
        self.keys.all()
    }

    /// Returns the alarms that are raised.
    pub fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.alarms.iter().copied()
    }

    /// Returns the leases.
    pub fn leases(&self) -> &Leases {
        &self.leases
    }

    /// Returns the users and roles.
    pub fn auth(&self) -> &Auth {
        &self.auth
    }

    /// Executes a change, or some of it.
    fn update(&mut self, update: &Update) -> Result<KvResponse, Refusal> {
        self.check_alarms(update)?;
        let answer = match update {
            Update::Put(put) => {
                self.check_lease(put)?;
                let mut writing = Writing::new(self);
                let answer = writing.put(put)?;
                return Ok(writing.end(answer));
            }
            Update::Delete(delete) => {
                let mut writing = Writing::new(self);
                let answer = writing.delete(delete);
                return Ok(writing.end(answer));
            }
            Update::Txn(txn) => {
                self.check_txn(txn)?;
                let before = self.clone();
                let mut writing = Writing::new(self);
                return match writing.txn(txn, &before) {
                    Ok(answer) => Ok(writing.end(answer)),
                    Err(refusal) => {
                        *self = before;
                        Err(refusal)
                    }
                };
            }
            Update::Compact { revision } => self.compact(*revision)?,
            Update::Grant { id, ttl } => Answer::Granted { id: *id, ttl: self.leases.grant(*id, *ttl)? },
            Update::KeepAlive { id } => Answer::Granted { id: *id, ttl: self.leases.renew(*id).unwrap_or(0) },
            Update::Revoke { id } => return self.revoke(*id),
            Update::Expire { id, renewal } => {
                // A lease that was kept alive since, or another one with its id, is not meant.
                if self.leases.get(*id).is_some_and(|lease| lease.renewal == *renewal) {
                    return self.revoke(*id);
                }
                Answer::Done
            }
            Update::Alarm { alarm, active } => {
                let changed = if *active {
                    self.alarms.insert(*alarm);
                    true
                } else {
                    self.alarms.remove(alarm).is_some()
                };
                Answer::Alarms(changed.then_some(*alarm).into_iter().collect())
            }
            Update::Auth(update) => {
                self.auth.update(update)?;
                Answer::Done
            }
        };
        Ok(KvResponse { revision: self.revision, answer })
    }

    /// Checks that no alarm forbids a change.
    fn check_alarms(&self, update: &Update) -> Result<(), Refusal> {
        if matches!(update, Update::Alarm { .. } | Update::Auth(_)) {
            return Ok(());
        }
        if update.adds() && self.alarms.iter().any(|alarm| alarm.kind == AlarmKind::NoSpace) {
            return Err(Refusal::NoSpace);
        }
        self.check_damage()
    }

    /// Checks that no member has damaged data.
    pub(crate) fn check_damage(&self) -> Result<(), Refusal> {
        let is_damaged = self.alarms.iter().any(|alarm| alarm.kind == AlarmKind::Corrupt);
        if is_damaged { Err(Refusal::Corrupt) } else { Ok(()) }
    }

    fn compact(&mut self, revision: i64) -> Result<Answer, Refusal> {
        if revision <= self.compacted {
            return Err(Refusal::Compacted);
        }
        if revision > self.revision {
            return Err(Refusal::FutureRevision);
        }
        self.keys.compact(revision);
        self.compacted = revision;
        Ok(Answer::Done)
    }

    /// Ends a lease, and deletes its keys in one revision.
    fn revoke(&mut self, id: i64) -> Result<KvResponse, Refusal> {
        let lease = self.leases.remove(id).ok_or(Refusal::LeaseNotFound)?;
        let mut writing = Writing::new(self);
        for key in &lease.keys {
            writing.delete(&Delete { range: KeyRange::one(key.clone()), prev_kv: false });
        }
        Ok(writing.end(Answer::Done))
    }
}

impl Application for KvStore {
    type Command = KvCommand;
    type Response = KvResponse;

    fn execute(&mut self, command: &KvCommand) -> KvResponse {
        if let Some(answer) = self.restore(command) {
            return KvResponse { revision: self.revision, answer };
        }
        match command {
            KvCommand::Get { query, caller } => self.query(query, caller),
            KvCommand::Update { update, caller } => {
                let response = self.allows_update(update, caller).and_then(|()| self.update(update));
                response.unwrap_or_else(|refusal| KvResponse {
                    revision: self.revision,
                    answer: Answer::Refused(refusal),
                })
            }
        }
    }
}
