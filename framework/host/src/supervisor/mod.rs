//! Runs a search in a separate process, so that code that ends its process leads to a verdict with a trace.
//!
//! A [`Supervisor`] starts a command, usually this same program with the same arguments. That process first calls
//! [`Child::enter`], then searches, and sends its result with [`Child::finish`]. If it hangs or ends without a result,
//! the supervisor finds the code that ran in the [journal](Journal). It starts the process again, with one thread and a
//! list of code that must not run, until there is a result: a verdict with the fatal event and the trace that leads
//! there.
//!
//! The plan and the request to end reach the process through its standard input, which on Unix is a socket. The result comes
//! back on it, after a word that is new every time and that only the plan contains. So no output of student code, no
//! exit code and no file is mistaken for a result: a socket has no name under which it can be opened again, not even in
//! `/proc/self/fd`. This is **not** a sandbox. Malicious code can read and write whatever its user can; on Linux that
//! includes the memory of its own process, as `/proc/self/mem`, unless the process gave up that right.
//!
//! The process has its own process group, which is killed at the end. When the supervisor is gone, the standard input
//! ends, and the process kills its group itself.

mod capture;
mod child;
mod death;
mod journal;
mod memory;
mod output;
mod parent;
mod plan;
mod progress;
mod stopwatch;
mod supervision;

pub use capture::Capture;
pub use child::Child;
pub use death::{Cause, Death};
pub use journal::{Journal, Noted};
pub(crate) use memory::limit_memory;
pub use memory::{default_limit, limit_of_machine, limit_of_process, resident};
pub use output::Output;
pub use parent::{Supervised, Supervisor, address_space, limit_memory_of_search};
pub use progress::{CancelToken, Progress, ProgressCallback};
pub use stopwatch::Stopwatch;
pub use supervision::{Activity, FatalInput, Note, Supervision, digest_of_text};
