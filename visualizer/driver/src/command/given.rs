//! A search that `cargo lab prove` runs, so that its failures are saved and explained as those of `search` are.

use std::ffi::OsString;

use framework::testing::{Lab, Predicate, View};
use host::shell::{Console, ExitCode};
use host::supervisor::Activity;
use job::Job;
use job::process::Process;
use search::{Report, Results, Settings, Start, State, Strategy, Syntax};
use trace::explainer::Found;

use super::auto::Systems;
use super::output::Output;
use super::{Verb, set_up, without_system};
use crate::ending::conclusion_code;
use crate::options::{self, Request};

/// The system and the query of a command line of `search`.
#[derive(Debug)]
pub struct Prepared {
    request: Request,
    /// The job that the command would run.
    pub job: Job,
}

impl Prepared {
    /// Parses the options, and builds the system.
    ///
    /// # Errors
    ///
    /// The exit code, when the reason has been printed.
    pub fn new(
        lab: &dyn Lab,
        args: &[OsString],
        process: &Process,
        console: &mut Console<'_>,
    ) -> Result<Self, ExitCode> {
        let request = options::parse(lab, "search", args).map_err(|error| console.clap(&error))?;
        let job = set_up(lab, &request, process)
            .map_err(|problem| without_system(&problem, lab, Verb::Prove, console))?;
        Ok(Self { request, job })
    }

    /// Searches this system alone, with `auto` and without checks of liveness. Returns its report and its exit code, and prints nothing.
    ///
    /// # Errors
    ///
    /// With the reason why the options do not combine.
    pub fn search_safety(&self) -> Result<(Report, ExitCode), String> {
        let mut query = self.job.complete_query()?;
        query.strategy = Strategy::Auto;
        // It stands in for a proof, so it has the same faults, and a small system may leave a property idle.
        query.implied_crash = None;
        query.is_rigorous = false;
        query.guidance = query.guidance.without_healing();

        let system = &self.job.setup.scenario.system;
        let start = State::supervised(system, query.settings.supervision);
        if start.is_ok_and(|start| is_initializing(&start.view())) {
            query.assumptions.extend(query.settings.prunes.iter().map(not_before_start));
        }

        let report = query.run(system).map_err(|error| error.to_string())?;
        let code = conclusion_code(&report);
        Ok((report, code))
    }

    /// Reports a failure without the numbers of its search, and returns its exit code. Its trace is in `found`, also for `--json`,
    /// with the path at which the caller has to save it.
    pub fn report(
        &self,
        lab: &dyn Lab,
        failure: Results,
        console: &mut Console<'_>,
        found: &mut Vec<Found>,
    ) -> ExitCode {
        let Self { request, job } = self;
        let answer = match job.run(&Searched(failure), &Systems { lab, request, job }, false) {
            Ok(answer) => answer,
            Err(error) => {
                console.error(error);
                return ExitCode::Internal;
            }
        };

        let summary = job.summary(&answer, &answer.query, Syntax::Flags).without_scope();

        let _noted = job.query.settings.supervision.note_text(Activity::Report, "the report");
        let output = Output { request, job, answer: &answer, summary: &summary, saves: false };
        let code = output.write(console, found);

        let trace = answer.findings.first().and_then(|finding| finding.trace.clone());
        if let Some(trace) = trace.filter(|_| request.json) {
            let saved = output.path(trace.verdict.kind.word(), console).map(|path| console.relative(&path));
            found.push(Found { report: Vec::new(), trace, saved });
        }
        code
    }
}

/// Stands for a search that has already found a failure.
struct Searched(Results);

impl Start for Searched {
    fn prepare(&self, _: &Settings) -> Result<search::Prepared<'_>, Box<Results>> {
        Err(Box::new(self.0.clone()))
    }
}

fn is_initializing(view: &View<'_>) -> bool {
    view.addresses().any(|node| view.is_initializing(node))
}

/// Returns the assumption that no bound is passed while an `init` waits for a choice.
///
/// The engine prunes nothing until then, so the other nodes could run on forever. This loses no execution: a choice commutes with the
/// steps of other nodes, and so can come first.
fn not_before_start(bound: &Predicate) -> Predicate {
    let waits = Predicate::holds("an `init` waits for a choice", is_initializing);
    bound.and(&waits).not()
}
