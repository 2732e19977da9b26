//! `--strategy auto`: searches the systems that a lab draws. Each search is that of an ordinary command line, which a finding prints.

use std::ffi::OsString;

use child::Process;
use framework::testing::{Lab, guard};
use search::{Conclusion, Random, Turn, Verdict};
use shell::{Console, ExitCode};
use supervisor::Activity;

use super::job::{Job, failed};
use super::output::Output;
use crate::options;

/// The options that each search has its own values for.
const PER_SEARCH: [&str; 4] = ["--strategy", "--seed", "--max-states", "--max-time"];

/// Searches and reports. `args` are those of `job`, without the options for the output.
pub(super) fn run(
    lab: &dyn Lab,
    job: Job<'_>,
    args: &[String],
    process: &Process,
    console: &mut Console<'_>,
) -> ExitCode {
    if variation(lab, &job, 0).is_empty() {
        return job.run(args, console);
    }
    let mut found = None;
    let report = job.query.run_systems(&job.scenario.system, &mut |turn, adapt| {
        let noted = process.supervision.note_text(Activity::SetUp, "the set-up of the lab");
        let request = options::parse(lab, "search", &arguments(lab, &job, args, turn)).ok()?;
        let mut drawn = Job::new(lab, request, process).ok()?;
        drop(noted);
        let seed = drawn.query.seed;
        adapt(&mut drawn.query);
        drawn.query.seed = seed;
        let report = drawn.query.run(&drawn.scenario.system);
        let has_trace = |report: &search::Report| {
            report.conclusion == Conclusion::Failed
                || matches!(report.results.verdict, Verdict::GoalFound { .. })
        };
        found = report.as_ref().is_ok_and(has_trace).then_some(drawn);
        Some(report)
    });
    let mut report = match report {
        Ok(report) => report,
        Err(error) => return failed(&error, console),
    };
    let job = match found {
        Some(mut drawn) => {
            report.notes.push(format!("found by: {}", drawn.request.command));
            (drawn.request.json, drawn.request.trace) = (job.request.json, job.request.trace);
            drawn
        }
        None => job,
    };
    report.notes.splice(..0, job.notes.iter().cloned());
    let _noted = process.supervision.note_text(Activity::Report, "the report");
    Output { job: &job, report: &report }.write(console)
}

/// Returns the options that the lab draws for a system.
fn variation(lab: &dyn Lab, job: &Job<'_>, system: usize) -> Vec<(&'static str, String)> {
    let options = &job.request.lab;
    let mut random = Random::new(options.seed.rotate_left(32) ^ system as u64);
    guard::catch(|| lab.vary(options, system, &mut |limit| random.below(limit))).unwrap_or_default()
}

/// Returns the command line of a turn: the user's options, and drawn values for the others.
fn arguments(lab: &dyn Lab, job: &Job<'_>, args: &[String], turn: Turn) -> Vec<OsString> {
    let name = |arg: &str| arg.split('=').next().unwrap_or_default().to_owned();
    let (mut given, mut kept) = (args.iter(), Vec::new());
    while let Some(arg) = given.next() {
        if !PER_SEARCH.contains(&name(arg).as_str()) {
            kept.push(arg.clone());
        } else if !arg.contains('=') {
            given.next();
        }
    }
    let seed = job.request.lab.seed.wrapping_add((turn.system as u64) << 8).wrapping_add(turn.round);
    let own = [
        ("strategy", turn.strategy.to_string()),
        ("seed", seed.to_string()),
        ("max-states", turn.states.to_string()),
    ];
    for (option, value) in variation(lab, job, turn.system).into_iter().chain(own) {
        let option = format!("--{option}");
        if kept.iter().all(|arg| name(arg) != option) {
            kept.extend([option, value]);
        }
    }
    kept.into_iter().map(OsString::from).collect()
}
