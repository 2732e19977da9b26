//! The result of a check: its text, and its saved traces.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::{env, fmt};

use search::Results;
use shell::Workspace;
use trace::TraceFile;
use trace::numbers::{counted, seconds};
use trace::text::{self, Layout};

/// The result of a [`Check`](crate::Check). It displays as the message of a failed test.
#[derive(Clone, Debug)]
#[must_use = "a test that ignores the report always passes; use `assert_ok`"]
pub struct Report {
    /// The main search; with `keep_going`, the last one.
    pub results: Results,
    /// The searches that found a failure. A spent budget and a missed goal are not among them.
    pub failures: Vec<Results>,
    /// The saved traces.
    pub traces: Vec<PathBuf>,
    counterexamples: Vec<String>,
    problems: Vec<String>,
    notes: Vec<String>,
}

impl Report {
    pub(crate) fn new(results: Results, notes: Vec<String>) -> Self {
        Self { results, notes, failures: vec![], traces: vec![], counterexamples: vec![], problems: vec![] }
    }

    /// Whether the check passed.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.counterexamples.is_empty() && self.problems.is_empty()
    }

    pub(crate) fn fail(&mut self, problem: String) {
        self.problems.push(problem);
    }

    /// Adds a failure, and saves its trace under the name of the test.
    pub(crate) fn add(&mut self, failure: Results, trace: Option<&TraceFile>, test: &str) {
        let mut lines = vec![text::one_line(&failure.verdict.to_string())];
        if let Some(trace) = trace {
            let here = env::current_dir().unwrap_or_default();
            let path = Workspace::of_project(&here).trace_path(&file_name(test));
            let mut layout = Layout { width: text::columns(false), ..Layout::default() };
            match trace.save(&path) {
                Ok(()) => {
                    let shown = path.strip_prefix(&here).unwrap_or(&path).to_string_lossy();
                    layout.next.push(format!("everyorder show {}", shell::quoted(&shown)));
                    self.traces.push(path);
                }
                Err(error) => self.fail(error.to_string()),
            }
            lines.extend(text::body(trace, &layout));
        }
        self.counterexamples.push(lines.join("\n"));
        self.failures.push(failure);
    }
}

/// Returns a name that no other trace of this run has: the test binary's, the test's, and a number from the second on.
fn file_name(test: &str) -> String {
    static USED: Mutex<BTreeMap<String, u32>> = Mutex::new(BTreeMap::new());
    let program = env::current_exe().unwrap_or_default();
    let program = program.file_name().unwrap_or_default().to_string_lossy();
    // Cargo appends a hash.
    let program = program.split('-').next().unwrap_or_default();
    let name = format!("{program}-{}", test.replace("::", "-"));
    let name: String =
        name.chars().map(|c| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' }).take(200).collect();
    let mut used = USED.lock().unwrap_or_else(PoisonError::into_inner);
    let count = used.entry(name.clone()).or_default();
    *count += 1;
    if *count == 1 { name } else { format!("{name}.{count}") }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Results { verdict, stats, .. } = &self.results;
        if self.is_ok() && self.notes.is_empty() {
            writeln!(f, "{verdict}")?;
        }
        for part in self.counterexamples.iter().chain(&self.problems).chain(&self.notes) {
            writeln!(f, "{part}\n")?;
        }
        write!(f, "{}, depth {}, {}", counted(stats.states, "state"), stats.depth, seconds(stats.elapsed))
    }
}
