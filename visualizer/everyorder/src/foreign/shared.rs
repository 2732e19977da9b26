//! The parts of a foreign node that all its states share.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Once, OnceLock};

use framework::Address;
use framework::testing::Action;
use xxhash_rust::xxh3::xxh3_64;

use crate::foreign::adapter::Foreign;
use crate::foreign::audit::Ledger;
use crate::foreign::configuration::Configuration;
use crate::foreign::rehearsal::Rehearsals;

/// The usual causes of a difference between two runs, with isolation and without it.
const ISOLATED_CAUSES: &str = "look for a static variable that changes (all nodes and all runs share it), a lazy one with a HashMap or a random number (initialize it in the builder of a Protocol), a shared Regex (build it in start), a thread (use tokio::spawn or spawn_blocking), futures::select! (use tokio::select!), or a library with a global seed or counter, such as StreamMap, Uuid::now_v7, ahash, hashbrown or fastrand";
const CAUSES: &str = "look for a static variable, a thread (use tokio::spawn or spawn_blocking), futures::select! (use tokio::select!), StreamMap, or a hasher or generator with a global seed; HashMap order, rand and std::time need the feature `isolation` (or BTreeMap, the node's seed and tokio::time)";

/// Under view identity, the two runs may have had different objects with the same view.
const VIEW_CAUSES: &str =
    "the view is too coarse, or the node is not deterministic; a check with `Identity::History` tells which";

const COUNTER: &str = "a node reads the processor's time-stamp counter, which does not follow its clock, so the search misses timeouts that depend on it. \
                       The crate `quanta` does that, for example in `governor`; switch that feature off, or give the library a clock that is based on `std::time`";

pub(crate) struct Shared<F: Foreign> {
    pub(crate) adapter: F,
    /// Present exactly if the view is the identity, so that no view merges states unaudited.
    pub(crate) ledger: Option<Ledger>,
    /// A hash of the address and the configuration. It also keeps symmetry reduction from swapping nodes, whose objects
    /// cannot be renamed.
    pub(crate) config: u64,
    pub(crate) is_isolated: bool,
    /// A hash of the address, so that nodes with equal seeds draw different numbers.
    pub(crate) salt: u64,
    pub(crate) configuration: Configuration,
    pub(crate) rehearsals: Rehearsals<F>,
    /// Whether a call has read the processor's time-stamp counter.
    pub(crate) has_read_counter: AtomicBool,
    /// The refusal of a call for which the system had no thread.
    pub(crate) shortage: Arc<OnceLock<String>>,
    /// Unique in the process; a key of caches only.
    pub(crate) owner: u64,
    /// The number of live objects that fit into the memory of a thread.
    pub(crate) capacity: usize,
}

impl<F: Foreign> Shared<F> {
    pub(crate) fn new(
        address: Address,
        adapter: F,
        ledger: Option<Ledger>,
        capacity: usize,
        shortage: Arc<OnceLock<String>>,
    ) -> Arc<Self> {
        static OWNERS: AtomicU64 = AtomicU64::new(0);
        static WARNING: Once = Once::new();
        if crate::isolation::IS_UNSUPPORTED && adapter.wants_isolation() {
            WARNING.call_once(|| {
                let _closed = writeln!(
                    io::stderr(),
                    "warning: the feature `isolation` needs Linux on x86-64 or AArch64 with a shared glibc (on Windows, WSL 2); \
                     here, hash order, random numbers and `std::time` are not deterministic"
                );
            });
        }
        let is_isolated = crate::isolation::IS_ACTIVE && adapter.wants_isolation();
        Arc::new(Self {
            config: xxh3_64(format!("{address} {adapter:?}").as_bytes()),
            is_isolated,
            salt: xxh3_64(address.to_string().as_bytes()),
            configuration: if is_isolated {
                Configuration::of(&adapter)
            } else {
                Configuration::of_exempt(&adapter)
            },
            rehearsals: Rehearsals::new(),
            has_read_counter: AtomicBool::new(false),
            owner: OWNERS.fetch_add(1, Ordering::Relaxed),
            adapter,
            ledger,
            capacity,
            shortage,
        })
    }

    /// Returns whether the node's time continues across a crash.
    pub(crate) fn has_calendar(&self) -> bool {
        self.is_isolated && self.adapter.is_async()
    }

    pub(crate) fn causes_of_difference(&self) -> &'static str {
        match self.ledger {
            Some(_) => VIEW_CAUSES,
            None if self.is_isolated => ISOLATED_CAUSES,
            None => CAUSES,
        }
    }

    pub(crate) fn warnings(&self) -> Vec<&'static str> {
        let mut warnings = Vec::from_iter(self.configuration.warning);
        if self.has_read_counter.load(Ordering::Relaxed) {
            warnings.push(COUNTER);
        }
        warnings
    }

    pub(crate) fn unmodeled(&self, actions: &[Action]) -> Vec<String> {
        let own = [self.configuration.gap(), self.rehearsals.gap()].into_iter().filter(|_| self.is_isolated);
        self.adapter.unmodeled(actions).into_iter().chain(own.map(str::to_owned)).collect()
    }
}
