//! Answers `--help` without a build: from the last build of a program, or else from the manual's command reference.

use std::ffi::OsString;
use std::path::PathBuf;
use std::{env, fs};

use host::shell::{Console, ExitCode, Workspace};

use crate::launch::{self, Clusters, WITH_CLUSTERS};
use crate::supervise;

/// The lab whose options the command reference shows.
const REFERENCE_LAB: &str = "raft";
/// Its own options that are listed among the common ones.
const OF_REFERENCE_LAB: [&str; 3] = ["--part ", "--spare ", "--admin "];

pub(crate) fn is_asked(args: &[OsString]) -> bool {
    args.iter().take_while(|arg| *arg != "--").any(|arg| arg == "--help" || arg == "-h")
}

/// Prints the help of a driver's command, which is the first argument.
pub(crate) fn of_driver(lab: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    if !launch::is_example(lab, console)
        && let Err(error) = Workspace::find(&console.here).and_then(|workspace| workspace.check(lab))
    {
        console.error(error);
        return ExitCode::Usage;
    }
    let verb = args[0].to_string_lossy();
    let is_of_cluster = matches!(&*verb, "up" | "serve" | "backup");
    let (folder, clusters) =
        if is_of_cluster { (WITH_CLUSTERS, Clusters::With) } else { ("", Clusters::Without) };

    // Without a manual, only the driver can answer.
    let driver = match reference(console) {
        Some(_) => built_in(folder, &format!("{lab}-driver")),
        None => match launch::driver(lab, clusters, "", console) {
            Ok(driver) => Some(driver),
            Err(code) => return code,
        },
    };
    match driver {
        Some(driver) if is_of_cluster => launch::become_program(&driver, args, console),
        Some(driver) => supervise::run(&driver, args, console),
        None if verb == "search" && args.iter().any(|arg| arg == "-h") => {
            from_manual("search -h", Some(lab), console)
        }
        None => from_manual(&verb, Some(lab), console),
    }
}

/// Prints the help of a command of another program. The command is the first argument.
pub(crate) fn of_program(name: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    match built(name) {
        Some(program) => launch::become_program(&program, args, console),
        None => from_manual(&args[0].to_string_lossy(), None, console),
    }
}

pub(crate) fn of_prover(lab: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    match built(&format!("{lab}-prover")) {
        Some(prover) => launch::become_program(&prover, args, console),
        None => from_manual("prove", Some(lab), console),
    }
}

pub(crate) fn of_benchmark(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let labs = Workspace::find(&console.here).map(|workspace| workspace.labs()).unwrap_or_default();
    match labs.iter().find_map(|lab| built(&format!("{lab}-bench"))) {
        Some(benchmark) => launch::become_program(&benchmark, args, console),
        None => from_manual("bench", None, console),
    }
}

/// Returns the newest build of a program in this program's target folder.
fn built(name: &str) -> Option<PathBuf> {
    built_in("", name)
}

/// The same, for a target folder inside that one.
fn built_in(folder: &str, name: &str) -> Option<PathBuf> {
    let target = env::current_exe().ok()?.parent()?.parent()?.join(folder);
    let file = host::os::files::program_file(name);
    let builds = ["debug", "release"].into_iter().map(|profile| target.join(profile).join(&file));
    builds.filter_map(|path| Some((path.metadata().ok()?.modified().ok()?, path))).max().map(|(_, path)| path)
}

fn reference(console: &Console<'_>) -> Option<String> {
    fs::read_to_string(Workspace::find(&console.here).ok()?.root.join("docs/commands.md")).ok()
}

fn from_manual(verb: &str, lab: Option<&str>, console: &mut Console<'_>) -> ExitCode {
    let Some(text) = reference(console).and_then(|page| excerpt(&page.replace('\r', ""), verb, lab)) else {
        console.error(format_args!(
            "`{verb}` is not compiled yet, and `docs/commands.md` does not describe it; run it once"
        ));
        return ExitCode::BadFile;
    };
    let note = "note: this is from `docs/commands.md`; all options are listed once a first run has compiled the command";
    let written = console.print(&text.lines().chain(["", note]).collect::<Vec<_>>());
    console.written(written, ExitCode::Success)
}

/// Returns the section of a command, without the options of another lab.
fn excerpt(page: &str, verb: &str, lab: Option<&str>) -> Option<String> {
    let section = |title: &str| {
        let (_, rest) = page.split_once(&format!("## cargo lab {title}\n\n```text\n"))?;
        Some(rest.split_once("\n```")?.0.to_owned())
    };
    let Some(lab) = lab.filter(|lab| *lab != REFERENCE_LAB) else { return section(verb) };
    if let Some(own) = section(&format!("{verb} {lab}")) {
        return Some(own);
    }

    // The first paragraph describes the lab, and a lab's own options have headings of their own.
    let text = section(verb)?.replace(&format!(" {REFERENCE_LAB} "), &format!(" {lab} "));
    let mut lines = Vec::new();
    let mut is_of_lab = false;
    let mut is_in_own_option = false;
    for line in text.split_once("\n\n")?.1.lines() {
        if !line.is_empty() && !line.starts_with(' ') {
            is_of_lab = ["This lab:", "Bounds:"].contains(&line);
        }
        // The description of an option is indented further than its name.
        if !line.is_empty() && !line.starts_with("        ") {
            is_in_own_option = OF_REFERENCE_LAB.iter().any(|option| line.contains(option));
        }
        if !is_of_lab && !is_in_own_option {
            lines.push(line);
        }
    }
    Some(lines.join("\n"))
}
