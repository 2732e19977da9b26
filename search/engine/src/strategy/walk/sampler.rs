//! Decides which calls and states of a walk are checked.
//!
//! A walk proves nothing, so it may skip checks. Most violations persist, so a later check sees them, and a replay with all checks
//! then finds the first bad state. Monitors, step invariants, goals and prunes see every step. The draws have a generator of their
//! own, so more checks never change where a walk goes.

use super::random::Random;
use super::table::Kind;

/// The number of first calls of each kind that are audited.
const FIRST_CALLS: u8 = 2;

/// One in this many later calls is audited.
const AUDIT_PERIOD: usize = 256;

/// One in this many walks checks everything.
const WALK_PERIOD: usize = 256;

/// The greatest mean number of steps between two checks of the invariants.
const CHECK_PERIOD_MAX: usize = 128;

/// How much a walk knows about its steps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Care {
    /// Every event is a step, even if it changes nothing.
    Fast,
    /// A node is encoded after each event, which is a step only if something has changed.
    Exact,
    /// The same, and every call is audited and every state checked.
    Full,
}

pub(crate) struct Sampler {
    random: Random,
    check_period: usize,
    /// By kind, the calls so far, up to [`FIRST_CALLS`].
    calls: Vec<u8>,
}

impl Sampler {
    pub(crate) fn new(random: Random, invariants: usize) -> Self {
        // One or two invariants cost less than a step, so nothing is gained by skipping them. Time cannot decide this, because
        // results must not depend on the machine.
        let check_period = (invariants * invariants / 3).clamp(1, CHECK_PERIOD_MAX);
        Self { random, check_period, calls: Vec::new() }
    }

    /// Returns whether a call is audited: run twice more, once on a node that is rebuilt from its bytes.
    pub(crate) fn audits(&mut self, kind: Kind) -> bool {
        if self.calls.len() <= kind {
            self.calls.resize(kind + 1, 0);
        }
        let is_early = self.calls[kind] < FIRST_CALLS;
        self.calls[kind] += u8::from(is_early);
        is_early || self.random.below(AUDIT_PERIOD) == 0
    }

    /// Returns whether the invariants are checked after something that counts as this many steps.
    pub(crate) fn checks(&mut self, steps: usize) -> bool {
        self.random.below(self.check_period) < steps
    }

    /// Returns whether the next walk checks everything.
    pub(crate) fn is_careful(&mut self) -> bool {
        self.random.below(WALK_PERIOD) == 0
    }
}
