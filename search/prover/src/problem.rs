//! The input that a lab gives to the prover, and its answers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use framework::testing::{AnyNode, Event, Scenario};

/// The greatest number of nodes in a proof.
pub const NODES_MAX: usize = 12;

/// A system to prove.
#[derive(Clone)]
pub struct Problem {
    /// The system and its properties. Monitors are not checked.
    pub scenario: Scenario,
    /// The meaning of its servers' states.
    pub protocol: Arc<dyn Protocol>,
    /// The last round. As in a search, the step that leaves it is checked too.
    pub max_round: u32,
    /// Whether servers crash and restart, any number of times.
    pub has_crashes: bool,
}

/// Describes the servers of a protocol. Each method returns `None` for any other node, which counts as a client.
pub trait Protocol: Send + Sync {
    /// Returns the standing of a server that is up.
    fn standing(&self, node: &dyn AnyNode) -> Option<Standing>;

    /// Returns the record of what properties read of a server.
    fn reads<'a>(&self, node: &'a dyn AnyNode) -> Option<&'a Reads>;
}

/// The facts that the prover needs about a server's state.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    /// Its round.
    pub round: u32,
    /// Whether it exceeds a bound other than that on rounds.
    pub is_pruned: bool,
    /// Its *view*: the bytes of each *facet* that properties can read, such as its role or its log. Facets with few values come first.
    pub view: Vec<Vec<u8>>,
    /// If it leads its round, what distinguishes its reign from others, such as its log. This is a hint: no value makes a proof wrong.
    pub reign: Option<Vec<u8>>,
    /// The number of decisions that it knows of, such as its commit index. The prover remembers the maximum across crashes. This is a hint too.
    pub decided: u64,
}

/// A field of a server that records which of its facets are read. Every way to look at the server must record something.
#[derive(Debug, Default)]
pub struct Reads(AtomicU32);

impl Reads {
    /// The bit for the facet that the prover adds to each view: whether the node is a running server, and otherwise its whole state.
    pub(crate) const KIND: u32 = 1;
    /// The bit for anything outside the view.
    pub(crate) const WHOLE: u32 = 1 << 31;

    /// Records a read of the facet at this place of the view.
    #[inline]
    pub fn note(&self, facet: usize) {
        self.add(2 << facet.min(30));
    }

    /// Records a read of something outside the view.
    #[inline]
    pub fn note_whole(&self) {
        self.add(Self::WHOLE);
    }

    /// A proof has one thread, so this need not be one atomic operation.
    #[inline]
    fn add(&self, bits: u32) {
        self.0.store(self.0.load(Ordering::Relaxed) | bits, Ordering::Relaxed);
    }

    pub(crate) fn take(&self) -> u32 {
        let bits = self.0.load(Ordering::Relaxed);
        self.0.store(0, Ordering::Relaxed);
        bits
    }
}

/// The reason why a proof has ended early.
#[derive(Clone, Debug)]
pub enum Stop {
    /// Something fails in the superset, but perhaps in no execution.
    Suspected(Box<Suspicion>),
    /// The argument does not cover this feature of the system.
    Unsupported(String),
    /// The property of this name looks at messages, or at more of a server than its view.
    ReadsTooMuch(String),
    /// The caller has ended it.
    Interrupted,
}

/// A failure in the superset.
#[derive(Clone, Debug)]
pub struct Suspicion {
    /// The failure, as a clause.
    pub problem: String,
    /// Whether a handler is not deterministic. That is a fault of the code, even in a state that no execution reaches.
    pub is_nondeterminism: bool,
    /// For some nodes, the states in which it shows, sorted.
    pub(crate) states: Vec<Vec<u32>>,
    /// The event that has to happen then, if any.
    pub(crate) event: Option<Event>,
}

impl From<Suspicion> for Stop {
    fn from(suspicion: Suspicion) -> Self {
        Self::Suspected(Box::new(suspicion))
    }
}
