//! `cargo lab explore` and `cargo lab replay`: the viewer of a system that can still run.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::shell::{Console, ExitCode};

use crate::live::{BRANCH_NOTE, Supervised};
use crate::session::{Opened, explore, replay, replay_around};
use crate::show::{self, Migration};

/// The command line of `explore` as far as this program knows it: the driver of the lab knows the rest.
pub(crate) fn explore_definition() -> Command {
    let command = Command::new("explore")
        .about(lab::about("explore"))
        .override_usage(format!("{} [OPTIONS]", host::shell::command("explore", "<LAB>")))
        .after_help("The options of the system are those of `cargo lab explore <lab> --help`.")
        .arg(Arg::new("lab").value_name("LAB").required(true).help("The lab; `cargo lab list` lists them"));
    show::with_view_options(command)
}

/// Explores a lab's system; `args` is everything after the lab's name.
pub(crate) fn run_explore(lab: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let driver = match lab::driver_of(lab, "", console) {
        Ok(driver) => driver,
        Err(code) => return code,
    };
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        let asked = [OsString::from("explore"), OsString::from("--help")];
        return lab::supervise(&driver, &asked, console);
    }
    let (of_view, of_system) = split(args);
    let words = std::iter::once(OsString::from(lab)).chain(of_view);
    let matches =
        match host::shell::parse(&mut explore_definition().no_binary_name(true), &Vec::from_iter(words)) {
            Ok(matches) => matches,
            Err(error) => return console.clap(&error),
        };
    let opened = explore(Box::new(Supervised { driver }), of_system);
    view(opened, "explore", &matches, console)
}

/// Divides arguments into those that say how the viewer looks and what it does first, and those that describe the system.
fn split(args: &[OsString]) -> (Vec<OsString>, Vec<String>) {
    let (mut of_view, mut of_system) = (Vec::new(), Vec::new());
    let definition = show::with_view_options(Command::new("view"));
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let text = arg.to_string_lossy();
        let (name, value) = text.split_once('=').map_or((&*text, None), |(name, value)| (name, Some(value)));
        let option = definition.get_arguments().find(|option| {
            let long = option.get_long().is_some_and(|long| name.strip_prefix("--") == Some(long));
            let short = option
                .get_short()
                .is_some_and(|short| text.strip_prefix('-').is_some_and(|rest| rest.starts_with(short)));
            long || short
        });
        let Some(option) = option else {
            of_system.push(text.into_owned());
            continue;
        };
        of_view.push(arg.clone());
        // `-cVALUE` and `--name=VALUE` have theirs with them.
        let alone = value.is_none() && (text.starts_with("--") || text.len() == 2);
        if option.get_action().takes_values() && alone {
            of_view.extend(args.next().cloned());
        }
    }
    (of_view, of_system)
}

/// Runs a saved trace again with the code of its lab.
pub(crate) fn run_replay(matches: &ArgMatches, migrate: Migration, console: &mut Console<'_>) -> ExitCode {
    let (path, trace) = match show::open(matches, migrate, console) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let program = host::shell::program();
    let file = host::shell::quoted(&path.display().to_string());
    if !trace.is_of_a_lab() {
        let by = match trace.origin.command.as_str() {
            "" => String::new(),
            command => format!(" (it was saved by `{command}`)"),
        };
        console.error(format_args!(
            "`{}` is not of a lab's system{by}, so it cannot be run again; `{program} show {file}` shows it",
            path.display()
        ));
        return ExitCode::Usage;
    }
    let otherwise = format!("; `{program} show {file}` shows the trace without it");
    let (step, count) = (matches.get_one::<usize>("step").copied(), trace.events().count());
    if let Some(step) = step.filter(|step| *step > count) {
        console.error(format_args!("the trace has steps 0 to {count}, not {step}"));
        return ExitCode::Usage;
    }
    let engine = match lab::program_of(&trace, &otherwise, console) {
        Ok(driver) => Box::new(Supervised { driver }),
        Err(code) => return code,
    };
    let mut opened = match step {
        Some(step)
            if step <= trace.history.len() && !trace.history.is_empty() && trace.earlier().is_none() =>
        {
            replay_around(engine, &trace, step)
        }
        _ => replay(engine, &trace),
    };
    if let Ok(Opened { session, said, outcome, .. }) = &mut opened {
        if let Some(step) = step {
            session.move_to(session.model().step_called(step));
        }
        let is_plain = matches.get_flag("plain");
        match outcome {
            Some(outcome) if matches.get_flag("check") || !(is_plain || console.terminal) => {
                said.retain(|message| message != BRANCH_NOTE);
                said.push(outcome.text.clone());
                let written = crate::plain::print_messages(said, console.out);
                return console.written(written, outcome.code);
            }
            // The status line has room for the first message only.
            Some(outcome) => said.insert(if is_plain { said.len() } else { 0 }, outcome.text.clone()),
            None => {}
        }
    }
    view(opened, "replay", matches, console)
}

fn view(
    opened: Result<Opened, String>,
    verb: &str,
    matches: &ArgMatches,
    console: &mut Console<'_>,
) -> ExitCode {
    let Opened { session, said, .. } = match opened {
        Ok(opened) => opened,
        Err(problem) => {
            // The driver may have rejected an option; then this is a whole message.
            match problem.strip_prefix("error: ") {
                Some(problem) => console.error(problem.trim_end()),
                None => console.error(format_args!("cannot {verb}: {}", trace::text::one_line(&problem))),
            }
            return ExitCode::Usage;
        }
    };
    show::view(session, &said, matches, console)
}

/// The command line of `replay`.
pub(crate) fn replay_definition() -> Command {
    let program = host::shell::program();
    let command = Command::new("replay")
        .bin_name(format!("{program} replay"))
        .about(lab::about("replay"))
        .override_usage(format!("{program} replay [FILE] [OPTIONS]\n       {program} replay --run <DIR> [OPTIONS]"))
        .after_help(format!(
            "Reports the first step at which the run diverges from the trace, and how.\n\nWith `--run`, replays the \
             events that `{program} up` recorded; see `{program} replay --run <DIR> --help`.",
        ))
        .arg(
            Arg::new("file")
                .value_name("FILE")
                .value_parser(value_parser!(PathBuf))
                .help(lab::TRACE_HELP))
.arg(Arg::new("step").long("step").value_name("NUMBER").value_parser(value_parser!(usize)).help("The step to start at"))
.arg(Arg::new("check").long("check").action(ArgAction::SetTrue).conflicts_with_all(["plain", "step"]).help("Only report whether it still fails: exit code 10 if so, 0 if not, 20 if inconclusive"));
    show::with_view_options(command)
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;

    use super::*;

    #[test]
    fn options_of_the_view_and_of_the_system_are_separated() {
        let words = "--clients 2 --plain -c go --theme=none --mood calm -cback --keys lab --no-timers";
        let args: Vec<OsString> = words.split(' ').map(OsString::from).collect();
        let (of_view, of_system) = split(&args);
        assert_eq!(of_view.join(OsStr::new(" ")), "--plain -c go --theme=none -cback --keys lab");
        assert_eq!(of_system.join(" "), "--clients 2 --mood calm --no-timers");
    }
}
