//! The commands for a student's copy of the handout: `choose`, `submit`, `update` and `watch`. `cargo lab` builds this program when
//! one of them is first wanted.

mod choose;
mod hints;
mod rehearsal;
mod submit;
mod update;
mod watch;

use std::env;
use std::ffi::OsString;
use std::io::{self, IsTerminal};

use clap::ArgMatches;
use host::shell::{Console, ExitCode};
use lab::Subcommand;

type Run = fn(&ArgMatches, &mut Console<'_>) -> ExitCode;

/// The definition of each command, and the function that runs it.
const COMMANDS: [Subcommand<Run>; 4] = [
    (watch::definition, watch::run),
    (submit::definition, submit::run),
    (update::definition, update::run),
    (choose::definition, choose::run),
];

fn main() -> std::process::ExitCode {
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    host::shell::on_terminal(|console| {
        console.width = trace::text::columns(io::stdout().is_terminal());
        lab::run_subcommand(&COMMANDS, &args, console, |run, matches, console| run(matches, console))
    })
    .into()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_definition_is_sound() {
        lab::with_subcommands(&super::COMMANDS).debug_assert();
    }
}
