//! Leases: keys that end together.

use serde::{Deserialize, Serialize};

use crate::bytes::Bytes;
use crate::response::Refusal;

/// The shortest time of a lease in seconds: a new leader has to be found within it.
const SHORTEST: i64 = 2;

/// The longest time of a lease in seconds, as etcd has it.
const LONGEST: i64 = 9_000_000_000;

/// A lease: a time after which keys are deleted, unless it is kept alive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lease {
    /// Its whole time in seconds.
    pub ttl: i64,
    /// The number of the command that began its time, among all that began the time of a lease. It differs for each, also after the
    /// lease has ended and another one has its id.
    pub renewal: u64,
    /// Its keys.
    pub keys: im::OrdSet<Bytes>,
}

/// All leases. The store does not know the time: a server that counts it says when one is over.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Leases {
    by_id: im::OrdMap<i64, Lease>,
    /// The id of each lease by its renewal, so that new ones are found without looking at all.
    by_renewal: im::OrdMap<u64, i64>,
    /// The number of renewals so far.
    pub(crate) renewals: u64,
}

impl Leases {
    /// Returns a lease.
    pub fn get(&self, id: i64) -> Option<&Lease> {
        self.by_id.get(&id)
    }

    /// Returns all leases with their ids, in order.
    pub fn iter(&self) -> impl Iterator<Item = (i64, &Lease)> {
        self.by_id.iter().map(|(id, lease)| (*id, lease))
    }

    /// Returns the leases whose time began after a renewal, with their ids, in the order of their renewals.
    pub fn renewed_after(&self, renewal: u64) -> impl Iterator<Item = (i64, &Lease)> {
        let later = self.by_renewal.range(renewal + 1..);
        later.filter_map(|(_, id)| Some((*id, self.by_id.get(id)?)))
    }

    /// Makes a lease. Returns its time.
    pub(crate) fn grant(&mut self, id: i64, ttl: i64) -> Result<i64, Refusal> {
        if id == 0 {
            return Err(Refusal::LeaseNotFound);
        }
        if ttl > LONGEST {
            return Err(Refusal::LeaseTtlTooLarge);
        }
        if self.by_id.contains_key(&id) {
            return Err(Refusal::LeaseExists);
        }
        let ttl = ttl.max(SHORTEST);
        self.begin(id, Lease { ttl, renewal: 0, keys: im::OrdSet::new() });
        Ok(ttl)
    }

    /// Begins the time of a lease anew. Returns it, if there is such a lease.
    pub(crate) fn renew(&mut self, id: i64) -> Option<i64> {
        let lease = self.remove(id)?;
        let ttl = lease.ttl;
        self.begin(id, lease);
        Some(ttl)
    }

    fn begin(&mut self, id: i64, lease: Lease) {
        self.renewals += 1;
        self.by_renewal.insert(self.renewals, id);
        self.by_id.insert(id, Lease { renewal: self.renewals, ..lease });
    }

    /// Ends a lease, and returns it.
    pub(crate) fn remove(&mut self, id: i64) -> Option<Lease> {
        let lease = self.by_id.remove(&id)?;
        self.by_renewal.remove(&lease.renewal);
        Some(lease)
    }

    /// Moves a key from one lease to another; 0 stands for no lease.
    pub(crate) fn attach(&mut self, key: &Bytes, from: i64, to: i64) {
        if from == to {
            return;
        }
        if let Some(lease) = self.by_id.get_mut(&from) {
            lease.keys.remove(key);
        }
        if let Some(lease) = self.by_id.get_mut(&to) {
            lease.keys.insert(key.clone());
        }
    }
}
