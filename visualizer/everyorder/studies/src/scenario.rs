//! A system of a study, with its properties and its known findings.

use everyorder::foreign::{Host, Identity};
use framework::Data;
use framework::testing::{Guidance, Links, Predicate, System, SystemError};
use search::Settings;

pub type Build = dyn Fn(&Host) -> Result<System, SystemError>;

pub struct Scenario {
    pub name: &'static str,
    pub about: &'static str,
    /// A part of the verdict of each known finding, over its own links.
    pub findings: &'static [&'static str],
    /// A state that the search must reach, or else it has not exercised the feature.
    pub goal: Predicate,
    pub links: Links,
    pub identity: Identity,
    pub build: Box<Build>,
    pub settings: Settings,
    pub guidance: Guidance,
}

/// Returns a goal that any one node can reach.
pub fn some_node<N: Data>(name: &str, holds: fn(&N) -> bool) -> Predicate {
    Predicate::holds(name, move |view| view.nodes::<N>().any(|(_, node)| holds(node)))
}
