//! The adapter of a service, and its options.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::asynchronous::clock::Clock;
use crate::asynchronous::gaps::Seen;
use crate::asynchronous::service::Service;

/// The default number of seeds. With the last of every so many, inputs queue.
const SEEDS: u32 = 8;

const IDLE_TIMES: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(10)];

/// The adapter that runs a [`Service`] as a [foreign node](crate::foreign::Foreign). It needs history identity.
#[must_use]
pub struct Async<S> {
    pub(crate) service: Arc<S>,
    pub(crate) clock: Clock,
    pub(crate) seeds: u32,
    pub(crate) idle_times: BTreeSet<Duration>,
    /// `None` if the seed decides.
    queueing: Option<bool>,
    pub(crate) tolerates_panics: bool,
    pub(crate) wants_isolation: bool,
    pub(crate) seen: Mutex<BTreeSet<Seen>>,
    /// Whether a blocking closure has failed to return.
    pub(crate) was_stuck: AtomicBool,
    /// Whether the service calls `tokio::time::advance`, for which the clock has to stay paused.
    pub(crate) sets_clock: Arc<AtomicBool>,
}

impl<S: Service> Async<S> {
    /// Returns an adapter with [`Clock::Ticks`] and eight seeds.
    pub fn new(service: S) -> Self {
        Self {
            service: Arc::new(service),
            clock: Clock::default(),
            seeds: SEEDS,
            idle_times: IDLE_TIMES.into(),
            queueing: None,
            tolerates_panics: false,
            wants_isolation: true,
            seen: Mutex::default(),
            was_stuck: AtomicBool::new(false),
            sets_clock: Arc::default(),
        }
    }

    /// Sets the events of the clock.
    pub fn with_clock(mut self, clock: Clock) -> Self {
        self.clock = clock;
        self
    }

    /// Sets the number of seeds among which each start chooses. A seed decides [`Io::seed`](crate::asynchronous::Io::seed), the branch that `select!` takes
    /// when several are ready, and with isolation hash order and random numbers. A breadth-first search tries every combination, so it wants few.
    ///
    /// # Panics
    ///
    /// Unless it is from 1 to 1,024.
    #[track_caller]
    pub fn with_seeds(mut self, seeds: u32) -> Self {
        assert!((1..=1024).contains(&seeds), "a node has from 1 to 1,024 seeds");
        self.seeds = seeds;
        self
    }

    /// Sets the times of which one may pass between two inputs while the node has no timer. By default they are 250 ms and 10 s. Code that
    /// compares instants wants a time between any two of its deadlines. Other code needs none, and then has far fewer states.
    pub fn with_idle_times(mut self, times: impl IntoIterator<Item = Duration>) -> Self {
        self.idle_times = times.into_iter().collect();
        self
    }

    /// Sets whether inputs queue until an [`Event::Poll`](crate::asynchronous::Event::Poll), so that tasks find several at once. By default they do with
    /// every eighth seed.
    pub fn with_queueing(mut self, queues: bool) -> Self {
        self.queueing = Some(queues);
        self
    }

    /// Leaves the panic of a spawned task or closure to its `JoinHandle`, for code that supervises them. A panic in `start`, `serve` or
    /// `call` is still a finding.
    pub fn tolerating_panics(mut self) -> Self {
        self.tolerates_panics = true;
        self
    }

    /// Exempts the node from the feature `isolation`. That is faster for code which is deterministic anyway.
    pub fn without_isolation(mut self) -> Self {
        self.wants_isolation = false;
        self
    }
}

impl<S> Async<S> {
    pub(crate) fn queues(&self, seed: u32) -> bool {
        self.queueing.unwrap_or(seed % SEEDS == SEEDS - 1)
    }

    pub(crate) fn may_queue(&self) -> bool {
        (0..self.seeds).any(|seed| self.queues(seed))
    }

    pub(crate) fn is_isolated(&self) -> bool {
        crate::isolation::IS_ACTIVE && self.wants_isolation
    }
}

impl<S: fmt::Debug> fmt::Debug for Async<S> {
    /// Leaves out the options that have no effect, since saved searches recognize a node by this text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct("Async");
        text.field("service", &self.service).field("clock", &self.clock).field("seeds", &self.seeds);
        let options: [(bool, &str, &dyn fmt::Debug); _] = [
            (self.clock != Clock::Stopped, "idle_times", &self.idle_times),
            (self.may_queue(), "queueing", &self.queueing),
            (self.tolerates_panics, "tolerates_panics", &true),
            (self.is_isolated(), "is_isolated", &true),
        ];
        for (_, name, value) in options.into_iter().filter(|(has_effect, ..)| *has_effect) {
            text.field(name, value);
        }
        text.finish()
    }
}
