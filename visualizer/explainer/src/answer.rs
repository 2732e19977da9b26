//! The answer of a driver, whose traces the process that started it explains.

use serde::{Deserialize, Serialize};
use shell::{Console, Standalone, Workspace};
use trace::TraceFile;
use trace::text::Layout;

use crate::{Build, explain, lacks_lines};

/// The result of a supervised command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// Its exit code, and the output that follows the explanations.
    #[serde(flatten)]
    pub rest: shell::Answer,
    /// The traces to explain.
    #[serde(default)]
    pub found: Vec<Found>,
}

/// A trace that a search has found.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Found {
    /// The lines of the report before its explanation.
    pub report: Vec<String>,
    /// The trace.
    #[serde(deserialize_with = "trace::file::embedded")]
    pub trace: TraceFile,
    /// Its path, if it was saved.
    pub saved: Option<String>,
}

impl Found {
    /// Prints the report, the explanation and the next commands. `may_build` says whether cargo may build the lab with coverage counters.
    ///
    /// # Errors
    ///
    /// When the output cannot be written.
    pub fn print(self, may_build: bool, console: &mut Console<'_>) -> std::io::Result<()> {
        let Self { report, trace, saved } = self;
        console.print(&report)?;
        let can_locate = saved.is_some() && Standalone::get().is_none() && lacks_lines(&trace);
        // Without rules, the event to look at is too uncertain to make everybody wait for a build.
        let build = if may_build && can_locate && trace.is_judged() { Build::Local } else { Build::Never };
        if console.progress && matches!(build, Build::Local) {
            let _nobody_reads =
                writeln!(console.err, "finding the lines that ran (the first time, this compiles)");
        }
        // The trace of a goal is only saved on request.
        let saving = saved.is_none().then(|| format!("{} --trace trace.json", trace.origin.command));
        let file = shell::quoted(saved.as_deref().unwrap_or("trace.json"));
        let verbs = ["show"].into_iter().chain(can_locate.then_some("locate"));
        let next = saving.into_iter().chain(verbs.map(|verb| format!("{} {verb} {file}", shell::program())));
        let layout = Layout { next: next.collect(), width: console.width, ..Layout::default() };
        let root =
            Workspace::find(&console.here).unwrap_or_else(|_| Workspace::of_project(&console.here)).root;
        let path = saved.map(|saved| console.here.join(saved));
        console.print(&explain(trace, path.as_deref(), &root, &build).conclusion(&layout))
    }
}
