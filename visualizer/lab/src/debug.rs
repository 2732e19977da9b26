//! `cargo lab debug`: stops gdb or lldb in the handler of one event of a trace.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs, io, process};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::os::process::{DEBUGGERS, exec};
use host::shell::{Console, ExitCode, Workspace};
use trace::file::{Happening, Site};
use trace::question::{BREAKPOINT, DEBUG, Job};
use trace::text::one_line;
use trace::{Model, TraceFile};

use crate::origin;

/// The folder of the program, the job and the debuggers' scripts. The handout's `launch.json` names it, too.
const FOLDER: &str = "target/lab-debug";
/// `step` stays out of the standard library and of collections.
const GDB_SETTINGS: &str = "set print thread-events off\nset print pretty on\nset pagination off\nskip -rfunction ^(core|alloc|std|imbl)::\n";

pub(crate) fn options(command: Command) -> Command {
    command
        .arg(Arg::new("file").value_name("FILE").value_parser(value_parser!(PathBuf)).help(crate::TRACE_HELP))
        .arg(
            Arg::new("step")
                .long("step")
                .value_name("NUMBER")
                .value_parser(value_parser!(usize))
                .help("The event to debug; by default the first wrong step, or else the failing one"),
        )
        .arg(
            Arg::new("debugger")
                .long("debugger")
                .value_name("NAME")
                .value_parser(["gdb", "lldb"])
                .help("The debugger; by default the first one installed"),
        )
        .arg(
            Arg::new("prepare")
                .long("prepare")
                .action(ArgAction::SetTrue)
                .help("Only build, and write `target/lab-debug` for an editor"),
        )
        .arg(
            Arg::new("rest")
                .value_name("ARGUMENTS")
                .value_parser(value_parser!(OsString))
                .num_args(0..)
                .last(true)
                .help("More arguments for the debugger"),
        )
}

pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    start(matches, console).unwrap_or_else(|(code, problem)| {
        console.error(one_line(&problem));
        code
    })
}

fn start(matches: &ArgMatches, console: &mut Console<'_>) -> Result<ExitCode, (ExitCode, String)> {
    let usage = |problem: String| (ExitCode::Usage, problem);
    host::os::require_unix("`debug`").map_err(|refusal| usage(refusal.to_string()))?;

    let path = console.choose_trace(matches.get_one("file"))?;
    let path = console.trace_file(&path);
    let model = Model::new(TraceFile::load(&path).map_err(|error| (ExitCode::BadFile, error.to_string()))?);
    let trace = model.file();
    if !trace.is_of_a_lab() {
        return Err(usage("the trace is not from a lab's system, so it cannot be replayed".to_owned()));
    }
    let (number, event) = event(&model, matches.get_one("step").copied()).map_err(usage)?;
    let root = Workspace::find(&console.here).map_err(|error| usage(error.to_string()))?.root;
    let debugger = (!matches.get_flag("prepare"))
        .then(|| debugger(matches.get_one("debugger")))
        .transpose()
        .map_err(usage)?;
    let program = match origin::build(trace, true, "", console) {
        Ok(program) => console.here.join(program),
        Err(code) => return Ok(code),
    };
    let mut handlers = trace::code::handlers(trace, event, &root);
    // The paths go into scripts.
    handlers.retain(|site| site.file.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)));
    prepare(&root.join(FOLDER), &program, &Job::of_events(trace, 0..number), handlers.first())
        .map_err(|error| (ExitCode::Internal, format!("cannot write `{FOLDER}`: {error}")))?;
    let advice = match handlers.first() {
        Some(site) => format!("It stops at {site}. Try `p *self`, `next`, `step`, `bt`, `quit`."),
        None => "The handler was not found in the source, so it stops just before: set a breakpoint, then `continue`.".to_owned(),
    };
    let written =
        console.print(&[one_line(&format!("Event {number}: {}", model.sentence(event, 200))), advice]);
    let Some(name) = debugger else { return Ok(console.written(written, ExitCode::Success)) };
    // Rust's wrappers load the pretty printers for `Vec`, `String` and `BTreeMap`.
    let wrapper = format!("rust-{name}");
    let mut command = process::Command::new(if is_installed(&wrapper) { &wrapper } else { name });
    let script = format!("{FOLDER}/{name}");
    // A script of its own, so that a gdb without Python still runs the other.
    let printers = format!("{FOLDER}/printers.py");
    let (before, after) = match name {
        "gdb" => (vec!["-q", "-x", &printers, "-x", &script], "--args"),
        _ => (vec!["-s", &script, "-o", "run"], "--"),
    };
    command.current_dir(root).args(before).args(matches.get_many::<OsString>("rest").into_iter().flatten());
    let error = exec(command.arg(after).arg(program).arg(DEBUG).arg(format!("{FOLDER}/job.json")));
    Err((ExitCode::Internal, format!("cannot start {name}: {error}")))
}

/// The event with a number; by default the last one with a handler, up to the first wrong step, or else the failure.
fn event(model: &Model, wanted: Option<usize>) -> Result<(usize, &Happening), String> {
    let events: Vec<&Happening> = model.file().events().collect();
    let wrong = model.file().wrong_step().map(|wrong| wrong.event);
    let has_handler = |event: &&Happening| !matches!(event, Happening::Crash { during: None, .. });
    let last = events[..wrong.unwrap_or(model.number(model.first_violation()))].iter().rposition(has_handler);
    let number = wanted.unwrap_or(last.unwrap_or_default() + 1);
    match events.get(number.wrapping_sub(1)) {
        Some(event) if has_handler(event) => Ok((number, event)),
        Some(_) => Err(format!("event {number} is a crash, which runs no handler")),
        None if events.is_empty() => Err("the trace has no event".to_owned()),
        None => Err(format!("the trace has events 1 to {}, not {number}", events.len())),
    }
}

fn debugger(wanted: Option<&String>) -> Result<&'static str, String> {
    let names: Vec<_> =
        DEBUGGERS.into_iter().filter(|name| wanted.is_none_or(|wanted| wanted == name)).collect();
    let found = names.iter().copied().find(|name| is_installed(name));
    found.ok_or_else(|| format!("{} must be installed and in the PATH", names.join(" or ")))
}

fn is_installed(program: &str) -> bool {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|folder| folder.join(program).is_file())
}

/// Writes the files of a session. The handler's breakpoint is set only at [`BREAKPOINT`], so that earlier calls do not hit it.
fn prepare(folder: &Path, program: &Path, job: &Job, handler: Option<&Site>) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    fs::write(folder.join("job.json"), serde_json::to_vec(job)?)?;
    let _not_there = fs::remove_file(folder.join("program"));
    host::os::files::symlink(program, &folder.join("program"))?;
    let mut gdb = format!("{GDB_SETTINGS}tbreak {BREAKPOINT}\n");
    let mut lldb = format!("breakpoint set --func-regex {BREAKPOINT}");
    match handler {
        Some(Site { file, line, .. }) => {
            gdb += &format!(
                "commands\nsilent\nend\nrun\nif $_thread != 0\ntbreak {file}:{line}\ncontinue\nend\n"
            );
            lldb += &format!(
                " --auto-continue true --command 'breakpoint set --one-shot true --file {file} --line {line}'"
            );
        }
        None => gdb += "run\n",
    }
    fs::write(folder.join("printers.py"), include_str!("printers.py"))?;
    fs::write(folder.join("gdb"), gdb)?;
    fs::write(folder.join("lldb"), lldb + "\n")
}
