//! The commands for clusters, whose work is done by the program of the lab: it takes the place of this process.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, Command, value_parser};
use shell::{Console, ExitCode};

use crate::{help, launch};

/// The program of a running cluster, in its folder.
const PROGRAM: &str = "program";

/// The commands that begin with the name of a lab.
const OF_LAB: [(&str, &str); 3] = [
    ("up", "Run the nodes of a lab on this machine, each as a process with its own disk"),
    ("serve", "Run one node of a cluster of several machines"),
    ("backup", "Make a backup from the folder of one stopped server"),
];

/// The commands for a cluster that was started.
const OF_CLUSTER: [(&str, &str); 4] = [
    ("ask", "Send commands to a cluster, and print the responses"),
    ("member", "List or change the members of a group"),
    ("status", "Show the state of each node of a cluster"),
    ("down", "Stop the nodes of a cluster"),
];

/// The command for a run that was recorded: with `--run`, `replay` takes the folder of a cluster, not a trace.
const OF_RUN: (&str, &str) = ("replay", "--run");

/// The definitions, for `cargo lab --help`. The options of a command are those of the lab's program.
pub(crate) fn definitions() -> impl Iterator<Item = Command> {
    let dir =
        || Arg::new("dir").long("dir").value_name("DIR").required(true).value_parser(value_parser!(PathBuf));
    let of_lab = OF_LAB.map(|(name, about)| {
        Command::new(name)
            .about(about)
            .override_usage(format!("cargo lab {name} <LAB> --dir <DIR> [OPTIONS]"))
            .after_help(format!("The options are those of `cargo lab {name} <lab> --help`."))
            .arg(
                Arg::new("lab").value_name("LAB").required(true).help("The lab; `cargo lab list` lists them"),
            )
    });
    let of_cluster = OF_CLUSTER.map(|(name, about)| {
        Command::new(name)
            .about(about)
            .override_usage(format!("cargo lab {name} --dir <DIR> [OPTIONS]"))
            .after_help(format!("The options are those of `cargo lab {name} --dir <DIR> --help`."))
            .arg(dir().help("The folder that was given to `cargo lab up`"))
    });
    of_lab.into_iter().chain(of_cluster)
}

/// Runs the command in the arguments, if it is one of these and complete.
pub(crate) fn run(args: &[OsString], console: &mut Console<'_>) -> Option<ExitCode> {
    let (word, rest) = args.split_first()?;
    let is = |(name, _): &(&str, &str)| word == name;
    if OF_LAB.iter().any(is) {
        let (lab, rest) = rest.split_first()?;
        let lab = lab.to_str().filter(|lab| !lab.starts_with('-'))?;
        let args: Vec<OsString> = std::iter::once(word).chain(rest).cloned().collect();
        if help::is_asked(rest) && !launch::is_driver_given() {
            return Some(help::of_driver(lab, &args, console));
        }
        return Some(
            console
                .require_unix("a cluster")
                .and_then(|()| launch::driver_of(lab, "", console))
                .map_or_else(|code| code, |driver| launch::become_program(&driver, &args, console)),
        );
    }
    let option = if word == OF_RUN.0 {
        OF_RUN.1
    } else if OF_CLUSTER.iter().any(is) {
        "--dir"
    } else {
        return None;
    };
    let folder = folder(rest, option)?;
    if let Err(code) = console.require_unix("a cluster") {
        return Some(code);
    }

    let program = folder.join(PROGRAM);
    if !program.is_file() {
        let folder = folder.display();
        console.error(format_args!(
            "no cluster was started in `{folder}`; `{} --dir {folder}` starts one",
            shell::command("up", "<lab>")
        ));
        return Some(ExitCode::NotRunning);
    }
    Some(launch::become_program(&program, args, console))
}

/// The value of the option that names the folder.
fn folder(args: &[OsString], option: &str) -> Option<PathBuf> {
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        if arg == option {
            return args.next().map(PathBuf::from);
        }
        if let Some(folder) = arg.to_str().and_then(|arg| arg.strip_prefix(option)?.strip_prefix('=')) {
            return Some(folder.into());
        }
    }
    None
}
