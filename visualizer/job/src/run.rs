//! Runs the query of a job, and records the traces of what it finds.

use host::supervisor::Activity;
use search::{Query, QueryError, Report, Start, Strategy, Turn, Unsearched, Verdict};
use trace::TraceFile;

use super::generated::unwritten;
use super::{Job, NoScenario};

/// The number of fatal inputs from which generated systems are not reduced. In each, the reduction may try another that no execution has,
/// and that costs a restart of the process.
const DEATHS_MAX: usize = 2;

/// The source of the systems that `auto` searches besides the job's own, if the user names that strategy.
pub trait Generator {
    /// Returns the job for the system of a turn.
    ///
    /// # Errors
    ///
    /// When there is no such system, or it cannot be built.
    fn generate(&self, turn: Turn) -> Result<Job, Unsearched<NoScenario>>;

    /// Returns the note that tells the user where a search has found something. It may also change the job's command.
    fn describe(&self, job: &mut Job, query: &Query) -> String;

    /// Returns whether a system that stops at a `todo!` before its first event is skipped. Otherwise that is a failure.
    fn skips_unwritten(&self) -> bool {
        true
    }
}

/// The reason why a job has no answer.
#[derive(Debug, thiserror::Error)]
pub enum JobError {
    /// The query cannot run.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// A system cannot be built, or does not fit the options.
    #[error("{0}")]
    System(NoScenario),
}

/// The result of a job.
#[derive(Debug)]
pub struct Answer {
    /// The report of its query.
    pub report: Report,
    /// That query.
    pub query: Query,
    /// One for each failure of the report, or for the goal that has ended the search.
    pub findings: Vec<Finding>,
    /// If no finding has a trace, the way to the state nearest to a missed goal, or into a trap.
    pub missed: Option<TraceFile>,
}

/// A failure or a goal, with the search that found it.
#[derive(Debug)]
pub struct Finding {
    /// The job of its system.
    pub job: Job,
    /// The strategy that repeats it.
    pub strategy: Strategy,
    /// The trace, with its first wrong step. A system that does not start has none.
    pub trace: Option<TraceFile>,
}

/// The search of a generated system that has found something.
struct Finder {
    turn: Turn,
    job: Job,
    query: Query,
}

impl Job {
    /// Searches from `start`, which is the job's system or stands for it. With `may_end_early`, the way to a missed goal ends at its
    /// first wrong step.
    ///
    /// # Errors
    ///
    /// When the options do not combine or do not fit the system, or files or other processes fail.
    pub fn run(
        &self,
        start: &dyn Start,
        generator: &dyn Generator,
        may_end_early: bool,
    ) -> Result<Answer, JobError> {
        let query =
            self.complete_query().map_err(|problem| JobError::System(NoScenario::Refused(problem)))?;

        let mut finders = Vec::new();
        let mut report = match query.strategy {
            Strategy::Auto if self.is_given("strategy") && has_systems(generator) => query
                .run_drawn(Some(start), &mut |turn, adapt| {
                    search_generated(generator, turn, adapt, &mut finders)
                })?,
            _ => query.run(start)?,
        };
        for finder in &mut finders {
            report.notes.push(generator.describe(&mut finder.job, &finder.query));
        }

        let supervision = query.settings.supervision;
        let _noted = supervision.note_text(Activity::Report, "the report");
        let mut findings = Vec::new();
        for (number, results) in found(&report).enumerate() {
            let turn = report.details.found_in.get(number).copied().flatten();
            let (job, query) = match finders.iter().find(|finder| Some(finder.turn) == turn) {
                Some(finder) => (&finder.job, &finder.query),
                None => (self, &query),
            };

            let trace = crate::replay::record(query, results, job.origin(), &job.setup.rules, |_| {});
            findings.push(Finding { job: job.clone(), strategy: query.strategy, trace });
        }

        let mut missed = None;
        if findings.iter().all(|finding| finding.trace.is_none()) {
            missed = crate::replay::record_missed(
                &query,
                &report,
                self.origin(),
                &self.setup.rules,
                may_end_early,
            );
        }
        Ok(Answer { report, query, findings, missed })
    }
}

fn has_systems(generator: &dyn Generator) -> bool {
    Turn::of_first_systems().any(|turn| !matches!(generator.generate(turn), Err(Unsearched::Absent)))
}

/// Returns the searches of a report that have found a failure or a goal.
fn found(report: &Report) -> impl Iterator<Item = &search::Results> {
    let all = report.earlier.iter().chain([&report.results]);
    all.filter(|results| results.verdict.is_failure() || results.trace.is_some())
}

/// Runs the turn of a generated system, and adds it to `finders` if it finds something.
fn search_generated(
    generator: &dyn Generator,
    turn: Turn,
    adapt: &dyn Fn(&mut Query),
    finders: &mut Vec<Finder>,
) -> Result<Report, Unsearched<JobError>> {
    let unwritten = |panic: &str| unwritten(panic).filter(|_| generator.skips_unwritten());
    let job = generator.generate(turn).map_err(|unsearched| match unsearched {
        Unsearched::Error(NoScenario::Panicked { text, .. }) if let Some(reason) = unwritten(&text) => {
            Unsearched::Refused(reason)
        }
        Unsearched::Refused(reason) => Unsearched::Refused(reason),
        Unsearched::Error(problem) => Unsearched::Error(JobError::System(problem)),
        _ => Unsearched::Absent,
    })?;

    let mut query = job.complete_query().map_err(Unsearched::Refused)?;
    adapt(&mut query);
    query.reduce &= query.settings.supervision.fatal.len() < DEATHS_MAX;

    let report = query.run(&job.setup.scenario.system).map_err(|error| Unsearched::Error(error.into()))?;
    if let Verdict::HandlerPanicked(fault) = &report.results.verdict
        && fault.handler == "init"
        && let Some(reason) = unwritten(&fault.problem)
    {
        return Err(Unsearched::Refused(reason));
    }

    if found(&report).next().is_some() {
        finders.push(Finder { turn, job, query });
    }
    Ok(report)
}
