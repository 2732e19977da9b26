//! The command `search`: runs a job, with other processes if there are any, and adds the command's notes to its report.

use framework::testing::{Lab, Tracked};
use host::shell::{Console, ExitCode};
use host::supervisor::Activity;
use job::{Answer, Job, JobError};
use search::{Conclusion, Disk, DiskError, QueryError, Syntax};
use trace::TraceFile;
use trace::explainer::Found;

use super::auto::Systems;
use super::output::Output;
use super::prepare::{is_repeated, placeholder_peers};
use super::{Verb, without_system};
use crate::options::Request;
use crate::together::{self, Together};

/// Searches and reports.
pub(super) fn run(
    lab: &dyn Lab,
    request: &Request,
    mut job: Job,
    console: &mut Console<'_>,
    found: &mut Vec<Found>,
) -> ExitCode {
    if let Some(Err(error)) =
        request.trace.as_ref().map(|path| TraceFile::check_destination(&console.here.join(path)))
    {
        console.error(error);
        return ExitCode::BadFile;
    }

    let supervision = job.query.settings.supervision;
    let is_repeated = is_repeated(supervision);
    if let Some(disk) = job.query.disk.take() {
        let disk = Disk { folder: console.here.join(&disk.folder), ..disk };
        job.query.disk = Some(if is_repeated { disk.or_resume() } else { disk });
    }

    let is_shared = job.query.peers.take().is_some();
    let mut together = None;
    if is_shared && !is_repeated {
        match Together::start(request, supervision) {
            Ok(started) => together = Some(started),
            Err(problem) => {
                console.error(problem);
                return ExitCode::NotRunning;
            }
        }
    }

    job.query.tracker = lab.tracker(&request.lab);
    let mut answer = match search(lab, request, &job, together) {
        Ok(answer) => answer,
        Err(JobError::Query(error)) => return failed(&error, job.query.disk.as_ref(), console),
        Err(JobError::System(problem)) => return without_system(&problem, lab, Verb::Search, console),
    };

    // A repeated search accepts no bound, so that must not be suggested.
    let mut advised = answer.query.clone();
    advised.accept_bound |= is_repeated;
    advised.peers = placeholder_peers(request);
    let mut summary = job.summary(&answer, &advised, Syntax::Flags);

    // The JSON and the details have all notes.
    let mut notes = job.of_finding(&answer).assumptions();
    if is_shared && is_repeated {
        let note = "repeated in one process, because some code ends the process";
        notes.push(note.to_owned());
        summary.notes.push(note.to_owned());
    } else if is_shared {
        notes.extend(together::lines(&answer.report.details.shares));
    }
    if !request.implied.is_empty() {
        let note = format!(
            "to keep the system small, this search added {}",
            host::shell::line("", &request.implied).trim()
        );
        notes.push(note.clone());
        summary.notes.push(note);
    }
    if let Some(mut tracked) = progress(&job, &answer, is_shared) {
        notes.extend_from_slice(&tracked.lines);
        answer.report.warnings.extend_from_slice(&tracked.warnings);
        if let Some(missed) = &tracked.missed {
            answer.report.warnings.push(missed.clone());
            if answer.report.conclusion == Conclusion::Passed {
                answer.report.conclusion = Conclusion::Undecided;
                summary.withdraw_pass(missed);
            } else {
                tracked.warnings.push(missed.clone());
            }
        }
        summary.add_progress(tracked);
    }
    answer.report.notes.splice(..0, notes);
    answer.report.notes.extend(advised.next_steps(&answer.report, Syntax::Flags));

    let _noted = supervision.note_text(Activity::Report, "the report");
    Output { request, job: &job, answer: &answer, summary: &summary, saves: true }.write(console, found)
}

/// Returns what the lab's tracker has seen, unless the search has found a failure.
fn progress(job: &Job, answer: &Answer, is_shared: bool) -> Option<Tracked> {
    let report = &answer.report;
    let tracker = job.query.tracker.as_ref().filter(|_| report.failures().next().is_none())?;
    let mut tracked = tracker.progress(report.details.systems > 1);

    if is_shared || job.query.disk.as_ref().is_some_and(|disk| disk.resume) {
        for line in tracked.lines.iter_mut().chain(&mut tracked.warnings).chain(&mut tracked.missed) {
            line.push_str(" (judged only by the states that this process has checked)");
        }
    }
    Some(tracked)
}

fn search(
    lab: &dyn Lab,
    request: &Request,
    job: &Job,
    together: Option<Together>,
) -> Result<Answer, JobError> {
    let mut job = job.clone();
    if let Some(together) = &together {
        together.share(&mut job.query, request.processes);
    }

    // The JSON has the events up to the state nearest to a missed goal, so its trace must end there too.
    let mut answer =
        job.run(&job.setup.scenario.system, &Systems { lab, request, job: &job }, !request.json)?;

    // `together` waits for the connection to close, so nothing may keep that.
    answer.query.peers = None;
    for finding in &mut answer.findings {
        finding.job.query.peers = None;
    }
    Ok(answer)
}

/// Reports that a search has no results.
fn failed(error: &QueryError, disk: Option<&Disk>, console: &mut Console<'_>) -> ExitCode {
    let here = format!("{}/", console.here.display());
    let (advice, code) = match error {
        QueryError::Lost(_) => (
            ", so the search has no result. A search without `--processes` and `--hosts` names code that ends its process",
            ExitCode::NotRunning,
        ),
        QueryError::Disk(DiskError::Occupied(_)) => (" (`--resume` continues it)", ExitCode::Usage),
        QueryError::Disk(DiskError::Different { .. }) => {
            ("; repeat the options of its first run, or give another folder", ExitCode::Usage)
        }
        QueryError::Disk(DiskError::Io { .. } | DiskError::Damaged(_)) => ("", ExitCode::BadFile),
        _ => ("", ExitCode::Usage),
    };
    console.error(format_args!("{}{advice}", error.to_string().replace(&here, "")));
    if matches!(error, QueryError::Disk(DiskError::Io { .. })) && disk.is_some_and(Disk::has_progress) {
        let help = "the search continues from its last checkpoint if you repeat the command with `--resume`";
        let _reader_is_gone = writeln!(console.err, "\n{help}");
    }
    code
}
