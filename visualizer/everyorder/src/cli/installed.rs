//! The installed command. It needs cargo only for the commands that run a project's protocol.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, ArgMatches, Command, value_parser};
use clap_complete::Shell;
use host::shell::{Console, ExitCode, Standalone};
use models::paxos;

use super::{has, new, on_terminal, project};
use crate::model::Model;
use crate::protocol::Protocol;

/// Stands in for a project's protocol in help and completions.
const ANY: Protocol = Protocol::new("protocol", |_| Ok(Model::new()));

/// The commands that build the project.
const OF_PROJECT: [&str; 6] = ["search", "doctor", "explore", "replay", "up", "serve"];

/// The `main` of the installed command.
#[doc(hidden)]
pub fn installed_main() -> std::process::ExitCode {
    Standalone::declare("everyorder".to_owned(), None);
    on_terminal(|console| run(&env::args_os().skip(1).collect::<Vec<_>>(), console))
}

fn definition() -> Command {
    let trace = Arg::new("trace").long("trace").value_name("FILE").value_parser(value_parser!(PathBuf));
    let demo = Command::new("demo").about("Find a classic bug in Paxos; nothing to set up");
    let shell = Arg::new("shell").value_name("SHELL").required(true).value_parser(value_parser!(Shell));
    super::definition(&ANY)
        .args(project::options())
        .after_help("In a project, `cargo run -- COMMAND --help` also lists the protocol's own options.")
        .subcommand(
            demo.display_order(0)
                .arg(trace.help("The path of the trace, instead of `target/traces/demo.json`")),
        )
        .subcommand(new::definition().display_order(0))
        .subcommand(Command::new("completions").about("Print the completion script of a shell").arg(shell))
}

fn run(all: &[OsString], console: &mut Console<'_>) -> ExitCode {
    // Only the project's program can parse its commands, since a protocol has options of its own.
    let outer = Command::new("everyorder").no_binary_name(true).args(project::options());
    let mut args = all;
    if let Ok(build) = outer.allow_external_subcommands(true).try_get_matches_from(all)
        && let Some((verb, rest)) = build.subcommand()
    {
        args = &all[all.len() - rest.get_many::<OsString>("").unwrap_or_default().len() - 1..];
        let is_help = has(args, "--help") || has(args, "-h");
        // These use the copy of the program in the cluster's folder, so they work while the project does not compile.
        let is_of_cluster = match verb {
            "ask" | "status" | "down" => has(&args[..args.len() - 1], "--dir") && !is_help,
            "replay" => has(args, "--run"),
            _ => false,
        };
        if is_of_cluster {
            return lab::run(args, visualizer::run, console);
        }
        if OF_PROJECT.contains(&verb) {
            if !is_help {
                return project::run(&build, args, console);
            }
            return run(&["help".into(), verb.into()], console);
        }
    }
    let matches = match host::shell::parse(&mut definition(), all) {
        Ok(matches) => matches,
        Err(error) => return console.clap(&error),
    };
    match matches.subcommand() {
        Some(("new", matches)) => new::run(matches, console),
        Some(("demo", matches)) => {
            demo().print(matches.get_one("trace").cloned(), &[paxos::promises_are_kept()], console)
        }
        Some(("completions", matches)) => completions(matches, console),
        _ => lab::run(args, visualizer::run, console),
    }
}

fn completions(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    let shell: Shell = *matches.get_one("shell").expect("it is required");
    // The generator would panic on a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut definition(), "everyorder", &mut script);
    let written = console.out.write_all(&script);
    console.written(written, ExitCode::Success)
}

fn demo() -> driver::Demo {
    driver::Demo::of_paxos("everyorder demo", &["everyorder new lock"], paxos::demo())
}
