//! The random bytes and the time that an isolated thread sees.

use std::cell::Cell;
use std::hash::RandomState;
use std::time::Duration;

/// The number of streams of random bytes. The length of a request selects one, so that a library which seeds a global variable on the
/// first thread that uses it does not shift the bytes that others get there.
const STREAMS: usize = 67;

/// The seed and the clock of a thread.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Environment {
    seed: u64,
    now: Duration,
}

/// The ways in which the code of a thread has read the time.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub(crate) struct Reads {
    /// The number of reads of any clock.
    pub(crate) count: u64,
    /// The wall clock.
    pub(crate) date: bool,
    /// The processor's time-stamp counter, while it was [watched](crate::isolation::watch_counter).
    pub(crate) counter: bool,
    /// A busy wait that took so long that the clock has jumped ahead to end it.
    pub(crate) slow_wait: bool,
}

/// The waiting that a thread has done since it last [made progress](note_progress).
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "isolation"), expect(dead_code, reason = "only the C functions wait"))]
pub(crate) struct Patience {
    pub(crate) reads: u64,
    /// The CPU time of the thread early among those reads.
    pub(crate) began: Option<Duration>,
    pub(crate) waits: u64,
    /// In real time.
    pub(crate) waited: Duration,
}

const RESTED: Patience = Patience { reads: 0, began: None, waits: 0, waited: Duration::ZERO };

// Constant and without destructors, so they can be read within an allocator and while the thread ends.
thread_local! {
    static CURRENT: Cell<Option<Environment>> = const { Cell::new(None) };
    static DRAWN: [Cell<u64>; STREAMS] = const { [const { Cell::new(0) }; STREAMS] };
    static READS: Cell<Reads> = const { Cell::new(Reads { count: 0, date: false, counter: false, slow_wait: false }) };
    static FOLLOWER: Cell<Option<fn(Duration)>> = const { Cell::new(None) };
    pub(crate) static PATIENCE: Cell<Patience> = const { Cell::new(RESTED) };
}

impl Environment {
    /// Returns an environment whose clock is at zero.
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, now: Duration::ZERO }
    }

    /// Returns the environment of this thread, if it has entered one.
    pub(crate) fn current() -> Option<Self> {
        CURRENT.get()
    }

    /// Returns an environment with the same time, and with random numbers that also depend on `number`.
    #[must_use]
    pub(crate) fn child(self, number: u64) -> Self {
        Self { seed: mix(!self.seed, number), ..self }
    }

    /// Returns the time.
    pub(crate) fn now(self) -> Duration {
        self.now
    }

    /// Isolates this thread for the rest of its life. It must not have created a `HashMap` or drawn a random number.
    pub(crate) fn enter(self) {
        CURRENT.set(Some(self));
        note_progress();
        // Takes the thread's hash keys before anything else can use their stream.
        let _keys = RandomState::new();
    }

    /// Returns this thread's next random bytes for a request of this length.
    pub(crate) fn bytes(self, length: usize) -> impl Iterator<Item = u8> {
        let stream = length % STREAMS;
        let request = DRAWN.with(|drawn| drawn[stream].replace(drawn[stream].get() + 1));
        let key = mix(mix(self.seed, stream as u64), request);
        (0..).flat_map(move |word| mix(key, word).to_le_bytes()).take(length)
    }
}

/// Advances the clock of this thread, if it is isolated. The clock never goes back.
pub(crate) fn advance_to(time: Duration) {
    if let Some(current) = CURRENT.get().filter(|current| current.now < time) {
        CURRENT.set(Some(Environment { now: time, ..current }));
        note_progress();
    }
}

/// Advances the clock of this thread by a time for which its code has waited, and tells the [follower](set_follower).
pub(crate) fn pass(time: Duration) {
    if let Some(current) = CURRENT.get().filter(|_| !time.is_zero()) {
        CURRENT.set(Some(Environment { now: current.now.saturating_add(time), ..current }));
        FOLLOWER.get().inspect(|follow| follow(time));
    }
}

/// Names a function that keeps another clock in step with this thread's. It may be called within a C function, so it must not panic.
pub(crate) fn set_follower(follow: fn(Duration)) {
    FOLLOWER.set(Some(follow));
}

/// Notes that the code of this thread has returned or yielded, so that its earlier reads of the clock were no busy wait.
pub(crate) fn note_progress() {
    PATIENCE.set(RESTED);
}

/// Returns how often this thread has read the clock, and how often it has slept, since it last made progress.
pub(crate) fn reads_and_waits() -> (u64, u64) {
    (PATIENCE.get().reads, PATIENCE.get().waits)
}

/// Returns the reads of this thread since the last call.
pub(crate) fn take_reads() -> Reads {
    READS.take()
}

/// Counts reads as this thread's.
pub(crate) fn add_reads(reads: Reads) {
    let Reads { count, date, counter, slow_wait } = READS.get();
    READS.set(Reads {
        count: count + reads.count,
        date: date || reads.date,
        counter: counter || reads.counter,
        slow_wait: slow_wait || reads.slow_wait,
    });
}

/// Calls a function that does not panic with the real clock.
pub(crate) fn in_real_time<R>(run: impl FnOnce() -> R) -> R {
    let (current, result) = (CURRENT.take(), run());
    CURRENT.set(current);
    result
}

/// Returns the output of SplitMix64 at an index. It is spelled out because saved traces depend on it.
fn mix(seed: u64, index: u64) -> u64 {
    let mut bits = seed.wrapping_add(index.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}
