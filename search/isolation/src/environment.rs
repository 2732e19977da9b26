//! The random bytes and the time that an isolated thread sees.

use std::cell::Cell;
use std::hash::RandomState;
use std::time::Duration;

/// The number of streams of random bytes. The length of a request selects one, so that a library which seeds a global variable on the
/// first thread that uses it does not shift the bytes that others get there.
const STREAMS: usize = 67;

/// The seed and the clock of a thread.
#[derive(Clone, Copy, Debug)]
pub struct Environment {
    seed: u64,
    now: Duration,
}

// Constant and without destructors, so they can be read within an allocator and while the thread ends.
thread_local! {
    static CURRENT: Cell<Option<Environment>> = const { Cell::new(None) };
    static DRAWN: [Cell<u64>; STREAMS] = const { [const { Cell::new(0) }; STREAMS] };
}

impl Environment {
    /// Returns an environment whose clock is at zero.
    pub fn new(seed: u64) -> Self {
        Self { seed, now: Duration::ZERO }
    }

    /// Returns the environment of this thread, if it has entered one.
    pub fn current() -> Option<Self> {
        CURRENT.get()
    }

    /// Returns an environment with the same time, and with random numbers that also depend on `number`.
    #[must_use]
    pub fn child(self, number: u64) -> Self {
        Self { seed: mix(!self.seed, number), ..self }
    }

    /// Returns the time.
    pub fn now(self) -> Duration {
        self.now
    }

    /// Isolates this thread for the rest of its life. It must not have created a `HashMap` or drawn a random number.
    pub fn enter(self) {
        CURRENT.set(Some(self));
        // Takes the thread's hash keys before anything else can use their stream.
        let _keys = RandomState::new();
    }

    /// Returns this thread's next random bytes for a request of this length.
    pub fn bytes(self, length: usize) -> impl Iterator<Item = u8> {
        let stream = length % STREAMS;
        let request = DRAWN.with(|drawn| drawn[stream].replace(drawn[stream].get() + 1));
        let key = mix(mix(self.seed, stream as u64), request);
        (0..).flat_map(move |word| mix(key, word).to_le_bytes()).take(length)
    }
}

/// Advances the clock of this thread, if it is isolated. The clock never goes back.
pub fn advance_to(time: Duration) {
    if let Some(current) = CURRENT.get() {
        CURRENT.set(Some(Environment { now: current.now.max(time), ..current }));
    }
}

/// Returns the output of SplitMix64 at an index. It is spelled out because saved traces depend on it.
fn mix(seed: u64, index: u64) -> u64 {
    let mut bits = seed.wrapping_add(index.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}
