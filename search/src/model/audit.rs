//! The switch for checking the engine's caches of enabled events against [the model's rule](framework::model::enabled).

use std::sync::atomic::{AtomicBool, Ordering};

static IS_ON: AtomicBool = AtomicBool::new(false);

/// Makes all later searches of this process compare their cached events with the model's rule in every state, and panic if they differ.
/// It is meant for the engine's own tests, and is slow.
pub fn audit_enabled_events() {
    IS_ON.store(true, Ordering::Relaxed);
}

/// Returns whether a search that begins now is audited.
pub(crate) fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}
