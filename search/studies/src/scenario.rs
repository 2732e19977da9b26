//! A system of a study, with its properties and its known findings.

use foreign::{Host, Identity};
use framework::testing::{Guidance, System, SystemError};
use search::Settings;

pub type Build = dyn Fn(&Host) -> Result<System, SystemError>;

pub struct Scenario {
    pub name: &'static str,
    pub about: &'static str,
    /// A part of the verdict of each known finding, over duplicating links.
    pub findings: &'static [&'static str],
    pub identity: Identity,
    pub build: Box<Build>,
    pub settings: Settings,
    pub guidance: Guidance,
}
