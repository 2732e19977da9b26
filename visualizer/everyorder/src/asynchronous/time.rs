//! Keeps the clock of a runtime in step with the `std::time` of its isolated thread.
//!
//! Between polls, tokio's clock is paused and leads, so that it can jump to a timer. While the node's code runs, it is released and reads
//! `std::time`, which advances for code that waits.

use std::cell::{Cell, OnceCell};
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use crate::isolation::Environment;
use tokio::runtime::Handle;
use tokio::time::Instant;

thread_local! {
    /// The runtime of the node that has this isolated thread. Its code may enter another.
    static OWN: OnceCell<Handle> = const { OnceCell::new() };
    static IS_RELEASED: Cell<bool> = const { Cell::new(false) };
}

/// Ties the clock of a runtime to this thread, if that is isolated.
pub(crate) fn adopt(runtime: &Handle) {
    if Environment::current().is_some() && OWN.with(|own| own.set(runtime.clone())).is_ok() {
        crate::isolation::set_follower(follow);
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
        if !IS_RELEASED.replace(true) {
            tokio::time::resume();
        }
    });
}

/// Pauses a clock that was released. Timers that have become due are left to the next event, or a slow periodic task would never end this one.
pub(crate) fn pause() {
    // Otherwise the next read might advance the clock.
    crate::isolation::note_progress();
    if IS_RELEASED.take() {
        in_own(tokio::time::pause);
    }
}

/// Advances the clock of the current runtime. It then looks for due timers before it parks.
pub(crate) fn advance(time: Duration) {
    let _yields = pin!(tokio::time::advance(time)).poll(&mut Context::from_waker(Waker::noop()));
    synchronize();
}

/// Advances the clock between two polls. The tasks of an isolated node may take time, and after [`advance`] the timers that become due
/// meanwhile would fire in the same event. So its clock follows `std::time` instead.
pub(crate) fn pass(time: Duration) {
    let Some(environment) = Environment::current() else { return advance(time) };
    release();
    crate::isolation::advance_to(environment.now() + time);
    pause();
}

/// Makes a paused clock catch up with `std::time`.
fn follow(time: Duration) {
    if !IS_RELEASED.get() {
        in_own(|| advance(time));
    }
}

/// Makes `std::time` catch up with the current runtime.
pub(crate) fn synchronize() {
    if let Some(environment) = Environment::current() {
        let lead = Instant::now().into_std().saturating_duration_since(std::time::Instant::now());
        crate::isolation::advance_to(environment.now() + lead);
    }
}

/// The loops since all tasks last waited. A loop of `.await`s that are ready, such as `sleep(0)`, yields only when tokio's budget of 128 is
/// spent, so it shows as polls with many reads of the clock.
#[derive(Default)]
pub(crate) struct Loops {
    reads: u64,
    sleeps: u64,
}

impl Loops {
    const BUDGET: u64 = 128;
    const MANY: u64 = 12;
    const READS_PER_STEP: u64 = 1_000;
    const SLEEPS_MAX: u64 = 10_000;

    /// Pauses the clock after a poll, and advances it for a loop that reads it, as isolation does within one poll.
    pub(crate) fn end_poll(&mut self) {
        let ((reads, sleeps), steps) =
            (crate::isolation::reads_and_waits(), self.reads / Self::READS_PER_STEP);
        pause();
        // A single poll that sleeps more often has waited for something, and has got it.
        self.sleeps += sleeps.min(Self::BUDGET);
        if sleeps == 0 && (Self::MANY..Self::READS_PER_STEP).contains(&reads) {
            self.reads += reads;
        }
        if self.reads / Self::READS_PER_STEP > steps {
            advance(Duration::from_millis((steps / 64).clamp(1, 32).pow(4)));
        }
    }

    /// Returns whether a task keeps falling behind its own timer.
    pub(crate) fn is_overloaded(&self) -> bool {
        self.sleeps > Self::SLEEPS_MAX
    }
}
