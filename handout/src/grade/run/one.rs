//! Tests one piece of work in the sandbox: compiles and runs its suites, one after the other.

use std::path::PathBuf;

use anyhow::Result;
use format::{Files, Judgement};

use crate::console::note;
use crate::grade::run::build::Builder;
use crate::grade::run::settle::settle;
use crate::grade::run::slot::{Built, Refusal, Slot};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::run::{Setup, Task, Tester, lines, traces};
use crate::grade::store::grades::{SuiteGrade, Tests, cause};
use crate::grade::store::results::Results;
use crate::grade::store::stored;
use crate::manifest::Suite;
use crate::tree::Tree;

/// A compiled handout.
#[derive(Debug)]
pub(crate) struct Grader<'a> {
    pub(crate) setup: Setup<'a>,
    pub(crate) tests: Tests,
    /// One for each job.
    pub(crate) slots: Vec<Slot>,
    /// The handout's own `lab`, which makes pages of traces.
    pub(crate) lab: Option<PathBuf>,
    /// Its reader of coverage data, if feedback is to have executed lines.
    pub(crate) reader: Option<PathBuf>,
}

/// Work on its slot.
#[derive(Clone, Copy)]
pub(crate) struct Work<'a> {
    pub(crate) slot: &'a Slot,
    pub(crate) hash: &'a str,
    /// The handout with the work in it.
    pub(crate) tree: &'a Tree,
    pub(crate) results: Results<'a>,
    pub(crate) deadline: Deadline,
}

impl Tester for Grader<'_> {
    fn tests(&self) -> &Tests {
        &self.tests
    }

    fn test(&self, job: usize, task: &Task, files: &Files, results: Results<'_>) -> Result<()> {
        let Setup { exam, conditions, .. } = self.setup;
        let slot = &self.slots[job];
        // A submission could read at compile time what others have handed in.
        slot.forget_submission(&exam.packages())?;

        let tree = exam.with_work(files);
        let deadline = Deadline::after(conditions.budget_seconds);
        let work = Work { slot, hash: &task.hash, tree: &tree, results, deadline };
        let mut builder =
            Builder::new(slot, exam, &tree, Budget::seconds(conditions.compile_seconds, deadline));
        let mut grades = Vec::new();
        for suite in exam.suites.iter().filter(|suite| task.suites.contains(&suite.name)) {
            results.forget(&task.hash, &suite.name)?;
            let grade = self.suite(work, &mut builder, suite)?;
            results.put(&task.hash, &grade)?;
            grades.push(grade);
        }

        let mut budget = Budget::seconds(conditions.compile_seconds, deadline);
        for mut grade in grades {
            // The points are known, and must not be lost for a hint.
            match lines::add(self, &work, &mut grade, &mut budget) {
                Ok(()) => results.put(&task.hash, &grade)?,
                Err(error) => note(format!(
                    "{}: the feedback on {} has only inferred locations: {error:#}",
                    task.name, grade.suite
                )),
            }
        }
        Ok(())
    }
}

impl Grader<'_> {
    /// Compiles and runs one suite, unless the time of the submission is over.
    fn suite(&self, work: Work<'_>, builder: &mut Builder<'_>, suite: &Suite) -> Result<SuiteGrade> {
        let Work { slot, tree, deadline, .. } = work;
        let (name, tests) = (&suite.name, &self.tests[&suite.name]);
        let folder = work.results.place(work.hash, name);
        let without_run = |verdict, cause, first: &str, why| SuiteGrade {
            problem: Some(why),
            ..SuiteGrade::without_run(name, tests, verdict, cause, first)
        };

        let built = (!deadline.is_over()).then(|| builder.suite(suite)).transpose()?;
        let program = match built.filter(|_| !deadline.is_over()) {
            Some(Built::Yes(program)) => program,
            Some(Built::No(Refusal { first, why, .. })) => {
                stored::write_bytes(&folder.join(format!("{name}-compiler.txt")), &*host::printable(&why))?;
                return Ok(without_run(Judgement::Fail, cause::NO_PROGRAM, &first, why));
            }
            None => {
                let why = format!(
                    "there was no time left to compile and run `{name}`, so its tests are not decided"
                );
                return Ok(without_run(Judgement::Inconclusive, cause::NOT_RUN, &why, why.clone()));
            }
        };

        slot.set(tree)?;
        let run = slot.run(suite, &program, deadline)?;
        let output = [&*run.ended.stdout, &*run.ended.stderr].join("\n");
        stored::write_bytes(&folder.join(format!("{name}-output.txt")), &*host::printable(&output))?;

        let mut grade = settle(name, tests, &run, deadline.is_over());
        for record in &mut grade.tests {
            traces::keep(slot, self.lab.as_deref(), record, name, &folder)?;
        }
        Ok(grade)
    }
}
