//! The keys with all their versions since the last compaction.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::command::KeyRange;
use crate::response::KeyValue;

/// A change of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    /// The key as it was after the change.
    pub kv: &'a KeyValue,
    /// The key as it was before; `None` if it was not there, or if that is forgotten.
    pub prev_kv: Option<&'a KeyValue>,
}

/// Keys with their versions. Copies share what they have in common.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Keys {
    /// The versions of each key, the oldest first.
    versions: im::OrdMap<Bytes, im::Vector<Arc<KeyValue>>>,
    /// The key of each change since the last compaction, by its revision and its place among the changes of that revision.
    changes: im::OrdMap<(i64, u32), Bytes>,
}

impl Keys {
    /// Returns a key as it is now.
    pub(crate) fn get(&self, key: &[u8]) -> Option<&KeyValue> {
        self.versions.get(key)?.last().map(|kv| &**kv).filter(|kv| !kv.is_deleted())
    }

    /// Returns the keys of a range as they were at a revision, in order.
    pub(crate) fn range<'a>(
        &'a self,
        range: &'a KeyRange,
        revision: i64,
    ) -> impl Iterator<Item = &'a KeyValue> {
        let first: &[u8] = &range.key;
        let all = self.versions.range::<_, [u8]>((Bound::Included(first), Bound::Unbounded));
        let all = all.take_while(|(key, _)| range.contains(key));
        all.filter_map(move |(_, versions)| at(versions, revision))
    }

    /// Adds a version of a key, as the change with this place in its revision.
    pub(crate) fn add(&mut self, kv: KeyValue, place: u32) {
        self.changes.insert((kv.mod_revision, place), kv.key.clone());
        self.versions.entry(kv.key.clone()).or_default().push_back(Arc::new(kv));
    }

    /// Adds a version after all others.
    pub(crate) fn append(&mut self, kv: KeyValue) {
        let last = self
            .changes
            .get_max()
            .map(|(last, _)| *last)
            .filter(|(revision, _)| *revision == kv.mod_revision);
        self.add(kv, last.map_or(0, |(_, place)| place + 1));
    }

    /// Returns all versions, key by key.
    pub(crate) fn all(&self) -> impl Iterator<Item = &KeyValue> {
        self.versions.values().flatten().map(|kv| &**kv)
    }

    /// Returns the changes from a revision on, in their order.
    pub(crate) fn changes(&self, from: i64) -> impl Iterator<Item = Change<'_>> {
        self.changes.range((from, 0)..).filter_map(|((revision, place), key)| {
            let versions = self.versions.get(key)?;
            let first = count_until(versions, revision - 1);
            // Few revisions change a key twice.
            let is_again = versions.get(first + 1).is_some_and(|kv| kv.mod_revision == *revision);
            let earlier = if is_again {
                self.changes
                    .range((*revision, 0)..(*revision, *place))
                    .filter(|(_, other)| *other == key)
                    .count()
            } else {
                0
            };
            let before = first.checked_sub(1).and_then(|place| versions.get(place));
            Some(Change {
                kv: versions.get(first + earlier)?,
                prev_kv: before.map(|kv| &**kv).filter(|kv| !kv.is_deleted()),
            })
        })
    }

    /// Forgets all versions that were replaced or deleted up to a revision. The changes of this revision stay: a client
    /// that has seen everything before it may ask for them.
    pub(crate) fn compact(&mut self, revision: i64) {
        let old: Vec<(i64, u32)> = self.changes.range(..(revision, 0)).map(|(change, _)| *change).collect();
        let mut changed: BTreeSet<Bytes> =
            self.changes.range((revision, 0)..(revision + 1, 0)).map(|(_, key)| key.clone()).collect();
        changed.extend(old.iter().filter_map(|change| self.changes.remove(change)));
        for key in changed {
            let Some(versions) = self.versions.get_mut(&key) else { continue };
            let older = versions.iter().take_while(|kv| kv.mod_revision < revision).count();
            let is_replaced = versions.get(older).is_some_and(|kv| kv.mod_revision == revision);
            let is_over = versions.get(older.wrapping_sub(1)).is_some_and(|kv| kv.is_deleted());
            let forgotten = if is_replaced || is_over { older } else { older.saturating_sub(1) };
            if forgotten == versions.len() {
                self.versions.remove(&key);
            } else if forgotten > 0 {
                *versions = versions.skip(forgotten);
            }
        }
    }
}

/// Returns the version of a key at a revision.
fn at(versions: &im::Vector<Arc<KeyValue>>, revision: i64) -> Option<&KeyValue> {
    let newest = versions.last().filter(|kv| kv.mod_revision <= revision);
    let version = newest.or_else(|| versions.get(count_until(versions, revision).checked_sub(1)?))?;
    Some(&**version).filter(|kv| !kv.is_deleted())
}

/// Returns the number of versions up to a revision.
fn count_until(versions: &im::Vector<Arc<KeyValue>>, revision: i64) -> usize {
    let side = |kv: &Arc<KeyValue>| kv.mod_revision.cmp(&revision).then(Ordering::Less);
    versions.binary_search_by(side).unwrap_or_else(|count| count)
}
