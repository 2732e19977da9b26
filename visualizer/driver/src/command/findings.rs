//! `search --keep-going`: finds and reports all distinct failures.

use std::mem;

use search::Findings;
use search::record::record_with_goals;
use shell::{Console, ExitCode, Workspace};
use supervisor::Activity;
use trace::TraceFile;
use trace::numbers::counted;
use trace::text::one_line;

use super::{Job, print_json};
use crate::ending::exit_code;
use crate::human;
use crate::json::Report;

impl Job<'_> {
    pub(super) fn keep_going(&mut self) -> Findings {
        search::keep_going(&self.settings.clone(), |settings| {
            let original = mem::replace(&mut self.settings, settings.clone());
            let results = self.search(None);
            self.settings = original;
            results.ok().expect("a search in the memory of one process has results")
        })
    }

    /// Saves and prints one or more failures. The first decides the exit code.
    pub(super) fn report_findings(&self, findings: &Findings, console: &mut Console<'_>) -> ExitCode {
        let _noted = self.settings.supervision.note_text(Activity::Report, "the report");
        let Findings { failures, rest, .. } = findings;
        // No search gets past some failures, such as a handler that hangs.
        let failures: Vec<_> = failures.iter().chain(rest.trace.is_some().then_some(rest)).collect();
        let (strategy, goals) = (self.request.strategy.word(), &self.scenario.goals);
        let (mut lines, mut paths) = (Vec::new(), Vec::new());
        for (number, failure) in (1..).zip(&failures) {
            let trace = record_with_goals(failure, &self.settings, goals, self.origin(), strategy);
            let path = trace.as_ref().and_then(|trace| self.save_numbered(trace, number, console));
            lines.push(one_line(&format!("failure {number} of {}: {}", failures.len(), failure.verdict)));
            lines.extend(self.trace_lines(trace.as_ref(), path.as_deref(), console.width));
            lines.push(String::new());
            paths.push(path);
        }
        let written = if self.request.json {
            let report = |i: usize| Report {
                trace: paths[i].as_deref(),
                // These describe the last search.
                guided: None,
                reduction: None,
                ..self.report(failures[i], exit_code(&failures[i].verdict, false))
            };
            let rest = Some(Box::new(self.report(rest, exit_code(&rest.verdict, false))));
            print_json(
                &Report { failures: (0..failures.len()).map(report).collect(), rest, ..report(0) },
                console,
            )
        } else {
            lines.push(format!("Found {}. The search for more:", counted(failures.len() as u64, "failure")));
            lines.extend(human::lines(rest, &[], &self.notes));
            console.print(&lines)
        };
        console.written(written, exit_code(&failures[0].verdict, false))
    }

    /// Saves a trace with a number after its name, and returns the path.
    fn save_numbered(&self, trace: &TraceFile, number: usize, console: &mut Console<'_>) -> Option<String> {
        let path = match &self.request.trace {
            Some(path) => console.here.join(path),
            None => Workspace::find(&console.here).ok()?.trace_path(&format!("{}-failure", self.lab)),
        };
        let path = path.with_file_name(format!("{}-{number}.json", path.file_stem()?.display()));
        trace.save(&path).map_err(|error| console.error(error)).ok()?;
        Some(console.relative(&path))
    }
}
