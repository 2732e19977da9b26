//! A measure of CPU time that is the same on every machine, by which searches share their time.
//!
//! Its unit is about a tenth of a microsecond. The weights are rough fits to a dozen protocols.

use crate::strategy::engine::Engine;

/// An amount of CPU time.
pub type Work = u64;

/// Is called between the rounds of an exhaustive search, and may run other searches meanwhile. Returns whether to continue.
pub type Pause<'a> = &'a mut dyn FnMut(Paused<'_>) -> bool;

/// An exhaustive search between two rounds.
pub struct Paused<'a> {
    /// Its work since the last pause.
    pub work: Work,
    /// The number of nodes, with which the cost of every step grows.
    pub nodes: usize,
    /// They run only if the callee advances them.
    pub alternatives: &'a mut dyn Alternatives,
    /// Whether it has reached a limit, so that only an alternative can still decide it.
    pub is_over: bool,
}

/// The searches whose results could replace that of an exhaustive search.
pub trait Alternatives {
    /// Returns those that have something to do, by method.
    fn list(&self) -> Vec<Alternative>;

    /// Runs one for a short while, and returns that work.
    fn advance(&mut self, alternative: Alternative) -> Work;
}

/// One of those searches.
#[derive(Clone, Copy)]
pub struct Alternative {
    /// The kind of search.
    pub method: Method,
    /// Its place among those of its method.
    pub(crate) place: usize,
    /// Whether its method is likely to end first, judged by the sizes of the searches.
    pub is_promising: bool,
    /// Within a method, the fewer states a search needs for a tuple, the more work it gets.
    pub states_per_tuple: u64,
    /// Its work so far.
    pub work: Work,
}

/// A kind of [`Alternative`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    /// A search with partial-order reduction.
    PersistentSets,
    /// A proof on links that allow more.
    WeakerLinks,
}

/// A step of a plain search.
pub(crate) const PLAIN_STEP: Work = 4;

/// The same in a system that has only queues.
pub(crate) const QUEUE_STEP: Work = 3;

/// A step in a persistent set, with its share of choosing the set.
pub(crate) const PERSISTENT_STEP: Work = 6;

/// The nodes of a system for which those two hold. A step copies its state, so it takes longer in proportion to more.
pub const NODES_PER_STEP: usize = 6;

/// Trying the invariants on one pair of nodes.
pub(crate) const PAIR: Work = 1;

/// A step of a reduced search.
pub(crate) const REDUCED_STEP: Work = 15;

/// The same on lossy links, without the comparisons of networks.
pub(crate) const LOSSY_STEP: Work = 10;

/// The least for any step of a guided walk, even if no handler has to run.
pub const WALK_STEP: Work = 60;

/// The least for a step of a guided walk that checks linearizability, which it cannot cache.
pub const MONITORED_STEP: Work = 250;

/// The least for a step of a guided walk on reliable links, where handlers are small beside the rest of a step.
pub const RELIABLE_WALK_STEP: Work = 200;

/// The words of keys, and the messages in flight, that a reduced search on lossy links compares in one unit.
pub(crate) const KEY_WORDS_PER_WORK: usize = 128;
pub(crate) const ENTRIES_PER_WORK: usize = 8;

/// The factor by which a history variable slows a step down.
const HISTORY: Work = 3;

/// Returns the work of a walk's handler call on a node of this many bytes.
pub(crate) fn of_call(bytes: usize) -> Work {
    30 + bytes as Work * 3 / 4
}

impl Engine<'_> {
    /// Returns the work of a search that has taken some steps of this weight. It runs every handler twice.
    pub(crate) fn work(&self, steps: u64, weight: Work) -> Work {
        let of_calls = 2 * (self.space.handler_calls * of_call(0) + of_call(self.space.handled_bytes));
        steps * weight * if self.space.sees_all { HISTORY } else { 1 } + of_calls
    }
}
