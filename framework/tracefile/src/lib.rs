//! The trace format, and the few words about numbers that the engine prints.
//!
//! The engine depends on this crate and not on `trace`, which re-exports all of it. So a change to the analysis or the text of a trace
//! does not compile the engine again.

pub mod file;
pub mod numbers;
mod text;
pub mod values;

pub use file::{TraceFile, TraceFileError};
pub use text::{fit, one_line};
