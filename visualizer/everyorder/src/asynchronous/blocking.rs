//! Runs blocking closures one at a time and only on request, so that they never race with tasks.
//!
//! The runtime has at most one blocking thread, which exists exactly while closures are queued. Its hooks hold it at a gate before each
//! closure.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use crate::isolation::{Environment, Reads};
use framework::testing::guard::{self, Panic, UNSUPPORTED};
use tokio::runtime::{Builder, Handle};

use crate::asynchronous::executor::lock;

/// The time that a closure may take, really and on its clock. It is below the engine's default limit for a handler.
const PATIENCE: Duration = Duration::from_secs(2);

/// The same once a closure of the node has been stuck. The engine repeats a failed handler many times.
const HASTE: Duration = Duration::from_millis(200);

thread_local! {
    static IS_BLOCKING: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Position {
    #[default]
    Closed,
    Open,
    /// Open for good.
    Removed,
}

#[derive(Default)]
struct State {
    position: Position,
    closures: u64,
    /// The environment of the next closure, if the node is isolated.
    environment: Option<Environment>,
    panic: Option<Panic>,
    /// The time that the last closure has taken on its clock, and what else it has read.
    taken: Duration,
    reads: Reads,
}

#[derive(Default)]
pub(crate) struct Gate {
    state: Mutex<State>,
    changed: Condvar,
}

impl Gate {
    pub(crate) fn install(builder: &mut Builder) -> Arc<Self> {
        let gate = Arc::<Self>::default();
        let [first, next, last] = [&gate; 3].map(Arc::clone);
        builder
            .max_blocking_threads(1)
            .thread_keep_alive(Duration::ZERO)
            .on_thread_start(move || {
                IS_BLOCKING.set(true);
                guard::adopt_thread();
                first.pass();
            })
            .on_task_terminate(move |_| {
                if IS_BLOCKING.get() && Handle::current().metrics().blocking_queue_depth() > 0 {
                    next.close();
                    next.pass();
                }
            })
            .on_thread_stop(move || last.close());
        gate
    }

    /// Runs the oldest closure, and returns its panic.
    pub(crate) fn run_one(&self, was_stuck: &AtomicBool) -> Option<Panic> {
        let patience = if was_stuck.load(Ordering::Relaxed) { HASTE } else { PATIENCE };
        let mut state = lock(&self.state);
        state.closures += 1;
        state.environment = Environment::current().map(|own| own.child(state.closures));
        state.position = Position::Open;
        self.changed.notify_all();
        let waited = crate::isolation::in_real_time(|| {
            self.changed.wait_timeout_while(state, patience, |state| state.position == Position::Open)
        });
        crate::isolation::watch_counter();
        let (mut state, wait) = waited.unwrap_or_else(PoisonError::into_inner);
        crate::isolation::add_reads(state.reads);
        if wait.timed_out() || state.taken >= PATIENCE {
            was_stuck.fetch_or(wait.timed_out(), Ordering::Relaxed);
            let text = format!(
                "{UNSUPPORTED}a blocking closure has not returned for {PATIENCE:?}. No task and no other closure runs meanwhile; \
                 if it waits for one or for the clock, make it a task"
            );
            return Some(Panic { text });
        }
        crate::isolation::pass(state.taken);
        state.panic.take()
    }

    /// Lets the thread of a node that is dropped run to its end.
    pub(crate) fn remove(&self) {
        let mut state = lock(&self.state);
        (state.position, state.environment) =
            (Position::Removed, Environment::current().map(|own| own.child(0)));
        self.changed.notify_all();
    }

    fn pass(&self) {
        let waited = self.changed.wait_while(lock(&self.state), |state| state.position == Position::Closed);
        if let Some(environment) = waited.unwrap_or_else(PoisonError::into_inner).environment {
            environment.enter();
            crate::isolation::watch_counter();
        }
    }

    fn close(&self) {
        let mut state = lock(&self.state);
        state.panic = guard::take_swallowed();
        let times = state.environment.zip(Environment::current());
        let taken = times.map_or(Duration::ZERO, |(began, ended)| ended.now().saturating_sub(began.now()));
        // tokio's own wait for more work takes a nanosecond.
        state.taken = if taken.as_micros() == 0 { Duration::ZERO } else { taken };
        state.reads = crate::isolation::take_reads();
        if state.position == Position::Open {
            state.position = Position::Closed;
        }
        self.changed.notify_all();
    }
}
