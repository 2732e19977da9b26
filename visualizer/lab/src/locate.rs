//! `cargo lab locate`: replays a trace with coverage counters, stores the lines that ran in it, and lists the most suspect ones.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use std::{fs, process, thread};

use clap::{Arg, ArgMatches, Command, value_parser};
use shell::{Console, ExitCode, Workspace};
use trace::code::{self, Executed};
use trace::file::{SiteKind, Sites};
use trace::model::line::Line;
use trace::question::{Counting, DEBUG, Job};
use trace::text::{self, Explanation};
use trace::{Model, TraceFile};

use crate::instrument::{self, FOLDER, Problem, Scratch, internal};
use crate::origin;

/// The number of events at the end of a trace whose lines are recorded, beside the suspect ones.
const LAST_EVENTS: usize = 30;
/// The time after which a replay is given up.
const TIME_LIMIT: Duration = Duration::from_secs(120);
/// The columns of a line in the block of a graded test.
const BLOCK_WIDTH: usize = 98;

/// What an event did, by the names of its effects.
type Effects = BTreeMap<String, String>;

/// The programs that find the executed lines of a trace.
pub(crate) struct Tools {
    /// The suite or driver that saved the trace, with coverage counters.
    program: PathBuf,
    reader: PathBuf,
    /// The folder in which their files may be written.
    folder: PathBuf,
}

impl Tools {
    fn build(trace: &TraceFile, root: &Path) -> Result<Self, Problem> {
        let (kind, name) = origin::target(trace)?;
        let (program, _) = instrument::build(root, (kind, &name), trace.origin.lab == "etcd")?;
        Ok(Self { program, reader: instrument::reader(root)?, folder: root.join(FOLDER) })
    }
}

pub(crate) fn definition() -> Command {
    let file = Arg::new("file").value_name("FILE").value_parser(value_parser!(PathBuf)).required(true);
    let against =
        Arg::new("against").long("against").value_name("PROGRAM").value_parser(value_parser!(PathBuf));
    Command::new("locate")
        .about("List the lines that ran in the wrong step of a saved trace, and store them in it")
        .arg(file.help("A trace that a test or a search saved"))
        .arg(against.help(
            "Also find the first event at which another build of its suite or driver behaves differently",
        ))
        // The grader compiles in one sandbox and replays in another, where only the trace's folder is writable.
        .arg(Arg::new("built").long("built").num_args(2).value_parser(value_parser!(PathBuf)).hide(true))
}

pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let usage = |problem: &str| (ExitCode::Usage, problem.to_owned());
    let path = console.here.join(matches.get_one::<PathBuf>("file").cloned().unwrap_or_default());
    let mut trace = TraceFile::load(&path).map_err(|error| (ExitCode::BadFile, error.to_string()))?;
    if !trace.is_of_a_lab() {
        return Err(usage("the trace is not of a lab's system, so it cannot be run again"));
    }
    let root = Workspace::find(&console.here).map_err(|error| usage(&error.to_string()))?.root;
    if let [program, reader] = Vec::from_iter(matches.get_many::<PathBuf>("built").into_iter().flatten())[..]
    {
        let tools =
            Tools { program: program.clone(), reader: reader.clone(), folder: path.with_file_name("") };
        store(&mut trace, &path, &root, Some(tools))?;
        let explanation = Explanation::of(&Model::whole(trace)).unwrap_or_default().with_source(&root);
        let written = console.print(&Vec::from_iter(explanation.source(BLOCK_WIDTH).iter().map(Line::text)));
        return Ok(console.written(written, ExitCode::Success));
    }
    let effects = store(&mut trace, &path, &root, None)?;
    let model = Model::new(trace);
    let mut lines = vec!["Where:".to_owned()];
    for (number, site) in code::suspects(&model) {
        lines.push(text::fit(&format!("  {site}: event {number}, {}", site.action()), text::UNCUT));
        let source = code::source(&root, &site.file).unwrap_or_default();
        let line = source.lines().nth(site.line.wrapping_sub(1));
        lines.extend(line.map(|line| text::fit(&format!("      {}", line.trim()), console.width)));
    }
    if let Some(other) = matches.get_one::<PathBuf>("against") {
        let scratch = Scratch::within(&root.join(FOLDER))?;
        let theirs = replay(
            &console.here.join(other),
            &root,
            model.file(),
            &Counting::new(scratch.0.clone(), Vec::new()),
        )?;
        let differs = |at: &usize| theirs.get(*at).is_none_or(|theirs| differ(&effects[*at], theirs));
        let first = (0..effects.len()).find(differs).map_or("none".to_owned(), |at| (at + 1).to_string());
        lines.extend([
            format!("named event: {}", model.suspect_events()[0]),
            format!("first difference: {first}"),
        ]);
    }
    let written = console.print(&lines);
    Ok(console.written(written, ExitCode::Success))
}

/// Adds the lines that ran to a trace, and saves it at `path`. Returns the effects of its events. The tools are built
/// unless they are given.
pub(crate) fn store(
    trace: &mut TraceFile,
    path: &Path,
    root: &Path,
    tools: Option<Tools>,
) -> Result<Vec<Effects>, Problem> {
    let suspects = Model::new(trace.clone()).suspect_events();
    if suspects.is_empty() {
        let problem = "no event of this trace is to blame, or its failure already has an exact location";
        return Err((ExitCode::Usage, problem.to_owned()));
    }
    let tools = tools.map_or_else(|| Tools::build(trace, root), Ok)?;
    let (executed, effects) = executed(trace, &suspects, root, &tools)?;
    code::add_executed(trace, &executed, root);
    trace.save(path).map_err(|error| (ExitCode::Internal, error.to_string()))?;
    Ok(effects)
}

/// Whether the effects of an event differ in anything that both programs have: one may have more fields.
fn differ(own: &Effects, theirs: &Effects) -> bool {
    own.iter().any(|(name, value)| theirs.get(name).is_some_and(|other| other != value))
}

/// The number of events whose handlers returned. One that failed is not run again.
fn returned(trace: &TraceFile) -> usize {
    trace.history.len() + trace.steps.iter().take_while(|step| step.fault.is_none()).count()
}

/// Repeats the events of a trace in a program; returns the effects of those that could happen.
fn replay(
    program: &Path,
    root: &Path,
    trace: &TraceFile,
    counting: &Counting,
) -> Result<Vec<Effects>, Problem> {
    let job = counting.folder.join("job.json");
    let json = serde_json::to_vec(&Job::of_events(trace, 0..returned(trace))).unwrap_or_default();
    fs::write(&job, json).map_err(internal("write the job"))?;
    let mut replay = process::Command::new(program);
    replay
        .arg(DEBUG)
        .arg(job)
        .current_dir(root)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    replay.env(Counting::VARIABLE, serde_json::json!(counting).to_string());
    replay.env("LLVM_PROFILE_FILE", counting.folder.join(format!("%c{}", Counting::LIVE)));
    wait(replay.spawn().map_err(internal("start the replay"))?)?;
    let stale = |_| {
        (
            ExitCode::Usage,
            format!("`{}` no longer reaches the trace's system; run the test again", program.display()),
        )
    };
    let effects = fs::read_to_string(counting.folder.join(Counting::EFFECTS)).map_err(stale)?;
    Ok(effects.lines().map_while(|line| serde_json::from_str(line).ok()).collect())
}

/// Replays the trace with today's code. Returns the lines of the suspect events and of the last ones, and the effects of all.
fn executed(
    trace: &TraceFile,
    suspects: &[usize],
    root: &Path,
    Tools { program, reader, folder }: &Tools,
) -> Result<(BTreeMap<usize, Executed>, Vec<Effects>), Problem> {
    let scratch = Scratch::within(folder)?;
    let events: BTreeSet<usize> =
        (1..=returned(trace)).rev().take(LAST_EVENTS).chain(suspects.iter().copied()).collect();
    let mut counting = Counting::new(scratch.0.clone(), events.into_iter().collect());
    // A property about durability runs `recover` itself, so no event shows that code.
    let reason = trace.wrong_step().map_or_else(|| trace.verdict.reason.clone(), |wrong| wrong.reason);
    // If the event persisted nothing, that is the bug, and `recover` is not.
    let persists = |sites: &Sites| sites.iter().any(|site| site.kind == SiteKind::Persist);
    let is_saved =
        suspects[0] <= trace.history.len() || trace.sites().get(suspects[0] - 1).is_some_and(persists);
    counting.restart_after = (reason.contains("restart") && is_saved).then_some(suspects[0]);
    let effects = replay(program, root, trace, &counting)?;
    let counted = counting.events.iter().copied().chain([Counting::RESTART]);
    let counted: Vec<usize> = counted.filter(|number| counting.snapshots(*number)[1].exists()).collect();
    if !counted.contains(&suspects[0]) {
        let problem = format!("event {} cannot happen with today's code; run the test again", suspects[0]);
        return Err((ExitCode::Usage, problem));
    }
    let profiles: Vec<PathBuf> = counted.iter().flat_map(|number| counting.snapshots(*number)).collect();
    let mut executed: BTreeMap<usize, Executed> =
        counted.iter().map(|number| (*number, Executed::new())).collect();
    for region in instrument::read(root, reader, "differences", program, &profiles)? {
        if let Some(files) =
            counted.get(region.pair).filter(|_| region.count > 0).and_then(|n| executed.get_mut(n))
        {
            files.entry(region.file).or_default().extend(region.lines);
        }
    }
    Ok((executed, effects))
}

fn wait(mut replay: process::Child) -> Result<(), Problem> {
    let began = Instant::now();
    while replay.try_wait().map_err(internal("wait for the replay"))?.is_none() {
        if began.elapsed() > TIME_LIMIT {
            let _already_gone = replay.kill().and_then(|()| replay.wait());
            return Err((ExitCode::BudgetSpent, format!("the replay was not done after {TIME_LIMIT:?}")));
        }
        thread::sleep(Duration::from_millis(10));
    }
    Ok(())
}
