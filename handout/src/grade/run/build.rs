//! Compiles the suites of one submission: its libraries first, where hidden tests are not, and nothing twice that does not
//! compile.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};

use crate::grade::run::exam::Exam;
use crate::grade::run::slot::{Built, Refusal, Slot};
use crate::grade::run::time::Budget;
use crate::manifest::Suite;
use crate::tree::Tree;

/// See the module.
#[derive(Debug)]
pub(crate) struct Builder<'a> {
    slot: &'a Slot,
    /// The workspace with the submission.
    workspace: &'a Tree,
    /// The same with hidden tests, if there are some.
    hidden: Option<Tree>,
    /// The suites that students have.
    public: &'a [Suite],
    /// The packages whose libraries were compiled without hidden tests in the workspace.
    finished: BTreeSet<String>,
    broken: BTreeMap<String, Refusal>,
    budget: Budget,
}

impl<'a> Builder<'a> {
    pub(crate) fn new(slot: &'a Slot, exam: &'a Exam, workspace: &'a Tree, budget: Budget) -> Self {
        let hidden = exam.hides().then(|| exam.with_hidden(workspace));
        let (finished, broken) = Default::default();
        Self { slot, workspace, hidden, public: &exam.public, finished, broken, budget }
    }

    /// Compiles a suite, unless its library is known not to compile.
    pub(crate) fn suite(&mut self, suite: &Suite) -> Result<Built> {
        if let Some(refusal) = self.broken.get(&suite.package) {
            let why = format!("not tried, as `{}` does not compile: {}", suite.package, refusal.first);
            return Ok(Built::No(Refusal { why, ..refusal.clone() }));
        }
        let built = self.compile(suite)?;
        if let Built::No(refusal) = &built
            && refusal.library
        {
            self.broken.insert(suite.package.clone(), refusal.clone());
        }
        Ok(built)
    }

    fn compile(&mut self, suite: &Suite) -> Result<Built> {
        let Some(hidden) = &self.hidden else {
            self.slot.set(self.workspace)?;
            return self.slot.build_suite(suite, false, &mut self.budget);
        };
        if !self.finished.contains(&suite.package) {
            // The command is that for the hidden suite, because dependencies of tests change the features of libraries.
            let of_package = || self.public.iter().filter(|public| public.package == suite.package);
            let public =
                of_package().find(|public| public.name == suite.name).or_else(|| of_package().next());
            let public = public.with_context(|| {
                format!(
                    "the hidden suite `{}` is of `{}`, which has no public suite",
                    suite.name, suite.package
                )
            })?;
            self.slot.forget_programs()?;
            self.slot.set(self.workspace)?;
            match self.slot.build_suite(public, false, &mut self.budget)? {
                Built::No(refusal) if refusal.library => return Ok(Built::No(refusal)),
                // The suite may need something that the submission has removed; the library is there.
                Built::No(_) | Built::Yes(_) => {}
            }
            self.finished.insert(suite.package.clone());
        }
        self.slot.set(hidden)?;
        self.slot.build_suite(suite, true, &mut self.budget)
    }
}
