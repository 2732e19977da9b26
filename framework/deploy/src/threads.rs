//! Threads that may run handlers.

use std::thread::{self, JoinHandle};

/// The stack of a thread that may let a node work: that of the main thread on most systems, for which handlers are written.
const STACK: usize = 8 << 20;

/// Starts a thread that may let a node work.
pub(crate) fn spawn(work: impl FnOnce() + Send + 'static) -> JoinHandle<()> {
    let thread = thread::Builder::new().stack_size(STACK).spawn(work);
    thread.expect("a node has few threads")
}
