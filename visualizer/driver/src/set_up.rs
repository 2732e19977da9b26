//! Builds the system that a lab's options describe, and catches panics: a lab may use code of another lab that is not written
//! yet.

use std::fmt;

use framework::testing::{Guidance, Lab, LabOptions, Requirements, Scenario, guard};

/// The reason why the system could not be built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoScenario {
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
pub(crate) fn scenario(lab: &dyn Lab, options: &LabOptions) -> Result<Scenario, NoScenario> {
    match guard::catch(|| lab.scenario(options)) {
        Ok(built) => {
            let mut scenario = built.map_err(NoScenario::Refused)?;
            if let Some(links) = options.own.get(shell::LINKS_OPTION) {
                scenario.system.set_links(links.parse().map_err(NoScenario::Refused)?);
            }
            if let Some(drift) = options.own.get(shell::DRIFT_OPTION) {
                scenario.system.set_drift(drift.parse().map_err(NoScenario::Refused)?);
            }
            Ok(scenario)
        }
        Err(panic) => Err(NoScenario::Panicked { lab: lab.name(), text: panic.text }),
    }
}

/// Returns the lab's assumptions and liveness properties.
pub(crate) fn requirements(lab: &dyn Lab, options: &LabOptions) -> Result<Requirements, NoScenario> {
    guard::catch(|| lab.requirements(options))
        .map_err(|panic| NoScenario::Panicked { lab: lab.name(), text: panic.text })
}

/// Returns the lab's hints for a guided search of a scenario.
pub(crate) fn guidance(
    lab: &dyn Lab,
    options: &LabOptions,
    scenario: &Scenario,
) -> Result<Guidance, NoScenario> {
    guard::catch(|| lab.guidance(options, &scenario.system))
        .map_err(|panic| NoScenario::Panicked { lab: lab.name(), text: panic.text })
}
