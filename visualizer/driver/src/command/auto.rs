//! `--strategy auto`: builds the systems that a lab draws. Each search is that of an ordinary command line, which a finding prints.

use child::Process;
use explainer::Found;
use framework::Drift;
use framework::testing::{Lab, Links};
use search::{DrawnOption, QueryError, Turn, Unsearched, Variation, Verdict};
use shell::{Console, DRIFT_OPTION, ExitCode, LINKS_OPTION};
use supervisor::Activity;

use super::job::{Job, failed};
use super::output::Output;
use super::{Verb, without_system};
use crate::options::Request;
use crate::set_up::NoScenario;
use crate::switches;

/// The options that the command line of one search does not take from the user's.
const NOT_REPEATED: [&str; 6] = ["strategy", "seed", "max-states", "max-time", "json", "trace"];

/// The number of fatal inputs from which drawn systems are not reduced. In each, the reduction may try another that no execution has, and that
/// costs a restart of the process.
const DEATHS_MAX: usize = 2;

/// The reason why the searches have no report.
#[derive(Debug, thiserror::Error)]
enum Stop {
    #[error(transparent)]
    Query(#[from] QueryError),
    #[error("{0}")]
    Lab(NoScenario),
}

/// Searches and reports.
pub(super) fn run(
    lab: &dyn Lab,
    job: &Job<'_>,
    process: &Process,
    console: &mut Console<'_>,
    found: &mut Vec<Found>,
) -> ExitCode {
    let mut finders = Vec::new();
    let report = job.query.run_drawn(Some(&job.scenario.system), &mut |turn, adapt| {
        let mut drawn = draw(lab, &job.request, turn, process)?;
        adapt(&mut drawn.query);
        drawn.query.reduce = drawn.request.reduce;
        // `--seed` selects both the workload and the walks.
        drawn.query.seed = drawn.request.lab.seed;
        let report =
            drawn.query.run(&drawn.scenario.system).map_err(|error| Unsearched::Error(error.into()))?;
        if let Verdict::HandlerPanicked(fault) = &report.results.verdict
            && fault.handler == "init"
            && let Some(skipped) = unwritten(&fault.problem)
        {
            return Err(skipped);
        }
        if report.results.trace.is_some() || report.failures().next().is_some() {
            finders.push((turn, drawn));
        }
        Ok(report)
    });
    let mut report = match report {
        Ok(report) => report,
        Err(Stop::Query(error)) => return failed(&error, console),
        Err(Stop::Lab(problem)) => return without_system(&problem, lab, Verb::Search, console),
    };
    let finder = |found_in: &Option<Turn>| {
        finders.iter().find(|(turn, _)| Some(*turn) == *found_in).map_or(job, |(_, drawn)| drawn)
    };
    let jobs: Vec<&Job<'_>> = report.details.found_in.iter().map(finder).collect();
    let assumed = if report.earlier.is_empty() { jobs.first().unwrap_or(&job) } else { job };
    report.notes.splice(..0, assumed.notes.iter().cloned());
    report.notes.extend(finders.iter().map(|(_, drawn)| format!("found by: {}", drawn.request.command)));
    report.notes.extend(job.next_steps(&report));
    let _noted = process.supervision.note_text(Activity::Report, "the report");
    Output { job, report: &report, finders: &jobs }.write(console, found)
}

/// Builds the search of a turn: the user's options, and drawn values for the others.
fn draw<'a>(
    lab: &'a dyn Lab,
    given: &Request,
    turn: Turn,
    process: &Process,
) -> Result<Job<'a>, Unsearched<Stop>> {
    let _noted = process.supervision.note_text(Activity::SetUp, "the set-up of the lab");
    let invalid = |problem| Unsearched::Error(Stop::Lab(NoScenario::Refused(problem)));
    let is_given = |name: &str| given.given.iter().any(|(option, _)| option == name);
    let variation = Variation::draw(lab, &given.lab, &is_given, turn.system).map_err(invalid)?;
    if variation.is_empty() {
        return Err(Unsearched::Absent);
    }
    // Symmetry must not keep a system with step invariants from being built.
    let mut request = Request { lab: variation.options.clone(), symmetry: false, ..given.clone() };
    request.lab.seed = request.lab.seed.wrapping_add(turn.round);
    for option in &variation.of_search {
        apply(lab, option, &mut request).map_err(invalid)?;
    }
    let command = command_line(lab, &request, &variation, turn);
    let mut job = Job::new(lab, request, process).map_err(|problem| match problem {
        NoScenario::Refused(reason) => Unsearched::Refused(reason),
        NoScenario::Panicked { lab, text } => unwritten(&text).unwrap_or_else(|| {
            let text = format!("{text}\nin the drawn system of: {command}");
            Unsearched::Error(Stop::Lab(NoScenario::Panicked { lab, text }))
        }),
    })?;
    job.query.settings.symmetry = given.symmetry;
    let mut applied = job.query.clone();
    turn.apply(&mut applied);
    job.request.symmetry = applied.settings.symmetry;
    job.request.reduce = !turn.strategy.samples() && process.supervision.fatal.len() < DEATHS_MAX;
    job.request.command = command_line(lab, &job.request, &variation, turn);
    Ok(job)
}

/// Skips a drawn system whose nodes stop at a `todo!` before their first event: it belongs to a part that the user has not begun.
fn unwritten(panic: &str) -> Option<Unsearched<Stop>> {
    Some(Unsearched::Refused(format!(
        "{}{}",
        portable::TODO,
        portable::after_todo(panic)?.lines().next().unwrap_or_default()
    )))
}

fn apply(lab: &dyn Lab, option: &DrawnOption, request: &mut Request) -> Result<(), String> {
    let Request { lab: options, switches, .. } = request;
    let invalid = |reason: String| option.invalid(&reason);
    let node = || switches::node_switch(&option.value).map_err(invalid);
    match option.name {
        "links" => _ = options.own.insert(LINKS_OPTION.to_owned(), option.parse::<Links>()?.to_string()),
        "drift" => _ = options.own.insert(DRIFT_OPTION.to_owned(), option.parse::<Drift>()?.to_string()),
        "crashes" => switches.crashes = option.parse()?,
        "restarts" => switches.restarts = Some(option.parse()?),
        "crash" => switches.crash.push(node()?),
        "sender" => switches.senders.push(node()?),
        "receiver" => switches.receivers.push(node()?),
        "timers" => switches.timers.push(node()?),
        "link" => switches.links.push(switches::link_switch(&option.value).map_err(invalid)?),
        "partition" => switches.partition = Some(switches::partition(&option.value).map_err(invalid)?),
        "max-depth" => request.max_depth = Some(option.parse()?),
        _ => request.bounds.push(option.bound(&lab.bounds())?),
    }
    Ok(())
}

/// Returns the command that repeats the search of a turn.
fn command_line(lab: &dyn Lab, request: &Request, variation: &Variation, turn: Turn) -> String {
    let drawn = variation.of_system.iter().chain(&variation.of_search);
    let drawn = drawn.map(|option| (option.name, Some(option.value.clone())));
    let given = request.given.iter().map(|(name, value)| (name.as_str(), value.clone()));
    let given = given.filter(|(name, _)| *name != "symmetry" || request.symmetry);
    let of_turn = [
        ("strategy", Some(turn.strategy.to_string())),
        ("seed", Some(request.lab.seed.to_string())),
        ("max-states", Some(turn.states.to_string())),
    ];
    let options = given.chain(drawn).filter(|(name, _)| !NOT_REPEATED.contains(name)).chain(of_turn);
    let options = options.chain(request.reduce.then_some(("reduce", None)));
    let words = options.flat_map(|(name, value)| match value {
        Some(value) if value.starts_with('-') => vec![format!("--{name}={value}")],
        value => [format!("--{name}")].into_iter().chain(value).collect(),
    });
    shell::line(&shell::command("search", lab.name()), &words.collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use framework::testing::{LabOption, LabOptions, Scenario, StepPredicate};
    use models::register::Register;
    use search::{Allocation, CancelToken, Strategy};
    use supervisor::{FatalInput, Supervision};

    use super::*;

    /// The register, which has a step invariant with two clients.
    struct Stepped;

    impl Lab for Stepped {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn vary(
            &self,
            _: &LabOptions,
            system: usize,
            _: &mut dyn FnMut(usize) -> usize,
        ) -> Vec<(&'static str, String)> {
            vec![("clients", (system + 1).to_string())]
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            let any = (options.clients == Some(2)).then(|| StepPredicate::new("any", |_| true.into()));
            Ok(Scenario { step_invariants: Vec::from_iter(any), ..Register.scenario(options)? })
        }
    }

    #[test]
    fn after_deaths_no_bound_is_accepted_and_no_drawn_system_is_reduced() {
        let args = ["--strategy", "auto", "--accept-bound"].map(Into::into);
        let request = crate::options::parse(&Stepped, "search", &args).unwrap();
        let input =
            FatalInput { digest: 0, activity: Activity::Handler, problem: String::new(), hangs: false };
        let mut turn = Allocation::new(10).next_turn().unwrap();
        turn.strategy = Strategy::Bfs;
        for (deaths, expected) in [(0, (true, true)), (1, (false, true)), (2, (false, false))] {
            let supervision = Supervision { fatal: vec![input.clone(); deaths], ..Supervision::default() };
            let process =
                Process { cancel: CancelToken::default(), supervision: Box::leak(supervision.into()) };
            let job = draw(&Stepped, &request, turn, &process).unwrap();
            assert_eq!((job.query.accept_bound, job.request.command.contains("--reduce")), expected);
        }
    }

    #[test]
    fn a_turn_and_its_command_reduce_and_use_symmetry_where_those_apply() {
        let args = ["--strategy", "auto", "--symmetry"].map(Into::into);
        let request = crate::options::parse(&Stepped, "search", &args).unwrap();
        let process = Process { cancel: CancelToken::default(), supervision: Supervision::none() };
        let mut turn = Allocation::new(10).next_turn().unwrap();
        for (system, strategy, options) in [
            (0, Strategy::Guided, "--clients 1 --strategy guided --seed 0 --max-states 10"),
            (0, Strategy::Bfs, "--symmetry --clients 1 --strategy bfs --seed 0 --max-states 10 --reduce"),
            (1, Strategy::Bfs, "--clients 2 --strategy bfs --seed 256 --max-states 10 --reduce"),
        ] {
            (turn.system, turn.strategy) = (system, strategy);
            let mut job = draw(&Stepped, &request, turn, &process).unwrap();
            assert_eq!(job.request.command, format!("cargo lab search register {options}"));
            turn.apply(&mut job.query);
            assert_eq!(job.query.settings.symmetry, options.contains("--symmetry"));
        }
    }
}
