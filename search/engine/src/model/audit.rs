//! The switches for the slow checks of the engine: of its caches against [the model's rule](framework::model::enabled), and of its proofs.

use std::cell::Cell;

thread_local! {
    static IS_ON: Cell<bool> = const { Cell::new(false) };
    static CERTIFIES: Cell<bool> = const { Cell::new(false) };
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

/// Makes all reduced searches that this thread begins later check their proofs with independent code, and panic at a flaw instead of
/// falling back to a plain search. It is meant for the engine's own tests.
pub fn certify_proofs() {
    CERTIFIES.set(true);
}

pub(crate) fn certifies() -> bool {
    CERTIFIES.get()
}

/// Returns a function that gives another thread the switches of this one.
pub(crate) fn inheritance() -> impl FnOnce() {
    let is_on = is_on();
    let certifies = certifies();
    move || {
        IS_ON.set(is_on);
        CERTIFIES.set(certifies);
    }
}
