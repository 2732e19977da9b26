//! The switch for checking the engine's caches of enabled events against [the model's rule](framework::model::enabled).

use std::cell::Cell;

thread_local! {
    static IS_ON: Cell<bool> = const { Cell::new(false) };
}

/// Makes all searches that this thread begins later compare their cached events with the model's rule in every state, and panic if they
/// differ. It is meant for the engine's own tests, and is slow, so it spares the tests that run beside the caller.
pub fn audit_enabled_events() {
    IS_ON.set(true);
}

/// Returns whether a search that begins now is audited.
pub(crate) fn is_on() -> bool {
    IS_ON.get()
}
