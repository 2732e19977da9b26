//! The command line that the installed command and a protocol's own program share.

pub(crate) mod installed;
mod new;
pub(crate) mod program;
mod project;
mod source;

use std::ffi::OsString;
use std::io::{self, IsTerminal};

use clap::builder::Resettable;
use clap::{Arg, Command};
use framework::testing::Lab;
use host::shell::{Console, ExitCode};

/// The variable in which the installed command tells a project's program what the user typed to start it.
const STARTED_AS: &str = "EVERYORDER_STARTED_AS";

fn definition(protocol: &dyn Lab) -> Command {
    let viewer = visualizer::definition();
    let of_viewer = |name: &str| viewer.find_subcommand(name).expect("the viewer has this command").clone();
    let explore = of_viewer("explore");
    let view: Vec<_> = explore.get_arguments().filter(|arg| !arg.is_positional()).collect();
    let without_processes =
        |arg: Arg| if matches!(arg.get_long(), Some("processes" | "hosts")) { arg.hide(true) } else { arg };
    let of_driver = driver::definitions(protocol).into_iter().map(|command| match command.get_name() {
        "search" => command.about("Search the protocol's states for violations").mut_args(without_processes),
        "doctor" => command.about("Find nondeterminism and state explosion").mut_args(without_processes),
        "explore" => command
            .about("Run the protocol one event at a time")
            .args(view.clone())
            .after_help(Resettable::Reset),
        "up" => command.about("Run the nodes on this machine, each in a process with its own disk"),
        _ => command,
    });
    let of_traces =
        [of_viewer("show").about("Step through a saved trace"), of_viewer("replay"), of_viewer("export")];
    Command::new("everyorder")
        .bin_name(host::shell::program())
        .no_binary_name(true)
        .version(env!("CARGO_PKG_VERSION"))
        .about(protocol.about())
        .max_term_width(100)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands(of_driver)
        .subcommands(of_traces.map(|command| command.display_order(2)))
        .subcommand(Command::new("schema").about("Print the JSON Schema of trace files"))
}

fn on_terminal(run: impl FnOnce(&mut Console<'_>) -> ExitCode) -> std::process::ExitCode {
    let code = host::shell::on_terminal(|console| {
        console.width = trace::text::columns(io::stdout().is_terminal());
        run(console)
    });
    code.into()
}

/// Whether the arguments have an option, with or without a value.
fn has(args: &[OsString], option: &str) -> bool {
    args.iter()
        .take_while(|arg| *arg != "--")
        .any(|arg| arg.to_string_lossy().split('=').next() == Some(option))
}
