//! A measure of CPU time that is the same on every machine, by which searches share their time.
//!
//! Its unit is about a tenth of a microsecond. The weights are rough fits to a dozen protocols.

use crate::strategy::engine::Engine;

/// An amount of CPU time.
pub(crate) type Work = u64;

/// Gets the work of an exhaustive search since the last call, and may run other searches meanwhile. Returns whether to continue.
pub(crate) type Pause<'a> = &'a mut dyn FnMut(Work) -> bool;

/// A step of a plain search.
pub(crate) const PLAIN_STEP: Work = 4;

/// A step of a reduced search.
pub(crate) const REDUCED_STEP: Work = 15;

/// The same on lossy links, without the comparisons of networks.
pub(crate) const LOSSY_STEP: Work = 10;

/// The least for a step of a guided walk that checks linearizability, which it cannot cache.
pub(crate) const MONITORED_STEP: Work = 250;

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
