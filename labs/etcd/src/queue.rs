//! Waiting for a lock or an election, as a state machine without I/O: the gateway drives it, and so do searches.
//!
//! A queue is the keys below a name, as etcd's clients make them, and the oldest one has its turn. Only a linearizable read grants
//! the turn. A server's own store, which may be stale, merely says when that read is worth trying.

use etcd_store::{
    Answer, Bytes, Caller, Compare, Delete, KeyRange, KeyValue, KvCommand, KvResponse, KvStore, Operation,
    Order, OrderBy, Put, Query, Range, Refusal, Relation, Target, Txn, Update,
};
use serde::{Deserialize, Serialize};

/// The progress of a [`Waiter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// It creates its key, or finds the one that its lease has.
    Joining,
    /// It gives that key its own value.
    Proclaiming,
    /// It asks the group whether its key is the oldest.
    Confirming,
    /// Older keys were left at this revision.
    Waiting(i64),
    /// Its key was the oldest at this revision.
    Granted(i64),
    /// Its key is gone, usually with its lease.
    Expired,
    /// The store refused one of its commands.
    Refused(Refusal),
}

/// A call of `Lock` or `Campaign`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Waiter {
    name: Bytes,
    place: Place,
    /// The value of a candidate; a lock has none.
    value: Option<Bytes>,
    phase: Phase,
}

/// A key in a queue.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Place {
    /// The key.
    pub key: Bytes,
    /// The revision at which it was created; 0 before that.
    pub created: i64,
    /// Its lease.
    pub lease: i64,
}

impl Place {
    fn if_unchanged(&self, operation: Operation) -> Txn {
        let (range, target) = (KeyRange::one(self.key.clone()), Target::CreateRevision(self.created));
        Txn {
            compare: vec![Compare { range, result: Relation::Equal, target }],
            success: vec![operation],
            failure: Vec::new(),
        }
    }

    /// Returns the transaction that sets its value, unless the place is lost.
    pub fn put(&self, value: Bytes) -> Txn {
        self.if_unchanged(Operation::Put(Put {
            key: self.key.clone(),
            value: Some(value),
            lease: Some(self.lease),
            prev_kv: false,
        }))
    }

    /// Returns the transaction that gives it up.
    pub fn leave(&self) -> Txn {
        self.if_unchanged(Operation::Delete(Delete {
            range: KeyRange::one(self.key.clone()),
            prev_kv: false,
        }))
    }
}

impl Waiter {
    /// Begins to wait in the queue with this name.
    pub fn new(name: &[u8], lease: i64, value: Option<Bytes>) -> Self {
        let key = [name, format!("/{lease:x}").as_bytes()].concat().into();
        Self { name: name.into(), place: Place { key, created: 0, lease }, value, phase: Phase::Joining }
    }

    /// Returns its progress.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns its key.
    pub fn place(&self) -> &Place {
        &self.place
    }

    /// Returns the command that the group has to execute next; `None` while it waits, and at the end.
    pub fn command(&self, caller: Caller) -> Option<KvCommand> {
        let put = || self.place.put(self.value.clone().unwrap_or_default());
        Some(match self.phase {
            Phase::Joining => {
                let own = Range { range: KeyRange::one(self.place.key.clone()), ..Range::default() };
                KvCommand::Update {
                    update: Update::Txn(Txn { failure: vec![Operation::Range(own)], ..put() }),
                    caller,
                }
            }
            Phase::Proclaiming => KvCommand::Update { update: Update::Txn(put()), caller },
            Phase::Confirming => KvCommand::Get { query: self.turn(), caller },
            _ => return None,
        })
    }

    fn turn(&self) -> Query {
        Query::Txn(self.place.if_unchanged(Operation::Range(oldest(&self.name))))
    }

    /// Takes the response to its [command](Self::command).
    pub fn on_response(&mut self, response: &KvResponse) {
        self.phase = match (self.phase, &response.answer) {
            // The command had no effect, and is given again under the new users and roles.
            (phase, Answer::Refused(Refusal::AuthOldRevision)) => phase,
            (_, Answer::Refused(refusal)) => Phase::Refused(*refusal),
            (Phase::Joining, _) => {
                let found = first_kv(response);
                self.place.created = found.map_or(response.revision, |kv| kv.create_revision);
                let differs = found.zip(self.value.as_ref()).is_some_and(|(kv, value)| kv.value != *value);
                if differs { Phase::Proclaiming } else { Phase::Confirming }
            }
            (Phase::Proclaiming, _) => Phase::Confirming,
            (Phase::Confirming, _) => match first_kv(response) {
                Some(kv) if kv.key == self.place.key => Phase::Granted(response.revision),
                Some(_) => Phase::Waiting(response.revision),
                None => Phase::Expired,
            },
            (phase, _) => phase,
        };
    }

    /// Returns whether a server's store suggests that the wait is over.
    pub fn is_due(&self, store: &KvStore) -> bool {
        matches!(self.phase, Phase::Waiting(since) if store.revision() > since)
            && first_kv(&store.query(&self.turn(), &Caller::Server)).is_none_or(|kv| kv.key == self.place.key)
    }

    /// Lets it ask the group again. This is safe at any time.
    pub fn wake(&mut self) {
        if let Phase::Waiting(_) = self.phase {
            self.phase = Phase::Confirming;
        }
    }
}

/// Returns the query for the oldest key of a queue.
pub fn oldest(name: &[u8]) -> Range {
    // The character after the slash is a zero.
    let range = KeyRange { key: [name, b"/"].concat().into(), end: [name, b"0"].concat().into() };
    Range { range, limit: 1, order: Order::Ascending, order_by: OrderBy::CreateRevision, ..Range::default() }
}

/// Returns the first key in a response, which may be that of a transaction.
pub fn first_kv(response: &KvResponse) -> Option<&KeyValue> {
    match &response.answer {
        Answer::Range { kvs, .. } => kvs.first(),
        Answer::Txn { responses, .. } => responses.first().and_then(first_kv),
        _ => None,
    }
}
