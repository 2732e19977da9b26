//! A protocol's own program: its command line, supervisor, driver and viewer in one executable.

use std::env;
use std::ffi::OsString;

use framework::testing::Lab;
use host::shell::{Console, ExitCode, Standalone};

use super::{STARTED_AS, definition, has, on_terminal};
use crate::notices;

/// The `main` of a program with `search`, `doctor`, `explore`, `replay`, `show`, `export`, `up` and the other cluster commands.
///
/// Call it first: the program starts itself again for each search and each deployed node, so that a handler that hangs or ends
/// its process is reported with a trace.
#[must_use = "return the exit code from `main`"]
pub fn main(protocol: &dyn Lab) -> std::process::ExitCode {
    Standalone::declare(started_as(), Some(protocol.name()));
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    // A driver's `replay` is that of recorded runs.
    let replays_trace = args.first().is_some_and(|verb| verb == "replay") && !has(&args, "--run");
    if !replays_trace && let Some(code) = driver::enter(protocol) {
        return code;
    }
    on_terminal(|console| run(protocol, &args, console))
}

fn run(protocol: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let matches = match host::shell::parse(&mut definition(protocol), args) {
        Ok(matches) => matches,
        Err(error) => return console.clap(&error),
    };
    host::shell::check_workload(args, console);
    match matches.subcommand_name() {
        Some("search" | "doctor") => {
            notices::warn_if_unoptimized();
            lab::driver_of(protocol.name(), "", console)
                .map_or_else(|code| code, |this| lab::supervise(&this, args, console))
        }
        Some("explore") => {
            visualizer::run(&[&args[..1], &[protocol.name().into()], &args[1..]].concat(), console)
        }
        _ => lab::run(args, visualizer::run, console),
    }
}

/// Returns the words with which suggested commands begin.
fn started_as() -> String {
    if let Ok(words) = env::var(STARTED_AS) {
        return words;
    }
    let (Ok(package), Ok(path)) = (env::var("CARGO_PKG_NAME"), env::current_exe()) else {
        return "everyorder".to_owned();
    };
    let name = host::os::files::program_name(&path);
    let is_example = path.parent().is_some_and(|folder| folder.ends_with("examples"));
    let release = if cfg!(debug_assertions) { "" } else { " --release" };
    match (is_example, name == package) {
        (true, _) => format!("cargo run{release} --example {name} --"),
        (false, false) => format!("cargo run{release} --bin {name} --"),
        (false, true) => format!("cargo run{release} --"),
    }
}
