//! The commands for clusters, whose work is done by the program of the lab: it takes the place of this process.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, Command, value_parser};
use host::shell::{Console, ExitCode};

use crate::launch::{self, Clusters};

/// The program of a running cluster, in its folder.
const PROGRAM: &str = "program";

/// Adds the usage of a command that names a lab. Its options are those of the lab's program.
pub(crate) fn options_of_lab(command: Command, name: &str) -> Command {
    command
        .override_usage(format!("cargo lab {name} <LAB> --dir <DIR> [OPTIONS]"))
        .after_help(format!("The options are those of `cargo lab {name} <lab> --help`."))
        .arg(Arg::new("lab").value_name("LAB").required(true).help("The lab; `cargo lab list` lists them"))
}

/// Adds the usage of a command for a cluster that was started.
pub(crate) fn options_of_folder(command: Command, name: &str) -> Command {
    let dir =
        Arg::new("dir").long("dir").value_name("DIR").required(true).value_parser(value_parser!(PathBuf));
    command
        .override_usage(format!("cargo lab {name} --dir <DIR> [OPTIONS]"))
        .after_help(format!("The options are those of `cargo lab {name} --dir <DIR> --help`."))
        .arg(dir.help("The folder that was given to `cargo lab up`"))
}

/// Becomes the driver of a lab.
pub(crate) fn run_driver(lab: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    match console.require_unix("a cluster").and_then(|()| launch::driver(lab, Clusters::With, "", console)) {
        Ok(driver) => launch::become_program(&driver, args, console),
        Err(code) => code,
    }
}

/// Becomes the program in the folder that an option names. Returns `None` without that option.
pub(crate) fn run_in_folder(args: &[OsString], option: &str, console: &mut Console<'_>) -> Option<ExitCode> {
    let folder = folder(&args[1..], option)?;
    if let Err(code) = console.require_unix("a cluster") {
        return Some(code);
    }

    let program = folder.join(PROGRAM);
    if !program.is_file() {
        let folder = folder.display();
        console.error(format_args!(
            "no cluster was started in `{folder}`; `{} --dir {folder}` starts one",
            host::shell::command("up", "<lab>")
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
