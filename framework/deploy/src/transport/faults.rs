//! The faults of the network, as tests switch them: the same [`Network`] decides as in a simulated run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::fmt;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{OnceLock, PoisonError, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use framework::Address;
use runner::{Action, Latency, Network, Scope};

use crate::plan::random;

/// The network between the nodes of this process and all others.
pub(crate) struct Faults {
    /// `None` until a test changes something: then every message is sent at once.
    network: RwLock<Option<Network>>,
    seed: u64,
    /// The thread that sends messages later.
    later: OnceLock<Sender<Waiting>>,
}

/// The delivery of a message.
pub(super) type Delivery = Box<dyn FnOnce() + Send>;

struct Waiting {
    at: Instant,
    /// Its link, if that keeps order.
    ordered: Option<(Address, Address)>,
    deliver: Delivery,
}

impl Default for Faults {
    fn default() -> Self {
        Self { network: RwLock::new(None), seed: random(), later: OnceLock::new() }
    }
}

impl Faults {
    /// Changes the network.
    pub(crate) fn act(&self, actions: &[Action]) {
        let mut network = self.network.write().unwrap_or_else(PoisonError::into_inner);
        let network = network.get_or_insert_with(|| {
            let mut network = Network::default();
            // The real network takes its own time.
            network.latency(Scope::Network, Latency::fixed(Duration::ZERO));
            network
        });
        for action in actions {
            action.apply(network);
        }
    }

    fn read<R>(&self, with: impl FnOnce(&Network) -> R) -> Option<R> {
        self.network.read().unwrap_or_else(PoisonError::into_inner).as_ref().map(with)
    }

    /// Whether a message may arrive.
    pub(crate) fn may_deliver(&self, from: Address, to: Address) -> bool {
        self.read(|network| network.may_deliver(from, to)).unwrap_or(true)
    }

    /// Whether the timers of a node may fire.
    pub(crate) fn may_fire(&self, node: Address) -> bool {
        self.read(|network| network.may_fire(node)).unwrap_or(true)
    }

    /// Returns how much later each copy of a message is sent: `None` if no test has changed the network, and it is sent once and now.
    pub(crate) fn delays(&self, from: Address, to: Address, number: u64) -> Option<Vec<Duration>> {
        self.read(|network| network.copies(self.seed, from, to, number).collect())
    }

    /// Delivers a message later; on an `ordered` link, after those that wait already.
    pub(crate) fn wait(&self, delay: Duration, ordered: Option<(Address, Address)>, deliver: Delivery) {
        // The thread lives as long as this.
        let _sent = self.later.get_or_init(start_waiting).send(Waiting {
            at: Instant::now() + delay,
            ordered,
            deliver,
        });
    }
}

impl fmt::Debug for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faults").field("network", &self.network).finish_non_exhaustive()
    }
}

/// Starts the thread that delivers messages when they are due.
fn start_waiting() -> Sender<Waiting> {
    let (sender, new) = mpsc::channel::<Waiting>();
    thread::spawn(move || {
        let mut waiting: BinaryHeap<Reverse<Waiting>> = BinaryHeap::new();
        let mut last = BTreeMap::new();
        loop {
            let next = waiting.peek().map(|Reverse(next)| next.at.saturating_duration_since(Instant::now()));
            match new.recv_timeout(next.unwrap_or(Duration::from_secs(3600))) {
                Ok(mut message) => {
                    if let Some(link) = message.ordered {
                        let last = last.entry(link).or_insert(message.at);
                        *last = message.at.max(*last + Duration::from_micros(1));
                        message.at = *last;
                    }
                    waiting.push(Reverse(message));
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            while waiting.peek().is_some_and(|Reverse(next)| next.at <= Instant::now())
                && let Some(Reverse(due)) = waiting.pop()
            {
                (due.deliver)();
            }
        }
    });
    sender
}

impl PartialEq for Waiting {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl Eq for Waiting {}

impl PartialOrd for Waiting {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Waiting {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.at.cmp(&other.at)
    }
}
