//! Keeps the clock of a runtime in step with the `std::time` of its isolated thread.
//!
//! Between polls, tokio's clock is paused and leads, so that it can jump to a timer. While the node's code runs, it is released and reads
//! `std::time`, which advances for code that waits.

use std::cell::{Cell, OnceCell};
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use isolation::Environment;
use tokio::runtime::Handle;
use tokio::time::Instant;

thread_local! {
    /// The runtime of the node that has this isolated thread. Its code may enter another.
    static OWN: OnceCell<Handle> = const { OnceCell::new() };
    /// The time at which its clock was released, until it is paused again.
    static RELEASED: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Ties the clock of a runtime to this thread, if that is isolated.
pub(crate) fn adopt(runtime: &Handle) {
    if Environment::current().is_some() && OWN.with(|own| own.set(runtime.clone())).is_ok() {
        isolation::set_follower(follow);
    }
}

/// Calls a function within the node's runtime, unless the thread has none or is ending.
fn in_own(act: impl FnOnce()) {
    if let Ok(Some(own)) = OWN.try_with(|own| own.get().cloned())
        && !Handle::try_current().is_err_and(|error| error.is_thread_local_destroyed())
    {
        let _context = own.enter();
        act();
    }
}

/// Lets the clock of an isolated node read `std::time`.
pub(crate) fn release() {
    in_own(|| {
        if RELEASED.replace(Environment::current().map(Environment::now)).is_none() {
            tokio::time::resume();
        }
    });
}

/// Pauses a clock that was released.
pub(crate) fn pause() {
    // Otherwise the next read might advance the clock.
    isolation::note_progress();
    if let Some(released) = RELEASED.take() {
        in_own(tokio::time::pause);
        if Environment::current().is_some_and(|environment| environment.now() > released) {
            follow(Duration::ZERO);
        }
    }
}

/// Advances the clock of the current runtime. It then looks for due timers before it parks.
pub(crate) fn advance(time: Duration) {
    let _yields = pin!(tokio::time::advance(time)).poll(&mut Context::from_waker(Waker::noop()));
    synchronize();
}

/// Makes a paused clock catch up with `std::time`.
fn follow(time: Duration) {
    if RELEASED.get().is_none() {
        in_own(|| advance(time));
    }
}

/// Makes `std::time` catch up with the current runtime.
pub(crate) fn synchronize() {
    if let Some(environment) = Environment::current() {
        let lead = Instant::now().into_std().saturating_duration_since(std::time::Instant::now());
        isolation::advance_to(environment.now() + lead);
    }
}
