//! `cargo lab show`: the viewer on a terminal, the trace as text elsewhere, and plain mode with `--plain`.

use std::path::{Path, PathBuf};
use std::{env, io};

use clap::builder::PossibleValuesParser;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::shell::Console;
use host::shell::ExitCode;
use trace::TraceFile;
use trace::model::Model;
use trace::text::{self, Layout};

use crate::live::Supervised;
use crate::plain;
use crate::session::{Builder, Session};
use crate::tui::{self, Options, Theme};

/// The command line of `show`.
pub(crate) fn definition() -> Command {
    let command = Command::new("show")
        .about(lab::about("show"))
        .after_help(
            "Without a terminal, the trace is printed. `--plain -c \"go 10; why\"` runs commands in a script;\n\
             `--plain -c help` lists them. With NO_COLOR set, or TERM=dumb, colours are off.",
        )
        .arg(
            Arg::new("file")
                .value_name("FILE")
                .value_parser(value_parser!(PathBuf))
.help(lab::TRACE_HELP),
        )
        .arg(
            Arg::new("step")
                .long("step")
                .value_name("NUMBER")
                .value_parser(value_parser!(usize))
                .help("The step to start at; by default the first wrong step, or else the violation"),
        );
    with_view_options(command)
}

/// Adds the options of the viewer to a command.
pub(crate) fn with_view_options(command: Command) -> Command {
    let view = |arg: Arg| arg.help_heading("View");
    let flag = |name: &'static str, help: &'static str| {
        view(Arg::new(name).long(name).action(ArgAction::SetTrue).help(help))
    };
    let themes = PossibleValuesParser::new(Theme::ALL.map(|(name, _)| name));
    command
        .arg(flag("plain", "Plain text, one fact per line, for scripts and screen readers"))
        .arg(view(
            Arg::new("commands")
                .short('c')
                .long("commands")
                .value_name("COMMANDS")
                .requires("plain")
                .help("Commands for plain mode, separated by semicolons; `-` reads them from the input"),
        ))
        .arg(view(
            Arg::new("theme")
                .long("theme")
                .value_name("NAME")
                .value_parser(themes)
                .help("The colours [default: ansi]"),
        ))
        .arg(view(Arg::new("author").long("author").value_name("NAME").help("The author of new notes")))
        .arg(flag("ascii", "Draw with ASCII characters only"))
        .arg(flag("no-mouse", "Do not capture the mouse"))
        .arg(view(
            Arg::new("keys")
                .long("keys")
                .value_name("KEYS")
                .value_parser(["lab", "dslabs"])
                .default_value("lab")
                .help("Key bindings; `dslabs` adds n (next step) and p (previous step)"),
        ))
}

/// Brings a trace of an earlier release up to date, beyond what its format requires.
pub type Migration = fn(TraceFile) -> TraceFile;

/// Reads the trace that the arguments name, and returns it with its path. The error is the exit code; the reason has been printed.
pub(crate) fn open(
    matches: &ArgMatches,
    migrate: Migration,
    console: &mut Console<'_>,
) -> Result<(PathBuf, TraceFile), ExitCode> {
    let path = console.choose_trace(matches.get_one("file")).map_err(|(code, problem)| {
        console.error(problem);
        code
    })?;
    let trace = TraceFile::load(&console.trace_file(&path)).map_err(|error| {
        console.error(error);
        ExitCode::BadFile
    })?;
    Ok((path, migrate(trace)))
}

/// Shows a trace.
pub(crate) fn run(matches: &ArgMatches, migrate: Migration, console: &mut Console<'_>) -> ExitCode {
    let (path, trace) = match open(matches, migrate, console) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    if !matches.get_flag("plain") && (!console.terminal || is_dumb()) {
        if matches.contains_id("step") {
            let _nobody_reads =
                writeln!(console.err, "warning: without a terminal, `--step` needs `--plain`");
        }
        let written = print(&trace, console);
        return console.written(written, ExitCode::Success);
    }
    let builder = trace.is_of_a_lab().then(|| builder(&trace, &path, console.here.clone()));
    let mut session = Session::new(Model::whole(trace), Some(console.trace_file(&path)));
    session.builder = builder;
    if let Some(number) = matches.get_one::<usize>("step") {
        let step = session.model().step_called(*number);
        if session.model().number(step) != *number {
            let (first, last) = (session.model().number(0), session.model().number(session.model().len()));
            let earlier =
                format!("; `{} replay --step {number}` computes earlier ones", host::shell::program());
            let earlier = if *number < first { earlier.as_str() } else { "" };
            console.error(format_args!("the trace has steps {first} to {last}, not {number}{earlier}"));
            return ExitCode::Usage;
        }
        session.move_to(step);
    }
    view(session, &[], matches, console)
}

/// The way to build the program that saved a trace. The compiler's messages go to the terminal.
fn builder(trace: &TraceFile, path: &Path, here: PathBuf) -> Builder {
    let mut origin = TraceFile { origin: trace.origin.clone(), ..TraceFile::default() };
    origin.set_test(trace.test());
    let advice = format!(
        "; `{} replay {}` shows why",
        host::shell::program(),
        host::shell::quoted(&path.display().to_string())
    );
    Builder(Box::new(move || {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let driver =
            lab::program_of(&origin, &advice, &mut Console::buffered(&mut out, &mut err, here.clone()));
        let problem = text::one_line(String::from_utf8_lossy(&err).trim().trim_start_matches("error: "));
        Ok(Box::new(Supervised {
            driver: driver.map_err(|_| format!("cannot continue the trace: {problem}"))?,
        }))
    }))
}

/// Opens a session in plain mode or on the terminal, with some messages at the beginning.
pub(crate) fn view(
    mut session: Session,
    messages: &[String],
    matches: &ArgMatches,
    console: &mut Console<'_>,
) -> ExitCode {
    session.opening = messages.to_vec();
    let workspace = host::shell::Workspace::find(&console.here).ok();
    session.notebook.folder = workspace.as_ref().map(|workspace| workspace.root.join("saved-traces"));
    session.source.root = workspace.map(|workspace| workspace.root);
    session.notebook.author =
        matches.get_one::<String>("author").map(|name| name.chars().take(60).collect()).unwrap_or_default();
    if matches.get_flag("plain") {
        let written = plain::print_messages(messages, console.out);
        if written.is_err() {
            return console.written(written, ExitCode::Success);
        }
        return in_words(&mut session, matches.get_one::<String>("commands"), console);
    }
    if !console.terminal || is_dumb() {
        console.error(
            "the viewer needs a terminal; `--plain` prints words, and `--plain -c COMMANDS` runs commands without one",
        );
        return ExitCode::Usage;
    }
    match tui::show(session, options(matches)) {
        Ok(lines) => {
            let written = console.print(&lines);
            console.written(written, ExitCode::Success)
        }
        Err(error) => {
            console.error(format_args!("the terminal cannot be used: {error}; `--plain` needs none"));
            ExitCode::Internal
        }
    }
}

fn options(matches: &ArgMatches) -> Options {
    let named = matches.get_one::<String>("theme");
    let named = named.and_then(|name| Theme::ALL.iter().find(|(known, _)| known == name));
    let colourless = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let theme = match named {
        Some((_, theme)) => *theme,
        None if colourless => Theme::Mono,
        None => Theme::Ansi,
    };
    Options {
        theme,
        ascii: matches.get_flag("ascii") || !is_unicode(),
        mouse: !matches.get_flag("no-mouse"),
        dslabs_keys: matches.get_one::<String>("keys").is_some_and(|keys| keys == "dslabs"),
    }
}

fn is_dumb() -> bool {
    env::var_os("TERM").is_some_and(|term| term == "dumb")
}

/// Whether the locale allows more than ASCII; without a locale it is assumed to.
fn is_unicode() -> bool {
    let locale =
        ["LC_ALL", "LC_CTYPE", "LANG"].iter().filter_map(env::var_os).find(|value| !value.is_empty());
    locale.is_none_or(|locale| {
        let locale = locale.to_string_lossy().to_lowercase();
        locale.contains("utf-8") || locale.contains("utf8")
    })
}

/// The trace as text, with the command that searches again.
fn print(trace: &TraceFile, console: &mut Console<'_>) -> io::Result<()> {
    let command = &trace.origin.command;
    let next = if command.is_empty() { Vec::new() } else { vec![command.clone()] };
    let layout = Layout { next, width: console.width, ..Layout::default() };
    let colon = if trace.origin.lab.is_empty() { "" } else { ": " };
    let mut lines = vec![text::fit(&format!("{}{colon}{}", trace.origin.lab, text::verdict(trace)), 400)];
    let root = host::shell::Workspace::find(&console.here).ok().map(|workspace| workspace.root);
    lines.extend(text::body_with_source(trace, &layout, root.as_deref()));
    console.print(&lines)
}

fn in_words(session: &mut Session, commands: Option<&String>, console: &mut Console<'_>) -> ExitCode {
    let ended = match commands.map(String::as_str) {
        Some("-") => host::read_all(io::stdin()).and_then(|text| plain::run(session, &text, console.out)),
        Some(text) => plain::run(session, text, console.out),
        None if console.terminal => {
            plain::ask(session, &mut io::stdin().lock(), console.out).map(|()| plain::Ended::default())
        }
        None => plain::report(session, console.out).map(|()| plain::Ended::default()),
    };
    let errors = ended.as_ref().map_or(0, |ended| ended.errors);
    let code = if errors == 0 { ExitCode::Success } else { ExitCode::Usage };
    console.written(ended.map(|_| ()), code)
}
