//! `cargo lab replay --run`: lets a recorded run of processes happen again in the model, and saves the place where it does not fit
//! or breaks an invariant as a trace.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::{Command, value_parser};
use deploy::replay::{self, Finding, Problem as Found, Replayed, Settings};
use framework::testing::predicate::Unmet;
use framework::testing::{Lab, Scenario};
use host::shell::{Console, ExitCode, Workspace};
use host::supervisor::Supervision;
use job::amount;
use search::State;
use search::record::{Asked, Recorder};
use trace::TraceFile;
use trace::explainer::Build;
use trace::file::{self, BlamedField, Options, Origin, VerdictKind};
use trace::numbers::{counted, grouped, rough, seconds};
use trace::text::{self, Layout};

use super::Problem;
use crate::options::valued;
use crate::set_up;

/// The name under which a trace shows that a run is not a path of the model.
const PATH: &str = "the run is a path of the model";

struct Request {
    run: PathBuf,
    settings: Settings,
    trace: Option<PathBuf>,
}

fn request(args: &[OsString]) -> Result<Request, clap::Error> {
    let number = value_parser!(u64).range(1..);
    let usual = Settings::default();
    let matches =
        Command::new("replay")
            .bin_name(format!("{} replay", host::shell::program()))
            .no_binary_name(true)
            .about("Replay a recorded run, and check it against the model")
            .max_term_width(100)
            .after_help(ExitCode::table())
            .arg(
                valued("run", "DIR")
                    .required(true)
                    .value_parser(value_parser!(PathBuf))
                    .help(format!("The folder that was given to `{} up`", host::shell::program())),
            )
            .arg(valued("max-time", "TIME").value_parser(amount::duration).help(format!(
                "Time limit for checking every event [default: {}s]",
                usual.max_time.as_secs()
            )))
            .arg(
                valued("steps", "N")
                    .value_parser(number)
                    .help(format!("Show this many events before a violation [default: {}]", usual.steps)),
            )
            .arg(
                valued("trace", "FILE")
                    .value_parser(value_parser!(PathBuf))
                    .help("Path for the trace of a violation, instead of one in `target/traces/`"),
            )
            .try_get_matches_from(args)?;
    let steps = matches.get_one::<u64>("steps").and_then(|steps| usize::try_from(*steps).ok());
    Ok(Request {
        run: matches.get_one::<PathBuf>("run").cloned().unwrap_or_default(),
        settings: Settings {
            max_time: matches.get_one("max-time").copied().unwrap_or(usual.max_time),
            steps: steps.unwrap_or(usual.steps),
        },
        trace: matches.get_one("trace").cloned(),
    })
}

pub(super) fn run(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let request = request(args)?;
    if let Some(path) = &request.trace {
        TraceFile::check_destination(&console.here.join(path))
            .map_err(|error| Problem::BadFile(error.to_string()))?;
    }

    let (run, begun) = (console.here.join(&request.run), Instant::now());
    let replayed = replay::header(&run).and_then(|mut header| {
        header.options.own.insert(framework::testing::LabOptions::RECORDED.to_owned(), String::new());
        let scenario = set_up::scenario(lab, &header.options)
            .map_err(|problem| replay::ReplayError::Handler(problem.to_string()))?;
        let replayed = replay::replay(&run, lab, &scenario, &request.settings)?;
        Ok((header, scenario, replayed))
    });
    let (header, scenario, mut replayed) = match replayed {
        Ok(replayed) => replayed,
        Err(error) => {
            console.error(error);
            return Ok(ExitCode::BadFile);
        }
    };
    let time = begun.elapsed();
    let mut lines = report(&replayed, &scenario);
    if matches!(replay::is_complete(&run), Ok(false)) {
        lines.push("note: the replay starts at the oldest checkpoint that `--record-limit` has kept, so responses to clients were not judged".to_owned());
    }
    #[expect(clippy::cast_precision_loss, reason = "it is rounded anyway")]
    let rate = replayed.events as f64 / time.as_secs_f64().max(1e-9);
    lines.push(format!("{} ({} events/s)", seconds(time), rough(rate)));
    let Some(finding) = replayed.finding.take() else {
        let code = if replayed.skipped > 0 { ExitCode::BudgetSpent } else { ExitCode::Success };
        let written = console.print(&lines);
        return Ok(console.written(written, code));
    };
    let code = exit_code(&finding.problem);
    let origin = Origin {
        lab: lab.name().to_owned(),
        command: format!(
            "{} replay --run {}",
            host::shell::program(),
            host::shell::quoted(&request.run.display().to_string())
        ),
        options: options(header.options),
    };
    let mut trace = trace(finding, &scenario, origin);
    // The rules need the whole past, and this trace has only the last events.
    trace::code::complete(&mut trace, &Workspace::of_project(&console.here).root);
    let path = request.trace.map(|path| console.here.join(path)).or_else(|| {
        let workspace = Workspace::find(&console.here).ok()?;
        Some(workspace.trace_path(&format!("{}-run", lab.name())))
    });
    let path = path.unwrap_or_else(|| run.join("violation.json"));
    let code = match trace.save(&path) {
        Ok(()) => code,
        Err(error) => {
            console.error(error);
            ExitCode::Internal
        }
    };
    lines.push(String::new());
    lines.extend(shown(&trace, &path, console));
    let written = console.print(&lines);
    Ok(console.written(written, code))
}

fn options(options: framework::testing::LabOptions) -> Options {
    let framework::testing::LabOptions { servers, clients, workload, seed, own } = options;
    Options { servers, clients, workload, seed, own }
}

/// The trace, and what can be done with it.
fn shown(trace: &TraceFile, path: &Path, console: &Console<'_>) -> Vec<String> {
    let file = host::shell::quoted(&console.relative(path));
    let next = ["show", "replay"].map(|verb| format!("{} {verb} {file}", host::shell::program())).into();
    let layout = Layout { next, width: console.width, ..Layout::default() };
    let events = text::account(trace, &Layout { next: Vec::new(), ..layout.clone() });
    let root = Workspace::of_project(&console.here).root;
    [events, trace::explainer::explain(trace.clone(), None, &root, &Build::Never).conclusion(&layout)]
        .concat()
}

/// The result in a few lines.
fn report(replayed: &Replayed, scenario: &Scenario) -> Vec<String> {
    let events = counted(replayed.events, "event");
    let mut lines = match &replayed.finding {
        None if replayed.skipped > 0 => vec![
            format!(
                "inconclusive: a path of the model, but the time ran out, and {} of its {events} were not checked",
                grouped(replayed.skipped)
            ),
            "next: to check them all, give a longer `--max-time`".to_owned(),
        ],
        None => vec![format!("a path of the model: {events} replayed")],
        Some(Finding { problem: Found::Violated { invariant, outcome }, .. }) => {
            vec![
                Unmet::violated(invariant, outcome.reason()).to_string(),
                format!("{events} replayed until then"),
            ]
        }
        Some(Finding { problem: Found::CrashViolates { invariant, outcome }, .. }) => vec![
            Unmet { verdict: "violated if a node crashes", expected: invariant, but: outcome.reason() }
                .to_string(),
            format!("{events} replayed until then. The crash did not happen in the run, but it could have"),
        ],
        Some(Finding { problem: Found::Panicked(fault), .. }) => vec![format!("handler panicked: {fault}")],
        Some(Finding { problem: Found::PredicatePanicked { name, panic }, .. }) => {
            vec![format!("the invariant `{name}` panicked: {panic}")]
        }
        Some(Finding { problem: Found::NotAPath { why, .. }, .. }) => {
            vec![format!("not a path of the model: {why}"), format!("{events} replayed until then")]
        }
    };
    lines.push(format!(
        "{} on the disks are what the handlers persist; {}",
        counted(replayed.compared, "state"),
        counted(replayed.restarts, "restart")
    ));
    let invariants = (scenario.invariants.len() - replayed.unchecked.len()) as u64;
    lines.push(format!("{} checked {} times", counted(invariants, "invariant"), grouped(replayed.checks)));
    for name in &replayed.unchecked {
        lines.push(format!("note: `{name}` was not checked, because it asks for messages that are gone"));
    }
    for cut in &replayed.cut {
        lines.push(format!(
            "note: the last {} of {} were not replayed: they need a message of {}, whose log lacks its end",
            counted(cut.events, "event"),
            cut.node,
            cut.sender
        ));
    }
    lines
}

fn exit_code(problem: &Found) -> ExitCode {
    match problem {
        Found::Violated { .. } | Found::CrashViolates { .. } | Found::NotAPath { .. } => ExitCode::Violated,
        Found::Panicked(_) => ExitCode::HandlerPanicked,
        Found::PredicatePanicked { .. } => ExitCode::PredicatePanicked,
    }
}

fn verdict(problem: &Found) -> file::Finding {
    let (kind, name, reason, blame) = match problem {
        Found::Violated { invariant, outcome } | Found::CrashViolates { invariant, outcome } => {
            let blame = outcome.blame().iter();
            let blame = blame.map(|b| BlamedField { node: b.node.to_string(), field: b.field.clone() });
            (VerdictKind::Violated, invariant.clone(), outcome.reason().to_owned(), blame.collect())
        }
        Found::Panicked(fault) => {
            let name = format!("{} of {} ({})", fault.handler, fault.node, fault.node_type);
            (VerdictKind::HandlerPanicked, name, fault.problem.clone(), Vec::new())
        }
        Found::PredicatePanicked { name, panic } => {
            (VerdictKind::PredicatePanicked, name.clone(), panic.clone(), Vec::new())
        }
        Found::NotAPath { why, .. } => (VerdictKind::Violated, PATH.to_owned(), why.clone(), Vec::new()),
    };
    file::Finding { kind, name, reason, blame, round: 0 }
}

/// The last events as a trace that the lab's code can continue.
fn trace(finding: Finding, scenario: &Scenario, origin: Origin) -> TraceFile {
    let Finding { problem, window } = finding;
    let asked = Asked {
        supervision: Supervision::none(),
        invariants: scenario.invariants.clone(),
        step_invariants: scenario.step_invariants.clone(),
        monitors: Vec::new(),
        goals: Vec::new(),
        prunes: Vec::new(),
    };
    let mut recorder = Recorder::new(&asked);
    recorder.file.origin = origin;
    recorder.file.verdict = verdict(&problem);
    let mut state = State::of_run(scenario.system.links(), window.nodes, window.network, asked.supervision);
    recorder.start(&state);
    // It had bytes when it was saved.
    let _has_bytes = recorder.encode_start(&state);
    for event in &window.events {
        match state.step(event, &search::Delivery::default()) {
            Ok(next) => {
                recorder.step(&state, event, &next);
                state = next;
            }
            Err(error) => {
                recorder.fail(event, file::Fault::other(error.to_string()));
                break;
            }
        }
    }
    recorder.finish()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use deploy::{Batch, Event, Header, LogWriter};
    use framework::Address;
    use framework::testing::LabOptions;
    use models::register::Register;
    use search::CancelToken;
    use trace::question::{Ask, Job, Reply, Setup};

    use super::*;

    const SERVER: Address = Address::server(1);

    fn from(sender: Address) -> Event {
        Event::Deliver { from: sender, start: 1, number: 1, saved: 0 }
    }

    /// The log of a run in which this many clients write, and the first one gets its answer last.
    fn write_logs(run: &Path, clients: u16) {
        let options = LabOptions {
            clients: Some(clients),
            own: [("mood".to_owned(), "calm".to_owned())].into(),
            ..LabOptions::default()
        };
        let mut logs = vec![(SERVER, (1..=clients).map(|number| from(Address::client(number))).collect())];
        logs.extend((1..=clients).map(|number| (Address::client(number), vec![Event::Fire { place: 0 }])));
        logs[1].1.push(from(SERVER));
        for (node, events) in logs {
            let folder = run.join(node.to_string());
            fs::create_dir_all(&folder).unwrap();
            let (lab, options) = ("register".to_owned(), options.clone());
            let header = Header { lab, options, node, program: 0, start: 1, saved: 0, durable: None };
            let mut log = LogWriter::create(&folder, &header).unwrap();
            for (time, event) in (0..).zip(std::iter::once(Event::Init).chain(events)) {
                log.append(&Batch { time, events: vec![event], change: None }).unwrap();
            }
        }
    }

    fn command(here: &Path, line: &str) -> (u8, String, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console::buffered(&mut out, &mut err, here.to_owned());
        let args: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let code = super::super::run(&Register, None, &args, &mut console);
        (code.number(), String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
    }

    #[test]
    fn a_run_is_a_path_or_shows_why_not() {
        let here = tempfile::tempdir().unwrap();
        write_logs(&here.path().join("good"), 1);
        let (code, out, err) = command(here.path(), "replay --run good");
        assert_eq!((code, err.as_str()), (0, ""), "{out}");
        assert!(out.starts_with("a path of the model: 3 events replayed\n"), "{out}");
        assert!(out.contains("checked 4 times"), "at the start and after each event: {out}");

        write_logs(&here.path().join("bad"), 2);
        let (code, out, err) = command(here.path(), "replay --run bad --trace t.json");
        assert_eq!((code, err.as_str()), (10, ""), "{out}");
        assert!(
            out.starts_with("violated invariant; expected: texts are kept; but: client1 wrote from-1, but server1 has from-2\n"),
            "{out}"
        );
        let (code, _, err) = command(here.path(), "replay --run nowhere");
        assert_eq!(code, 66);
        assert!(err.contains("nowhere"), "{err}");
    }

    #[test]
    fn a_replay_that_skips_events_is_no_pass() {
        let here = tempfile::tempdir().unwrap();
        write_logs(&here.path().join("good"), 1);
        let (code, out, _) = command(here.path(), "replay --run good --max-time 0.000001ms");
        assert!(code == 20 && out.contains("3 of its 3 events were not checked"), "{out}");

        write_logs(&here.path().join("bad"), 2);
        assert_eq!(command(here.path(), "replay --run bad --max-time 0.000001ms --trace t.json").0, 10);
    }

    /// The trace begins in the middle of the run, and the lab's code continues from there.
    #[test]
    fn the_trace_of_a_violation_continues() {
        let here = tempfile::tempdir().unwrap();
        write_logs(&here.path().join("run"), 2);
        assert_eq!(command(here.path(), "replay --run run --steps 2 --trace t.json").0, 10);
        let way = TraceFile::load(&here.path().join("t.json")).unwrap();
        assert_eq!((way.steps.len(), way.start.encoded.is_some()), (2, true));
        let ask = |ask| {
            let setup = Setup::Trace { options: way.origin.options.clone(), network: way.network.clone() };
            let job = Job { setup, way: way.clone(), from: 0, dropped: Vec::new(), ask };
            crate::perform(&Register, &job, &CancelToken::default(), Supervision::none()).unwrap()
        };
        let Reply::Ran { trace, stuck, .. } = ask(Ask::Run) else { panic!("it runs") };
        assert_eq!(stuck, None);
        let after = |file: &TraceFile| {
            file.steps.iter().map(|step| step.after.clone().unwrap().up).collect::<Vec<_>>()
        };
        assert_eq!(after(&trace), after(&way));
        assert!(trace.steps.last().unwrap().truth.iter().any(|truth| truth.holds == Some(false)));
        assert!(matches!(
            ask(Ask::Search { aim: trace::question::Aim::Goal, within: 1000 }),
            Reply::Found { .. }
        ));
    }
}
