//! The command line of a program to which `cargo lab` passes some commands, from that program's table.

use std::ffi::OsString;

use clap::{ArgMatches, Command};
use host::shell::{Console, ExitCode};

/// The definition of a command, and what runs it.
pub type Subcommand<R> = (fn() -> Command, R);

/// Returns the command line with the commands of a table.
pub fn with_subcommands<R>(table: &[Subcommand<R>]) -> Command {
    Command::new("lab")
        .bin_name(host::shell::program())
        .no_binary_name(true)
        .max_term_width(100)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands(table.iter().map(|(definition, _)| definition()))
}

/// Parses the arguments, and calls `run` with the table's entry for the command that the first one names.
pub fn run_subcommand<R>(
    table: &[Subcommand<R>],
    args: &[OsString],
    console: &mut Console<'_>,
    run: impl FnOnce(&R, &ArgMatches, &mut Console<'_>) -> ExitCode,
) -> ExitCode {
    let matches = match host::shell::parse(&mut with_subcommands(table), args) {
        Ok(matches) => matches,
        Err(error) => return console.clap(&error),
    };

    let (name, matches) = matches.subcommand().expect("a command is required");
    let (_, entry) =
        table.iter().find(|(definition, _)| definition().get_name() == name).expect("it is in the table");
    run(entry, matches, console)
}
