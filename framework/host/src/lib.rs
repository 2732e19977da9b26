//! The machine on which the tools run.
//!
//! - [`os`] has the calls that differ between platforms, and [`counters`] the compiler flags.
//! - [`read_text`] reads files as people save them, and [`output`] has the rule for writing files.
//! - [`shell`] has what a command needs: exit codes, the console, the workspace and cargo.
//! - [`supervisor`] runs code that may crash or hang in a process of its own.
//! - [`formulas`] puts the names of combined predicates into words.

pub mod counters;
pub mod formulas;
pub mod os;
pub mod output;
pub mod shell;
pub mod supervisor;
mod text;

pub use text::{TODO, after_todo, decode, printable, read_all, read_lossy, read_text, text};

/// The environment in which a program on `mimalloc` keeps to a memory limit.
///
/// By default, freed memory stays resident for another second, so that a search which has just spilled seems to be past its limit.
/// And the first allocation reserves 1 GiB of address space, which may leave none for threads.
pub const ALLOCATOR_VARIABLES: [(&str, &str); 2] =
    [("MIMALLOC_PURGE_DELAY", "0"), ("MIMALLOC_ARENA_RESERVE", "32MiB")];
