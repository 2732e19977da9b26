//! The command `cargo lab prove`. `labs/<lab>/prover` is one call of [`main`]. This is not a stable interface.
//!
//! The program starts itself under a supervisor for each attempt on each system. So code that hangs or aborts, perhaps on an input that no
//! execution has, ends only that attempt.
//!
//! | File | Responsibility |
//! |---|---|
//! | `provable.rs` | what a lab supplies |
//! | `options.rs` | the command line |
//! | `series.rs` | the systems side by side, with their shares of time and memory |
//! | `decision.rs` | the attempts on one system |
//! | `attempt.rs` | one attempt, in the supervised process |
//! | `report.rs` | the text and the JSON |
#![doc(hidden)]

mod attempt;
mod decision;
mod options;
mod provable;
mod report;
mod series;

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::process::ExitCode;

pub use provable::{Arguments, Provable, System};

/// The `main` of a lab's prover. Its arguments are those after `cargo lab prove <lab>`.
pub fn main(provable: &dyn Provable) -> ExitCode {
    let args: Vec<OsString> = std::env::args_os().skip(1).collect();
    if let Some(code) = job::process::supervised(|child| attempt::answer(provable, &args, child)) {
        return code;
    }

    let code = host::shell::on_terminal(|console| {
        console.width = trace::text::columns(io::stdout().is_terminal());
        match options::parse(provable, &args) {
            Ok(request) => series::run(&request, console),
            Err(error) => console.clap(&error),
        }
    });
    code.into()
}
