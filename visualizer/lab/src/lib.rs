//! The command `cargo lab`: builds the driver of a lab, starts it under a supervisor, and prints its answer.
//!
//! It is *not* the viewer. The commands that show traces are in the program `viewer`, and those of students in `student`. Each is
//! built when it is first wanted, so a search does not wait for a terminal interface to compile.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     lab::command(lab::viewer)
//! }
//! ```
//!
//! `command.rs` lists all commands, `launch.rs` builds programs of the workspace, `supervise.rs` runs them.

mod arrange;
mod cluster;
mod command;
mod coverage;
mod debug;
mod found;
mod help;
mod launch;
mod locate;
mod origin;
mod overview;
mod progress;
mod prove;
mod setup;
mod subcommands;
mod supervise;

pub use command::{Viewer, about, command, run};
pub use found::print_found;
pub use host::shell::cargo::built_program;
pub use launch::{driver_of, viewer};
pub use origin::program_of;
pub use progress::LiveLine;
pub use subcommands::{Subcommand, run_subcommand, with_subcommands};
pub use supervise::run as supervise;
pub use supervise::{listen_for_interrupts, may_build_lines};

/// The help of the argument that names a trace.
pub const TRACE_HELP: &str =
    "A saved trace of up to 32 MiB, or its name, such as `t19`; by default the newest";

/// The summary of `cargo lab prove` in the help.
pub const PROVE_ABOUT: &str = "Prove a finished solution safe in small systems; gives no points";
