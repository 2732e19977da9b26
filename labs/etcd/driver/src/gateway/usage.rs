//! The size of a store, which its quota limits. It is counted beside the server's thread.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use etcd_store::{KeyValue, KvStore};

/// The bytes that a lease counts.
const LEASE: usize = 32;

#[derive(Default)]
pub(crate) struct Usage {
    /// The bytes of all requests that were let in, and of those that have ended.
    reserved: AtomicU64,
    settled: AtomicU64,
    /// The last measurement minus the requests that had ended before it, wrapping.
    offset: AtomicU64,
    counted: Mutex<Counted>,
}

#[derive(Default)]
struct Counted {
    revision: i64,
    compacted: i64,
    bytes: usize,
}

/// The room for a request in flight.
pub(crate) struct Reservation<'a> {
    usage: &'a Usage,
    bytes: u64,
    /// The last measurement plus all requests that it may have missed, including this one.
    pub(crate) estimate: u64,
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.usage.settled.fetch_add(self.bytes, Ordering::SeqCst);
    }
}

impl Usage {
    pub(crate) fn reserve(&self, bytes: u64) -> Reservation<'_> {
        let offset = self.offset.load(Ordering::SeqCst);
        let reserved = self.reserved.fetch_add(bytes, Ordering::SeqCst) + bytes;
        Reservation { usage: self, bytes, estimate: offset.wrapping_add(reserved) }
    }

    pub(crate) fn settled(&self) -> u64 {
        self.settled.load(Ordering::SeqCst)
    }

    /// Measures the newest store, which has the `settled` requests: all of it after a compaction, otherwise its new versions.
    pub(crate) fn measure(&self, settled: u64, newest: impl FnOnce() -> KvStore) -> u64 {
        let mut counted = self.counted.lock().unwrap_or_else(PoisonError::into_inner);
        let store = newest();
        let bytes = if counted.compacted == store.compacted() && counted.revision > 1 {
            counted.bytes + store.changes(counted.revision + 1).map(|change| change.kv.size()).sum::<usize>()
        } else {
            store.versions().map(KeyValue::size).sum()
        };
        *counted = Counted { revision: store.revision(), compacted: store.compacted(), bytes };
        let total = (bytes + LEASE * store.leases().iter().count()) as u64;
        self.offset.store(total.wrapping_sub(settled), Ordering::SeqCst);
        total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_counts_until_a_measurement_after_its_end() {
        let usage = Usage::default();
        let in_flight = usage.reserve(100);
        usage.measure(usage.settled(), KvStore::default);
        drop(in_flight);
        assert_eq!(usage.reserve(1).estimate, 101);
        usage.measure(usage.settled(), KvStore::default);
        assert_eq!(usage.reserve(1).estimate, 1);
    }
}
