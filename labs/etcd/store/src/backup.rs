//! The content of a store as a backup has it, and the commands that restore it.
//!
//! A restore goes through the replicated log, so it works with any Raft and replays like other commands. Its pieces are puts of the
//! empty key by a server, which no client can give. Meanwhile the revision counts them down from 1, so each is applied once.

use framework::testing::{decode, encode};
use serde::{Deserialize, Serialize};

use crate::auth::Auth;
use crate::command::{Alarm, Caller, KeyRange, KvCommand, Put, Update};
use crate::response::{Answer, KeyValue, Refusal};
use crate::store::KvStore;

/// The size of a piece, unless a single version is larger.
const PIECE: usize = 256 << 10;

/// The content of a store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Backup {
    /// The revision of the last compaction; -1 before the first.
    pub compacted: i64,
    /// All versions of all keys, in the order in which they were written.
    pub versions: Vec<KeyValue>,
    /// The id and the TTL of each lease.
    pub leases: Vec<(i64, i64)>,
    /// The alarms that are raised.
    pub alarms: Vec<Alarm>,
    /// The users and roles.
    pub auth: Auth,
}

#[derive(Serialize, Deserialize)]
enum Piece {
    Versions(Vec<KeyValue>),
    Last { revision: i64, rest: Backup },
}

impl Backup {
    /// Returns the commands that give a new store this content, in order. Repeating any of them has no effect.
    pub fn commands(mut self) -> impl Iterator<Item = KvCommand> {
        let revision = self.versions.last().map_or(1, |kv| kv.mod_revision).max(self.compacted);
        let mut versions = std::mem::take(&mut self.versions).into_iter();
        let pieces = std::iter::from_fn(move || {
            let (mut piece, mut size) = (Vec::new(), 0);
            while size < PIECE
                && let Some(kv) = versions.next()
            {
                size += kv.size();
                piece.push(kv);
            }
            (!piece.is_empty()).then_some(Piece::Versions(piece))
        });
        (0_i64..).zip(pieces.chain([Piece::Last { revision, rest: self }])).map(|numbered| {
            let value = Some(encode(&numbered).expect("a piece has plain fields").into());
            KvCommand::Update { update: Update::Put(Put { value, ..Put::default() }), caller: Caller::Server }
        })
    }
}

impl KvStore {
    /// Returns its content.
    pub fn backup(&self) -> Backup {
        let mut versions: Vec<KeyValue> =
            self.versions().filter(|kv| kv.mod_revision < self.compacted).cloned().collect();
        versions.sort_by_key(|kv| kv.mod_revision);
        versions.extend(self.changes(self.compacted).map(|change| change.kv.clone()));
        let leases = self.leases.iter().map(|(id, lease)| (id, lease.ttl)).collect();
        Backup {
            compacted: self.compacted,
            versions,
            leases,
            alarms: self.alarms().collect(),
            auth: self.auth.clone(),
        }
    }

    /// For a store that begins with the [commands of a backup](Backup::commands), returns how many it has executed; `None` after the last.
    pub fn restoring(&self) -> Option<usize> {
        usize::try_from(1 - self.revision).ok().filter(|_| self.leases.renewals == 0)
    }

    /// Executes a piece of a backup, or refuses an update between two pieces. Returns `None` for other commands.
    pub(crate) fn restore(&mut self, command: &KvCommand) -> Option<Answer> {
        let (number, piece): (i64, Piece) = match command {
            KvCommand::Update { update: Update::Put(put), caller: Caller::Server } if put.key.is_empty() => {
                decode(put.value.as_ref()?).ok()?
            }
            KvCommand::Update { .. } if self.revision < 1 => return Some(Answer::Refused(Refusal::Corrupt)),
            _ => return None,
        };
        match piece {
            _ if self.restoring().is_none() || number != 1 - self.revision => {}
            Piece::Versions(versions) => {
                versions.into_iter().for_each(|kv| self.keys.append(kv));
                self.revision -= 1;
            }
            Piece::Last { revision, rest } => {
                (self.revision, self.compacted, self.auth) = (revision, rest.compacted, rest.auth);
                self.alarms.extend(rest.alarms);
                self.keys.compact(self.compacted);
                // Tells a restored store from a new one, even if the backup was empty.
                self.leases.renewals = 1;
                for (id, ttl) in rest.leases {
                    let _was_granted_before = self.leases.grant(id, ttl);
                }
                let all = KeyRange { key: vec![0].into(), end: vec![0].into() };
                self.keys.range(&all, revision).for_each(|kv| self.leases.attach(&kv.key, 0, kv.lease));
            }
        }
        Some(Answer::Done)
    }
}

#[cfg(test)]
mod tests {
    use framework::Application;
    use framework::testing::CommandParser;

    use super::*;
    use crate::workload::KvParser;

    #[test]
    fn pieces_count_once_and_in_order() {
        let (mut source, large) = (KvStore::default(), format!("PUT:b:{}", "x".repeat(PIECE)));
        for text in
            ["PUT:a:1", &large, "PUT:c:1", "DEL:a", "COMPACT:5", &large, "GRANT:7:9", "KEEP:7", "HOLD:7:c:2"]
        {
            source.execute(&KvParser.command(text).unwrap());
        }
        let (mut store, pieces) = (KvStore::default(), Vec::from_iter(source.backup().commands()));
        for done in 0..pieces.len() {
            assert_eq!(store.restoring(), Some(done));
            pieces.iter().rev().for_each(|piece| drop(store.execute(piece)));
        }
        assert_eq!((pieces.len(), store.restoring()), (4, None));
        assert!(encode(&store) == encode(&source));
    }
}
