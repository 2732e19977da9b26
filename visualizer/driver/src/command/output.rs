//! Saves the traces of a report, and prints it as text or JSON.

use std::path::PathBuf;
use std::{io, mem};

use host::shell::{Console, ExitCode, Workspace};
use job::{Answer, Finding, Job, Summary};
use search::{Results, Verdict};
use serde::Serialize;
use trace::explainer::Found;
use trace::numbers::counted;
use trace::text::{self, Layout, in_words, one_line};
use trace::{TraceFile, TraceFileError};

use crate::ending::{conclusion_code, exit_code};
use crate::options::Request;
use crate::{finish, json, missed};

/// The intended number of lines for the way to the state nearest to a goal.
const WAY_LINES: usize = 16;

/// The answer to a request.
pub(super) struct Output<'a> {
    pub(super) request: &'a Request,
    pub(super) job: &'a Job,
    pub(super) answer: &'a Answer,
    pub(super) summary: &'a Summary,
    /// Whether it saves a single trace, or leaves that to the caller.
    pub(super) saves: bool,
}

impl<'a> Output<'a> {
    /// Writes everything, and returns the exit code.
    pub(super) fn write(&self, console: &mut Console<'_>, found: &mut Vec<Found>) -> ExitCode {
        let code = conclusion_code(&self.answer.report);
        if self.answer.report.earlier.is_empty() {
            self.write_one(code, console, found)
        } else {
            self.write_all(code, console, found)
        }
    }

    fn write_one(&self, code: ExitCode, console: &mut Console<'_>, unexplained: &mut Vec<Found>) -> ExitCode {
        let request = self.request;
        let finding = self.answer.findings.first();
        let found = finding.and_then(|finding| finding.trace.as_ref());
        let way = self.answer.missed.as_ref();
        let trace = found.or(way);

        let mut report = self.answer.report.clone();
        let mut summary = self.summary.clone();
        if trace.is_none() && request.trace.is_some() {
            let note = "no trace saved: the search found nothing";
            report.notes.push(note.to_owned());
            summary.notes.push(note.to_owned());
        }
        let saved =
            trace.map(|trace| self.save(trace, console)).transpose().map_err(|error| console.error(error));
        let path = saved.clone().ok().flatten().flatten();

        let written = if request.json {
            let json = json::Report {
                trace: path.as_deref(),
                missed: report.missed.as_ref().map(missed::Report::of),
                can_finish: report
                    .can_finish
                    .iter()
                    .map(|(goal, found)| finish::Report::of(goal, found))
                    .collect(),
                notes: &report.notes,
                ..self.json(finding, &self.answer.report.results, code)
            };
            print_json(&json, console)
        } else {
            let mut lines = summary.lines(&report, console.width);
            lines.extend(self.missed_lines(way, console.width));
            lines.extend(found.iter().flat_map(|trace| events(trace, console.width)));
            if let Some(trace) = found.or(way.filter(|way| way.wrong_step().is_some())) {
                unexplained.push(Found { report: lines, trace: trace.clone(), saved: path });
                Ok(())
            } else {
                let show = |path| {
                    [
                        "Next:".to_owned(),
                        format!("  {} show {}", host::shell::program(), host::shell::quoted(path)),
                    ]
                };
                lines.extend(path.as_deref().into_iter().flat_map(show));
                console.print(&lines)
            }
        };
        match console.written(written, code) {
            ExitCode::Success if saved.is_err() => ExitCode::Internal,
            code => code,
        }
    }

    /// Writes the failures of `--keep-going`.
    fn write_all(&self, code: ExitCode, console: &mut Console<'_>, unexplained: &mut Vec<Found>) -> ExitCode {
        let Answer { report, findings, .. } = self.answer;
        let failures: Vec<&Results> = report.failures().collect();
        let (mut lines, mut paths) = (Vec::new(), Vec::new());
        for (number, failure) in (1..).zip(&failures) {
            let trace = findings[number - 1].trace.clone();
            let path = trace.as_ref().and_then(|trace| self.save_numbered(trace, number, console));
            let verdict = in_words(&failure.verdict.to_string());
            lines.push(one_line(&format!("failure {number} of {}: {verdict}", failures.len())));
            if let Some(trace) = trace.filter(|_| !self.request.json) {
                lines.extend(events(&trace, console.width));
                unexplained.push(Found { report: mem::take(&mut lines), trace, saved: path.clone() });
            }
            lines.push(String::new());
            paths.push(path);
        }
        let written = if self.request.json {
            // The details describe the last search.
            let failure = |i: usize| json::Report {
                trace: paths[i].as_deref(),
                guided: None,
                reduction: None,
                ..self.json(Some(&findings[i]), failures[i], exit_code(&failures[i].verdict))
            };
            let all = (0..failures.len()).map(failure).collect();
            let rest = Box::new(self.json(None, &report.results, exit_code(&report.results.verdict)));
            print_json(&json::Report { failures: all, rest: Some(rest), ..failure(0) }, console)
        } else {
            lines.push(format!("Found {}. The search for more:", counted(failures.len() as u64, "failure")));
            lines.extend(self.summary.lines(report, console.width));
            console.print(&lines)
        };
        console.written(written, code)
    }

    /// Describes one search: that of a finding, or else the user's own.
    fn json(&self, finding: Option<&'a Finding>, results: &'a Results, code: ExitCode) -> json::Report<'a> {
        let report = &self.answer.report;
        let job = finding.map_or(self.job, |finding| &finding.job);
        let strategy = finding.map_or(self.answer.query.strategy, |finding| finding.strategy);
        json::Report {
            notes: &report.notes,
            warnings: &report.warnings,
            obligations: &report.obligations,
            left_out: report.omissions.iter().map(ToString::to_string).collect(),
            reduction: report.details.reduction.as_ref(),
            guided: report.details.reach.as_ref(),
            bounds: job.bounds.iter().map(|(bound, max)| (bound.name, *max)).collect(),
            ..json::Report::new(job.lab, &job.command, strategy.name(), results, code)
        }
    }

    /// Describes a missed goal. `way` leads to the nearest state or into a trap.
    fn missed_lines(&self, way: Option<&TraceFile>, width: usize) -> Vec<String> {
        let Some(missed) = &self.answer.report.missed else { return Vec::new() };
        let mut lines = vec![String::new()];
        lines.extend(missed.lines().iter().map(|line| in_words(line)));
        if let Some(way) = way.filter(|way| !missed.goals.is_empty() && way.events().next().is_some()) {
            let end = if way.wrong_step().is_some() { "a wrong step" } else { "that state" };
            lines.push(format!("The path to {end}:"));
            lines.extend(text::way(way, &Layout { width, max_lines: WAY_LINES, ..Layout::default() }));
        }
        lines
    }

    /// Returns the path that the user chose, or one in the folder of failing traces.
    pub(super) fn path(&self, kind: &str, console: &Console<'_>) -> Option<PathBuf> {
        match &self.request.trace {
            Some(path) => Some(console.here.join(path)),
            None => {
                Some(Workspace::find(&console.here).ok()?.trace_path(&format!("{}-{kind}", self.job.lab)))
            }
        }
    }

    /// Saves a trace, and returns its path. That of a goal is only saved on request.
    fn save(&self, trace: &TraceFile, console: &Console<'_>) -> Result<Option<String>, TraceFileError> {
        let is_goal = matches!(self.answer.report.results.verdict, Verdict::GoalFound { .. });
        let is_wanted = !is_goal || self.request.trace.is_some();
        let Some(path) = self.path(trace.verdict.kind.word(), console).filter(|_| is_wanted) else {
            return Ok(None);
        };
        if self.saves {
            trace.save(&path)?;
        }
        Ok(Some(console.relative(&path)))
    }

    /// Saves a trace with a number after its name, and returns the path.
    fn save_numbered(&self, trace: &TraceFile, number: usize, console: &mut Console<'_>) -> Option<String> {
        let path = self.path("failure", console)?;
        let path = path.with_file_name(format!("{}-{number}.json", path.file_stem()?.display()));
        trace.save(&path).map_err(|error| console.error(error)).ok()?;
        Some(console.relative(&path))
    }
}

fn events(trace: &TraceFile, width: usize) -> Vec<String> {
    [vec![String::new()], text::account(trace, &Layout { width, ..Layout::default() })].concat()
}

pub(super) fn print_json(report: &impl Serialize, console: &mut Console<'_>) -> io::Result<()> {
    console.print(&[serde_json::to_string(report).map_err(io::Error::other)?])
}
