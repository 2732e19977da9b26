//! The size of a store, which its quota limits. It is counted beside the server's thread.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use etcd_store::{KeyValue, KvStore};

/// The bytes that a lease counts.
const LEASE: usize = 32;

#[derive(Default)]
pub(crate) struct Usage {
    /// The last measurement, and the requests that were let in since.
    estimate: AtomicU64,
    counted: Mutex<Counted>,
}

#[derive(Default)]
struct Counted {
    revision: i64,
    compacted: i64,
    bytes: usize,
}

impl Usage {
    /// Adds a request to the estimate, and returns that.
    pub(crate) fn reserve(&self, bytes: u64) -> u64 {
        self.estimate.fetch_add(bytes, Ordering::Relaxed) + bytes
    }

    /// Measures the newest store: all of it after a compaction, otherwise its new versions.
    pub(crate) fn measure(&self, newest: impl FnOnce() -> KvStore) -> u64 {
        let mut counted = self.counted.lock().unwrap_or_else(PoisonError::into_inner);
        let store = newest();
        let bytes = if counted.compacted == store.compacted() && counted.revision > 1 {
            counted.bytes + store.changes(counted.revision + 1).map(|change| change.kv.size()).sum::<usize>()
        } else {
            store.versions().map(KeyValue::size).sum()
        };
        *counted = Counted { revision: store.revision(), compacted: store.compacted(), bytes };
        let total = (bytes + LEASE * store.leases().iter().count()) as u64;
        self.estimate.store(total, Ordering::Relaxed);
        total
    }
}
