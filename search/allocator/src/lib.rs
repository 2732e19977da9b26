//! `use allocator as _;` replaces glibc's `malloc` by `mimalloc` in a program. Walks and runs copy nodes and messages all the time.
//!
//! The linker makes the replacement. A `#[global_allocator]` would conflict with one that a lab or a suite declares.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
use mimalloc as _;
