//! The connection to a child process: lines go to its standard input, and one answer comes back apart from its output.
//!
//! On Unix that input is a socket, which also carries the answer, and which has no name under which it could be opened again. On Windows
//! it is a pipe, and the answer is in a *spool* file. Tested code could replace that, which is one reason why grading needs Unix.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use unix::{Channel, answer, take_input};
#[cfg(windows)]
pub use windows::{Channel, answer, take_input};

/// Reads an answer. Returns `None` if it is invalid.
pub type Parser = Box<dyn FnOnce(&mut dyn std::io::BufRead) -> Option<Vec<u8>> + Send>;
