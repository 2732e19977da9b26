//! Traces: one path through a system, with everything needed to show it without the lab's code.
//!
//! A [`TraceFile`] holds the events, the values of all nodes after each event, and the truth of every predicate. The [`model`]
//! answers the questions of viewers and exporters, and [`text`] is the short text under a failure.
//!
//! This crate does *not* run handlers and does not search: the crate `search` records traces, and the viewer shows them.
//!
//! # The smallest example
//!
//! ```
//! use trace::text::{self, Layout};
//!
//! let trace = trace::sample::violated();
//! let lines = text::lines(&trace, &Layout::default());
//! assert_eq!(lines[0], "violated invariant; expected: texts are kept; but: client1 wrote from-1, but server1 has from-2");
//! assert_eq!(lines[1], "5 events lead there (minimized from 7):");
//! ```
//!
//! # Where to read next
//!
//! - [`mod@file`]: the format; [`TraceFile::SCHEMA`] describes it for other programs. [`values`]: how it stores values.
//! - [`model`]: causes, differences, blame and diagrams, as rows and facts without a screen.
//! - [`code`]: the source locations of events.
//! - [`question`]: the questions of a viewer to a process that has the lab's code.

pub mod code;
pub mod explainer;
pub mod model;
pub mod question;
pub mod sample;
pub mod text;
pub use model::Model;
pub use tracefile::{TraceFile, TraceFileError, file, numbers, values};
