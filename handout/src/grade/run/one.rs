//! Grades one submission: compiles and runs its suites, one after the other.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use format::{Judgement, LastRun};

use crate::console::note;
use crate::grade::intake::Content;
use crate::grade::options::Options;
use crate::grade::report;
use crate::grade::review::reason::HOME_RUN;
use crate::grade::run::build::Builder;
use crate::grade::run::exam::Exam;
use crate::grade::run::settle::settle;
use crate::grade::run::slot::{Built, Refusal, Slot};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::run::{lines, sources, traces};
use crate::grade::store::files::save;
use crate::grade::store::grades::{
    Graded, Grading, SuiteGrade, Visibility, Worth, cause, earlier_folder, total,
};
use crate::manifest::Suite;
use crate::tree::Tree;

/// Everything that submissions are graded with.
#[derive(Debug)]
pub(crate) struct Grader<'a> {
    pub(crate) options: &'a Options,
    pub(crate) exam: &'a Exam,
    pub(crate) grading: Grading,
    /// One for each job.
    pub(crate) slots: Vec<Slot>,
    /// The handout's own `lab`, which makes pages of traces.
    pub(crate) lab: Option<PathBuf>,
    /// Its reader of coverage data, if feedback is to have executed lines.
    pub(crate) reader: Option<PathBuf>,
    pub(crate) _lock: fs::File,
}

/// Work to grade, with its tests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Task<'a> {
    pub(crate) name: &'a str,
    pub(crate) content: &'a Content,
    pub(crate) grading: &'a Grading,
    /// The ID of earlier work, which has no reports of its own.
    pub(crate) version: Option<&'a str>,
}

/// A submission on its slot.
pub(crate) struct Work<'a> {
    pub(crate) slot: &'a Slot,
    /// The handout with the submission in it.
    pub(crate) tree: &'a Tree,
    /// The folder of its results.
    pub(crate) folder: &'a Path,
    pub(crate) deadline: Deadline,
    /// Words of which the name of a test must contain one.
    only: &'a [String],
}

impl Grader<'_> {
    /// Compiles and runs all suites of a submission.
    ///
    /// # Errors
    ///
    /// The grader or its sandbox failed, which is not the submission's fault.
    pub(crate) fn grade(&self, job: usize, task: Task<'_>) -> Result<Graded> {
        let Self { options, exam, .. } = *self;
        let slot = &self.slots[job];
        let Task { name, content, grading, version } = task;
        let place = version.map_or(name.to_owned(), |id| earlier_folder(name, id));
        let folder = options.out.join("submissions").join(place);
        sources::keep(&content.tree, &folder)
            .with_context(|| format!("cannot write `{}`", folder.display()))?;
        // A submission could read at compile time what others have handed in.
        slot.forget_submission(&exam.packages())?;
        let deadline = Deadline::after(options.conditions.budget_seconds);
        let seconds = options.conditions.compile_seconds;
        let tree = content.over(&exam.tree);
        let mut builder = Builder::new(slot, exam, &tree, Budget::seconds(seconds, deadline));
        let work = Work { slot, tree: &tree, folder: &folder, deadline, only: &grading.only };
        let mut graded = Graded {
            origin: content.origin.clone(),
            doubts: content.doubts.clone(),
            notes: content.notes.clone(),
            ..Graded::new(name, content.tree.hash())
        };
        for suite in &exam.suites {
            let Some(tests) = grading.suites.get(&suite.name) else { continue };
            // If the grader is stopped during this suite, the results so far are there.
            if version.is_none() {
                report::write_one(&graded.clone().complete(grading), grading, "", &options.out)?;
            }
            let Some(grade) = self.suite(&work, &mut builder, suite, tests)? else { break };
            if let Some((note, has_lost)) = other_points(&grade, grading, &content.claimed) {
                graded.doubts.extend(has_lost.then(|| note.clone()));
                graded.notes.push(note);
            }
            graded.suites.push(grade);
        }
        if version.is_some() {
            return Ok(graded.complete(grading));
        }
        report::write_one(&graded.clone().complete(grading), grading, "", &options.out)?;
        let mut budget = Budget::seconds(seconds, deadline);
        for grade in &mut graded.suites {
            // The points are known, and must not be lost for a hint.
            if let Err(error) = lines::add(self, &work, grade, &mut budget) {
                note(format!(
                    "{name}: the feedback on {} has only inferred locations: {error:#}",
                    grade.suite
                ));
            }
        }
        Ok(graded.complete(grading))
    }

    /// Compiles and runs one suite; returns nothing if the time of the submission was over before it ran.
    fn suite(
        &self,
        work: &Work<'_>,
        builder: &mut Builder<'_>,
        suite: &Suite,
        tests: &[Worth],
    ) -> Result<Option<SuiteGrade>> {
        let Work { slot, tree, folder, deadline, only } = *work;
        if deadline.is_over() {
            return Ok(None);
        }
        let built = builder.suite(suite)?;
        if deadline.is_over() {
            return Ok(None);
        }
        let program = match built {
            Built::Yes(program) => program,
            Built::No(Refusal { first, why, .. }) => {
                save(&folder.join(format!("{}-compiler.txt", suite.name)), &*portable::printable(&why))?;
                let (name, verdict) = (&suite.name, Judgement::Fail);
                let grade = SuiteGrade::without_run(name, tests, verdict, cause::NO_PROGRAM, &first);
                return Ok(Some(SuiteGrade { problem: Some(why), ..grade }));
            }
        };
        slot.set(tree)?;
        let run = slot.run(suite, &program, only, deadline)?;
        let output = [&*run.ended.stdout, &*run.ended.stderr].join("\n");
        save(&folder.join(format!("{}-output.txt", suite.name)), &*portable::printable(&output))?;
        let mut grade = settle(&suite.name, tests, &run, deadline.is_over());
        for record in &mut grade.tests {
            traces::keep(slot, self.lab.as_deref(), record, &suite.name, folder)?;
        }
        Ok(Some(grade))
    }
}

/// Returns a note if the author's own run earned other points in the same tests, and whether it earned more with the same code.
/// Hidden tests do not count, since the author reads the note.
fn other_points(suite: &SuiteGrade, grading: &Grading, claimed: &[LastRun]) -> Option<(String, bool)> {
    let claimed = claimed.iter().find(|run| run.suite == suite.suite)?;
    let public = || suite.tests.iter().filter(|record| !grading.is_hidden(&suite.suite, &record.test));
    let (points, earned) = (total(public().map(|test| test.points)), total(public().map(|test| test.earned)));
    let here =
        if grading.shown.of(false) == Visibility::Visible { earned.to_string() } else { "others".to_owned() };
    let when = if claimed.stale { " before later edits" } else { "" };
    let note =
        format!("{HOME_RUN} {} of {points} points in {}{when}, here {here}", claimed.earned, suite.suite);
    let differs = points > 0.0 && claimed.points == points && claimed.earned != earned;
    differs.then_some((note, claimed.earned > earned && !claimed.stale))
}
