//! A search that `cargo lab prove` runs, so that its failures are saved and explained as those of `search` are.

use std::ffi::OsString;

use child::Process;
use child::job::Job;
use explainer::Found;
use framework::testing::Lab;
use search::{Start, Status, Syntax};
use shell::{Console, ExitCode};
use supervisor::Activity;
use trace::titles::Names;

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

    /// Runs the job from a start, and returns the exit code and the missed goals. It reports only a failure, without the numbers of the search.
    pub fn run(
        &self,
        lab: &dyn Lab,
        start: &dyn Start,
        console: &mut Console<'_>,
        found: &mut Vec<Found>,
    ) -> (ExitCode, Vec<String>) {
        let Self { request, job } = self;
        let mut answer = match job.run(start, &Systems { lab, request, job }, false) {
            Ok(answer) => answer,
            Err(error) => {
                console.error(error);
                return (ExitCode::Internal, Vec::new());
            }
        };
        if answer.report.failures().next().is_none() {
            let missed = answer.report.obligations.iter().filter(|it| it.status == Status::Missed);
            return (conclusion_code(&answer.report), missed.map(|it| it.name.clone()).collect());
        }

        let names = Names::of_lab(lab);
        answer.record_names(names);
        let summary = job.summary(&answer, &answer.query, Syntax::Flags, names).without_scope();

        let _noted = job.query.settings.supervision.note_text(Activity::Report, "the report");
        (Output { request, job, answer: &answer, summary: &summary }.write(console, found), Vec::new())
    }
}
