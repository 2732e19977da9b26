//! The environment of a command: its exit code, its output, the workspace, and commands that can be copied.
//!
//! ```
//! use host::shell::{Console, ExitCode};
//!
//! let (mut out, mut err) = (Vec::new(), Vec::new());
//! let mut console = Console::buffered(&mut out, &mut err, "/home/ann/labs".into());
//! let code = console.print(&["81 states"]).map_or(ExitCode::Internal, |()| ExitCode::Success);
//! assert_eq!((code.number(), out.as_slice()), (0, &b"81 states\n"[..]));
//! ```

mod answer;
pub mod cargo;
mod console;
mod exit_code;
mod guess;
mod program;
mod quoting;
mod reminder;
mod traces;
mod workload;
mod workspace;

pub use answer::{Answer, SearchAnswer};
pub use console::{Console, on_terminal};
pub use exit_code::ExitCode;
pub use guess::parse;
pub use program::{Standalone, command, program};
pub use quoting::{line, quoted};
pub use reminder::Reminder;
pub use workload::check_workload;
pub use workspace::{Workspace, WorkspaceError};

/// The reason why a command fails, with its exit code.
pub type Problem = (ExitCode, String);

/// The key of `--links` among a lab's own options, with which a trace builds its system again. No lab's option has dashes in front.
pub const LINKS_OPTION: &str = "--links";

/// The key of `--drift`, like [`LINKS_OPTION`].
pub const DRIFT_OPTION: &str = "--drift";
