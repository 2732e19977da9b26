//! The interface of a lab that has proofs.

use std::collections::BTreeMap;

use framework::testing::{Lab, Predicate};
use job::Job;
use prover::Problem;

/// Options of `search` that describe a system: their names without dashes, and their values.
pub type Arguments = BTreeMap<String, String>;

/// One row of the report.
#[derive(Clone, Debug)]
pub struct System {
    /// Its description, with its bounds.
    pub title: String,
    /// Its options, with all defaults that differ from those of `search`.
    pub arguments: Arguments,
    /// The properties and behaviors that its proof leaves out.
    pub left_out: Vec<&'static str>,
    /// A feature without which the part can be solved, and whose code a failure may be in.
    pub needs: Option<&'static str>,
}

impl System {
    pub(crate) fn has_crashes(&self) -> bool {
        self.arguments.get("crashes").is_some_and(|count| count.parse() != Ok(0))
    }
}

/// A lab that has proofs.
pub trait Provable {
    /// The lab whose searches and traces confirm failures.
    fn lab(&self) -> &dyn Lab;

    /// Adapts the help of the lab's options to proofs, and adds examples.
    fn describe(&self, command: clap::Command) -> clap::Command;

    /// Returns the systems that the user's options ask for, the smallest first.
    ///
    /// # Errors
    ///
    /// With what to give instead.
    fn systems(&self, given: &Arguments) -> Result<Vec<System>, String>;

    /// Returns the goals of a proof, which replace those of the lab's search.
    fn goals(&self, job: &Job) -> Vec<Predicate>;

    /// Returns the features that a system asks for, and that the code does not have.
    fn lacking(&self, job: &Job) -> Vec<&'static str>;

    /// Returns the problem that has the same executions and properties as a search.
    ///
    /// # Errors
    ///
    /// With the feature that proofs do not cover.
    fn problem(&self, job: &Job) -> Result<Problem, String>;
}
