//! Lists the handlers that run at the moment, for a supervisor on another thread.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use framework::Address;
use framework::testing::Event;

/// A handler that has not returned yet.
#[derive(Clone, Debug)]
pub struct RunningHandler {
    /// The node.
    pub node: Address,
    /// The event that it handles; `None` for `init`.
    pub event: Option<Event>,
    since: Instant,
}

impl RunningHandler {
    /// The handler and its input: `on_message(RequestVote)`, or `init`.
    pub fn handler(&self) -> String {
        self.event.as_ref().map_or_else(|| "init".to_owned(), Event::handler)
    }

    /// The real time since it started.
    pub fn elapsed(&self) -> Duration {
        self.since.elapsed()
    }
}

impl fmt::Display for RunningHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.handler(), self.node)
    }
}

/// A callback that gets every handler before it runs, and `None` after it, on the same thread. A process that may end
/// in a handler can record there what it is doing. A panic before a handler counts as that of the handler, which does not run.
#[derive(Clone)]
pub struct Observer(Arc<Observe>);

type Observe = dyn Fn(Option<&RunningHandler>) + Send + Sync;

impl Observer {
    /// Calls `observe`.
    pub fn new(observe: impl Fn(Option<&RunningHandler>) + Send + Sync + 'static) -> Self {
        Self(Arc::new(observe))
    }
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer")
    }
}

/// The handlers of a run that have not returned. It can be read from any thread; a simulated run has at most one.
#[derive(Clone, Debug, Default)]
pub struct Running {
    handlers: Arc<Mutex<Vec<RunningHandler>>>,
    observer: Option<Observer>,
    is_stopped: Arc<AtomicBool>,
}

impl Running {
    pub(crate) fn observed(observer: Option<Observer>) -> Self {
        Self { observer, ..Self::default() }
    }

    /// Ends a run that takes too long: it fails after the next event, as one with too many events.
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Relaxed)
    }

    /// The handlers that run now.
    pub fn handlers(&self) -> Vec<RunningHandler> {
        self.handlers.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn enter(&self, node: Address, event: Option<&Event>) {
        let handler = RunningHandler { node, event: event.cloned(), since: Instant::now() };
        if let Some(Observer(observe)) = &self.observer {
            observe(Some(&handler));
        }
        self.handlers.lock().unwrap_or_else(PoisonError::into_inner).push(handler);
    }

    pub(crate) fn leave(&self, node: Address) {
        self.handlers.lock().unwrap_or_else(PoisonError::into_inner).retain(|handler| handler.node != node);
        if let Some(Observer(observe)) = &self.observer {
            observe(None);
        }
    }
}
