//! A search that is configured in code, with an introduction for newcomers.

use std::path::{Path, PathBuf};
use std::process::ExitCode as ProcessExitCode;
use std::{env, io};

use framework::testing::predicate::Rule;
use framework::testing::{Predicate, System};
use host::shell::{Console, ExitCode, Workspace};
use search::{Query, Results, Settings, State, Verdict};
use trace::TraceFile;
use trace::explainer::Build;
use trace::file::Origin;
use trace::text::{self, Layout};

use crate::process::{Process, answer, supervised, unsupervised};

/// The number of lines for the events of a demo.
const EVENT_LINES: usize = 40;

/// A search that finds something. The argument of its driver is the path for the trace, if it is not the default one.
#[derive(Clone, Debug)]
pub struct Demo {
    /// The name of the system: `paxos demo`.
    pub name: &'static str,
    /// The command that starts it.
    pub command: &'static str,
    /// The introduction, in a few sentences.
    pub introduction: &'static str,
    /// The system.
    pub system: System,
    /// The settings of the search.
    pub settings: Settings,
    /// Goals whose truth is recorded in the trace, though the search does not look for them.
    pub goals: Vec<Predicate>,
    /// Commands to continue with.
    pub next: &'static [&'static str],
}

impl Demo {
    /// The demo of Paxos, from the result of `models::paxos::demo`. This crate does not depend on that one, which is slow to compile.
    pub fn of_paxos(
        command: &'static str,
        next: &'static [&'static str],
        (introduction, system, [invariant, prune, goal]): (&'static str, System, [Predicate; 3]),
    ) -> Self {
        let settings = Settings::default().invariant(invariant).prune(prune);
        Self { name: "paxos demo", command, introduction, system, settings, goals: vec![goal], next }
    }

    /// The `main` of the demo's driver. The rules name the first wrong step.
    pub fn main(self, rules: &[Rule]) -> ProcessExitCode {
        supervised(|child| {
            answer(child, |process, console| {
                let path = env::args_os().nth(1).map(PathBuf::from);
                self.run(path, rules, process, console)
            })
        })
        .unwrap_or_else(unsupervised)
    }

    /// Runs the demo in this process, without a supervisor. `path` replaces the default path of the trace.
    pub fn print(self, path: Option<PathBuf>, rules: &[Rule], console: &mut Console<'_>) -> ExitCode {
        let process =
            Process { cancel: self.settings.cancel.clone(), supervision: self.settings.supervision };
        self.run(path, rules, &process, console)
    }

    /// Searches and records the trace.
    ///
    /// # Errors
    ///
    /// When a node cannot be started, or the settings do not combine.
    pub fn find(&self, rules: &[Rule]) -> io::Result<(Results, Option<TraceFile>)> {
        let start = State::supervised(&self.system, self.settings.supervision).map_err(io::Error::other)?;
        let mut query = Query::new(self.settings.clone());
        let results = query.run(&start).map_err(io::Error::other)?.results;
        // The trace records these goals, but no search looks for them.
        query.reachable.clone_from(&self.goals);
        let origin =
            Origin { lab: self.name.to_owned(), command: self.command.to_owned(), ..Origin::default() };
        let trace = crate::replay::record(&query, &results, origin, rules, |_| {});
        Ok((results, trace))
    }

    fn run(
        mut self,
        path: Option<PathBuf>,
        rules: &[Rule],
        process: &Process,
        console: &mut Console<'_>,
    ) -> ExitCode {
        if let Some(Err(error)) =
            path.as_ref().map(|path| TraceFile::check_destination(&console.here.join(path)))
        {
            console.error(error);
            return ExitCode::BadFile;
        }

        self.settings.cancel = process.cancel.clone();
        self.settings.supervision = process.supervision;
        let (results, mut trace) = match self.find(rules) {
            Ok(found) => found,
            Err(error) => {
                console.error(&error);
                return ExitCode::Internal;
            }
        };
        if let Some(file) = &mut trace {
            trace::code::complete(file, &source_root());
        }
        let saved = trace.as_ref().and_then(|trace| save(trace, path, console));
        let found = matches!(results.verdict, Verdict::Violated { .. }) && trace.is_some();
        let code = if found { ExitCode::Success } else { ExitCode::Internal };
        let written = console.print(&self.lines(&results, trace, saved.as_deref(), console));
        console.written(written, code)
    }

    fn lines(
        &self,
        results: &Results,
        trace: Option<TraceFile>,
        saved: Option<&str>,
        console: &Console<'_>,
    ) -> Vec<String> {
        let width = Layout::default().width.min(console.width);
        let mut lines = text::wrapped(self.introduction, width);
        lines.push(String::new());
        lines.push(results.verdict.to_string());
        let states = trace::numbers::counted(results.stats.states, "state");
        lines.push(format!("searched {states} in {}", trace::numbers::seconds(results.stats.elapsed)));
        if let Some(trace) = trace {
            let show =
                saved.map(|path| format!("{} show {}", host::shell::program(), host::shell::quoted(path)));
            let next = show.into_iter().chain(self.next.iter().map(ToString::to_string)).collect();
            let layout = Layout { max_lines: EVENT_LINES, width, next: Vec::new() };
            lines.extend(text::account(&trace, &layout));
            lines.extend(
                trace::explainer::explain(trace, None, &source_root(), &Build::Never)
                    .conclusion(&Layout { next, ..layout }),
            );
        }
        lines
    }
}

/// The workspace with the demo's source, which need not be the one around the current folder.
fn source_root() -> PathBuf {
    let installed_from = |_| Workspace::of_project(Path::new(env!("CARGO_MANIFEST_DIR")));
    Workspace::of_this_program().unwrap_or_else(installed_from).root
}

fn save(trace: &TraceFile, path: Option<PathBuf>, console: &mut Console<'_>) -> Option<String> {
    let path = match path {
        Some(path) => console.here.join(path),
        None => Workspace::find(&console.here).ok()?.trace_path("demo"),
    };
    match trace.save(&path) {
        Ok(()) => Some(console.relative(&path)),
        Err(error) => {
            console.error(&error);
            None
        }
    }
}
