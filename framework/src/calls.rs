//! The source locations of a handler's effects. They are collected only on request, and are never part of a state.

use std::cell::RefCell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::address::Address;

/// A method of [`Context`](crate::Context) that a handler called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Call {
    /// A send, with its receiver.
    Send(Address),
    /// A timer.
    SetTimer,
    /// A write of the durable state.
    Persist,
}

/// Calls with their source locations, in order.
pub type Calls = Vec<(Call, &'static Location<'static>)>;

/// Whether any thread has collected calls. Until then, an effect costs one load and no thread-local access.
static USED: AtomicBool = AtomicBool::new(false);

thread_local! {
    static CALLS: RefCell<Option<Calls>> = const { RefCell::new(None) };
}

/// Runs a function that does not unwind, and returns the calls that handlers made on this thread meanwhile.
pub fn collect_calls<R>(run: impl FnOnce() -> R) -> (R, Calls) {
    USED.store(true, Ordering::Relaxed);
    let outer = CALLS.replace(Some(Vec::new()));
    let result = run();
    (result, CALLS.replace(outer).unwrap_or_default())
}

/// Returns the number of calls collected so far.
pub(crate) fn count() -> usize {
    CALLS.with_borrow(|calls| calls.as_ref().map_or(0, Vec::len))
}

/// Forgets the calls after the first `count`, whose effects were rolled back.
pub(crate) fn truncate(count: usize) {
    CALLS.with_borrow_mut(|calls| calls.iter_mut().for_each(|calls| calls.truncate(count)));
}

#[inline]
#[track_caller]
pub(crate) fn note(call: Call) {
    if USED.load(Ordering::Relaxed) {
        push(call, Location::caller());
    }
}

/// Notes the calls of a handler that does not use a [`Context`](crate::Context).
#[doc(hidden)]
pub fn note_calls(calls: Calls) {
    calls.into_iter().for_each(|(call, location)| push(call, location));
}

#[cold]
fn push(call: Call, location: &'static Location<'static>) {
    CALLS.with_borrow_mut(|calls| calls.as_mut().map(|calls| calls.push((call, location))));
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Context;
    use crate::testing::Embedding;

    #[test]
    fn every_effect_has_the_line_of_its_caller() {
        let own = Address::server(1);
        let mut ctx: Context<u8, u8> = Context::new(own);
        let first = line!() + 2;
        let ((), calls) = collect_calls(|| {
            ctx.persist(1);
            ctx.broadcast(&[own], &2);
            ctx.embed(Embedding::new(|m: u8| m, |t| t), |inner| inner.set_timer(3, Duration::ZERO));
        });
        let lines: Vec<_> = calls.iter().map(|(call, at)| (*call, at.line() - first)).collect();
        assert_eq!(lines, [(Call::Persist, 0), (Call::Send(own), 1), (Call::SetTimer, 2)]);
    }
}
