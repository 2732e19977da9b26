//! Proofs with only the invariants of the paper's Figure 3. The lab's other properties would report a deep bug long before it does harm.

use framework::testing::{Bound, Guidance, Lab, LabOption, LabOptions, Predicate, Scenario, System};
use job::Job;
use prove::{Arguments, Provable};
use prover::Problem;

pub(crate) const SWITCH: &str = "PROOF_FIGURE_3";

const PROPERTIES: [&str; 5] =
    ["election safety", "leader append-only", "log matching", "leader completeness", "state machine safety"];

/// A lab or its proofs, without their other properties.
pub(crate) struct Only<T>(pub(crate) T);

fn restrict(scenario: &mut Scenario) {
    scenario.invariants.retain(|it| PROPERTIES.contains(&it.name()));
    scenario.step_invariants.retain(|it| PROPERTIES.contains(&it.name()));
    scenario.monitors.clear();
}

impl Lab for Only<&dyn Lab> {
    fn name(&self) -> &'static str {
        self.0.name()
    }
    fn about(&self) -> &'static str {
        self.0.about()
    }
    fn options(&self) -> Vec<LabOption> {
        self.0.options()
    }
    fn preset(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        self.0.preset(given)
    }
    fn bounds(&self) -> Vec<Bound> {
        self.0.bounds()
    }
    fn guidance(&self, options: &LabOptions, system: &System) -> Guidance {
        self.0.guidance(options, system)
    }
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let mut scenario = self.0.scenario(options)?;
        restrict(&mut scenario);
        Ok(scenario)
    }
}

impl<P: Provable> Provable for Only<P> {
    fn lab(&self) -> &dyn Lab {
        self.0.lab()
    }
    fn describe(&self, command: clap::Command) -> clap::Command {
        self.0.describe(command)
    }
    fn systems(&self, given: &Arguments) -> Result<Vec<prove::System>, String> {
        self.0.systems(given)
    }
    fn goals(&self, job: &Job) -> Vec<Predicate> {
        self.0.goals(job)
    }
    fn lacking(&self, job: &Job) -> Vec<&'static str> {
        self.0.lacking(job)
    }
    fn problem(&self, job: &Job) -> Result<Problem, String> {
        let mut problem = self.0.problem(job)?;
        restrict(&mut problem.scenario);
        Ok(problem)
    }
}
