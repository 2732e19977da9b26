//! Builds the system that a lab's options describe, and catches panics: a lab may use code of another lab that is not written
//! yet.

use std::fmt;

use framework::testing::predicate::Rule;
use framework::testing::{Guidance, Lab, LabOptions, Predicate, Scenario, guard};

/// The reason why the system could not be built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoScenario {
    /// The options are invalid; the text says which values are valid.
    Refused(String),
    /// Code of the lab, or of another lab that it uses, panicked.
    Panicked {
        /// The name of the lab.
        lab: &'static str,
        /// The message and the location.
        text: String,
    },
}

impl fmt::Display for NoScenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(why) => write!(f, "{why}"),
            Self::Panicked { lab, text } => write!(f, "the set-up of the lab `{lab}` panicked: {text}"),
        }
    }
}

/// Builds the scenario of `lab` with `options`.
///
/// # Errors
///
/// The lab rejects the options, or code that builds the system panics.
pub fn scenario(lab: &dyn Lab, options: &LabOptions) -> Result<Scenario, NoScenario> {
    let mut scenario = caught(lab, || lab.scenario(options))?.map_err(NoScenario::Refused)?;
    if let Some(links) = options.own.get(host::shell::LINKS_OPTION) {
        scenario.system.set_links(links.parse().map_err(NoScenario::Refused)?);
    }
    if let Some(drift) = options.own.get(host::shell::DRIFT_OPTION) {
        scenario.system.set_drift(drift.parse().map_err(NoScenario::Refused)?);
    }
    Ok(scenario)
}

/// A system, with all that its lab or model says about it.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The nodes and their properties.
    pub scenario: Scenario,
    /// The hints for guided walks.
    pub guidance: Guidance,
    /// The rules that name the first wrong step of a counterexample.
    pub rules: Vec<Rule>,
}

impl Setup {
    /// Builds the system of `lab` with `options`.
    ///
    /// # Errors
    ///
    /// As [`scenario`].
    pub fn of(lab: &dyn Lab, options: &LabOptions) -> Result<Self, NoScenario> {
        let scenario = scenario(lab, options)?;
        caught(lab, || Self {
            guidance: lab.guidance(options, &scenario.system),
            rules: lab.rules(options, &scenario.system),
            scenario,
        })
    }

    /// Returns the predicates of which an execution that stops must satisfy one.
    pub(super) fn ends(&self) -> &[Predicate] {
        self.scenario.end.as_ref().map_or(&self.scenario.goals, std::slice::from_ref)
    }
}

impl From<Scenario> for Setup {
    fn from(scenario: Scenario) -> Self {
        Self { scenario, guidance: Guidance::default(), rules: Vec::new() }
    }
}

fn caught<T>(lab: &dyn Lab, build: impl FnOnce() -> T) -> Result<T, NoScenario> {
    guard::catch(build).map_err(|panic| NoScenario::Panicked { lab: lab.name(), text: panic.text })
}
