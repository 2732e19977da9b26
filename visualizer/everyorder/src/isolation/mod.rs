//! Threads on which random numbers, hash order and `std::time` are deterministic.
//!
//! The keys of std's `HashMap` and the generator of `rand` are thread-local, and are seeded from the operating system once for each
//! thread. So a new [`Thread`] repeats them if the operating system's answers repeat. With the feature `isolation`, the program defines
//! the C functions that give those answers. A thread that has entered an [`Environment`] gets seeded bytes and a clock of its own, and all
//! other threads get the real functions.

mod environment;
#[cfg(all(test, tokio_unstable, feature = "isolation"))]
mod tests;
mod thread;

pub(crate) use environment::{
    Environment, Reads, add_reads, advance_to, in_real_time, note_progress, pass, reads_and_waits,
    set_follower, take_reads,
};
pub(crate) use thread::Thread;

cfg_select! {
    all(
        feature = "isolation",
        target_os = "linux",
        target_env = "gnu",
        target_pointer_width = "64",
        any(target_arch = "x86_64", target_arch = "aarch64"),
        not(target_feature = "crt-static"),
    ) => {
        mod interpose;
        mod waits;
        use interpose::watch;
        const IS_INTERPOSED: bool = true;
    }
    _ => {
        fn watch() {}
        const IS_INTERPOSED: bool = false;
    }
}

/// Notes in the [`Reads`] of this thread, if it is isolated, when it next reads the processor's time-stamp counter. This works on x86-64 only.
///
/// Reading the real clock or starting a process ends the watch.
pub(crate) fn watch_counter() {
    if Environment::current().is_some() {
        watch();
    }
}

/// Whether an [`Environment`] has any effect in this program.
pub(crate) const IS_ACTIVE: bool = IS_INTERPOSED;

/// Whether the feature `isolation` is on, but the platform does not allow it.
pub(crate) const IS_UNSUPPORTED: bool = cfg!(feature = "isolation") && !IS_ACTIVE;
