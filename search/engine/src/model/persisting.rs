//! Notes the nodes that persist something in a search.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use framework::testing::Local;

/// A flag for each node. Its clones share them.
#[derive(Clone, Debug)]
pub struct Persisting(Arc<[AtomicBool]>);

impl Persisting {
    /// Begins with the nodes of a start.
    pub(crate) fn new(locals: &[Arc<Local>]) -> Self {
        Self(locals.iter().map(|local| AtomicBool::new(local.durable.is_some())).collect())
    }

    #[inline]
    pub(crate) fn note(&self, node: usize, local: &Local) {
        // A store would take the cache line from the other threads.
        if let Some(flag) = self.0.get(node).filter(|flag| local.durable.is_some() && !flag.load(Relaxed)) {
            flag.store(true, Relaxed);
        }
    }

    pub fn has(&self, node: usize) -> bool {
        self.0[node].load(Relaxed)
    }
}
