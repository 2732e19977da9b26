//! Lists with only the systems that may be skipped, and one more after them. A whole list takes most of a minute.

use framework::testing::{Lab, Predicate};
use job::Job;
use prove::{Arguments, Provable, System};
use prover::Problem;

pub(crate) const SWITCH: &str = "PROOF_OPTIONAL";

pub(crate) struct Shortened<P>(pub(crate) P);

impl<P: Provable> Provable for Shortened<P> {
    fn lab(&self) -> &dyn Lab {
        self.0.lab()
    }
    fn describe(&self, command: clap::Command) -> clap::Command {
        self.0.describe(command)
    }
    fn systems(&self, given: &Arguments) -> Result<Vec<System>, String> {
        let all = self.0.systems(given)?;
        Ok(all.iter().filter(|it| it.needs.is_some()).chain(all.first()).cloned().collect())
    }
    fn goals(&self, job: &Job) -> Vec<Predicate> {
        self.0.goals(job)
    }
    fn lacking(&self, job: &Job) -> Vec<&'static str> {
        self.0.lacking(job)
    }
    fn problem(&self, job: &Job) -> Result<Problem, String> {
        self.0.problem(job)
    }
}
