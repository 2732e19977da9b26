//! `cargo lab setup`: compiles everything that the labs need, so that later commands compile only the student's code.

use std::time::Instant;

use clap::ArgMatches;
use host::shell::{Console, ExitCode, Workspace, cargo};
use trace::explainer::counters;

use crate::launch::packages::Packages;
use crate::launch::{self, PROFILE};

/// The programs that all labs share.
const PROGRAMS: [&str; 2] = ["viewer", "student"];

pub(crate) fn run(_: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    set_up(console).unwrap_or_else(|code| code)
}

fn set_up(console: &mut Console<'_>) -> Result<ExitCode, ExitCode> {
    let began = Instant::now();
    let workspace = launch::own_workspace(console)?;
    let packages = Packages::read(&workspace, console)?;
    let _closed = writeln!(console.err, "This takes some minutes, and is needed only once.");

    // Suites and programs are built apart, as by their own commands, so that cargo chooses the same features.
    let _closed = writeln!(console.err, "1 of 3: the tests");
    let has_suites = build(&workspace, "--test", packages.suites(), console)?;
    let _closed = writeln!(console.err, "2 of 3: the commands");
    let has_programs = build(&workspace, "--bin", [&PROGRAMS[..], &packages.programs()].concat(), console)?;
    let _closed = writeln!(console.err, "3 of 3: the program that finds the lines of a failure");
    counters::reader(&workspace.root).map_err(|(code, problem)| {
        console.error(problem);
        code
    })?;

    if !(has_suites && has_programs) {
        console.error("some code does not compile, and `cargo check` shows why; everything else is ready, so you need not set up again");
        return Err(ExitCode::DoesNotCompile);
    }
    let seconds = began.elapsed().as_secs();
    let written = console.print(&[format!("Ready after {} min {} s.", seconds / 60, seconds % 60)]);
    Ok(console.written(written, ExitCode::Success))
}

/// Builds the targets of one kind that compile, and returns whether all do.
fn build(
    workspace: &Workspace,
    kind: &str,
    names: Vec<&str>,
    console: &mut Console<'_>,
) -> Result<bool, ExitCode> {
    let mut command = cargo::command(&workspace.root);
    command.args(["build", "--keep-going"]).args(PROFILE);
    command.args(names.into_iter().flat_map(|name| [kind, name]));
    let status = command.status().map_err(|error| {
        console.error(format_args!("cannot start cargo: {error}"));
        ExitCode::Internal
    })?;
    Ok(status.success())
}
