//! Turns the trace of a failure into its explanation, for commands, tests, checks and the grader.
//!
//! The trace comes from the process that has the nodes, with the first wrong step in it (`job::replay::record`). [`explain`] adds the lines
//! that ran, if it may build the lab with coverage counters. This crate runs no handler itself.

mod answer;
pub mod counters;
mod executed;
mod target;

use std::path::{Path, PathBuf};

use crate::question::Counting;
use crate::text::{self, Explanation, Layout};
use crate::{Model, TraceFile, code};
use host::shell::{ExitCode, Problem};

pub use answer::{Answer, Found};
use counters::{FOLDER, Scratch};
use executed::Effects;
pub use target::{Scope, build_command, target};

/// The way to get the program of a trace with coverage counters.
#[derive(Clone, Debug)]
pub enum Build {
    /// Nothing is built, so the explanation has only the handler and its effects.
    Never,
    /// Cargo builds it in the workspace, with counters only in the solution of the trace's lab.
    Local,
    /// The same with counters in all labs, which takes longer.
    AllLabs,
    /// The grader has built it in another sandbox.
    Sandboxed(Tools),
}

/// The programs that find the lines that ran.
#[derive(Clone, Debug)]
pub struct Tools {
    /// The suite or driver that saved the trace, with coverage counters.
    pub program: PathBuf,
    /// The program `coverage`.
    pub reader: PathBuf,
    /// The folder in which their files may be written.
    pub folder: PathBuf,
}

/// A trace with its explanation.
#[derive(Debug)]
pub struct Explained {
    /// The trace, from the initial state on.
    pub model: Model,
    /// `None` if it shows no failure.
    pub explanation: Option<Explanation>,
    /// The reason why the build did not give the lines that ran. The explanation mentions it.
    pub problem: Option<Problem>,
    effects: Vec<Effects>,
}

/// Whether the trace of a lab has a suspect event, whose lines a replay with coverage counters can find.
pub fn has_suspect(trace: &TraceFile) -> bool {
    trace.is_of_a_lab() && !Model::new(trace.clone()).suspect_events().is_empty()
}

/// Explains a trace, with the source in the workspace `root`. The lines that ran are also stored in its file, `saved`.
pub fn explain(mut trace: TraceFile, saved: Option<&Path>, root: &Path, build: &Build) -> Explained {
    let (effects, problem) = match add_lines(&mut trace, saved, root, build) {
        Ok(effects) => (effects, None),
        Err(problem) => (Vec::new(), Some(problem)),
    };
    let model = Model::whole(trace);
    let mut explanation = Explanation::of(&model).map(|explanation| explanation.with_source(root));
    if let (Some(explanation), Some((_, why))) = (&mut explanation, &problem) {
        explanation.remarks.push(format!("the lines that ran are not known: {}", text::one_line(why)));
    }
    Explained { model, explanation, problem, effects }
}

fn add_lines(
    trace: &mut TraceFile,
    saved: Option<&Path>,
    root: &Path,
    build: &Build,
) -> Result<Vec<Effects>, Problem> {
    let tools = match build {
        Build::Never => return Ok(Vec::new()),
        _ if !has_suspect(trace) => {
            let problem = "no event of this trace is to blame, or its failure already has an exact location";
            return Err((ExitCode::Usage, problem.to_owned()));
        }
        Build::Local | Build::AllLabs => {
            let is_wide = matches!(build, Build::AllLabs);
            let scope = if is_wide { Scope::AllLabs } else { Scope::Solution(&trace.origin.lab) };
            let (kind, name) = target(trace)?;
            let (program, _) = counters::build(root, (kind, &name), scope)?;
            &Tools { program, reader: counters::reader(root)?, folder: root.join(FOLDER) }
        }
        Build::Sandboxed(tools) => tools,
    };
    let suspects = Model::new(trace.clone()).suspect_events();
    let (executed, effects) = executed::executed(trace, &suspects, root, tools)?;
    code::add_executed(trace, &executed, root);
    saved
        .map(|path| trace.save_with(path, host::output::edit))
        .transpose()
        .map_err(|error| (ExitCode::Internal, error.to_string()))?;
    Ok(effects)
}

impl Explained {
    /// The end of a report: the explanation, and the next commands.
    pub fn conclusion(&self, layout: &Layout) -> Vec<String> {
        text::conclusion_of(&self.model, self.explanation.as_ref(), layout)
    }

    /// Returns the number of the first event at which another build of the trace's program has other effects than the counted replay.
    ///
    /// # Errors
    ///
    /// When that program cannot repeat the trace.
    pub fn first_difference(&self, other: &Path, root: &Path) -> Result<Option<usize>, Problem> {
        let scratch = Scratch::within(&root.join(FOLDER))?;
        let counting = Counting::new(scratch.0.clone(), Vec::new());
        let theirs = executed::replay(other, root, self.model.staged().file(), &counting)?;
        // One of the programs may have more fields.
        let differ = |own: &Effects, theirs: &Effects| {
            own.iter().any(|(name, value)| theirs.get(name).is_some_and(|other| other != value))
        };
        let differs = |(at, own)| theirs.get(at).is_none_or(|theirs| differ(own, theirs));
        Ok(self.effects.iter().enumerate().position(differs).map(|at| at + 1))
    }
}
