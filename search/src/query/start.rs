//! The things that a query can start from.

use framework::testing::System;

use engine::model::state::State;
use engine::results::{Results, Verdict};
use engine::settings::Settings;

/// The start of a [`Query`](crate::Query): a system, a state, or several states of one system.
pub trait Start {
    /// Makes the start of one search. A query can take several.
    ///
    /// # Errors
    ///
    /// With the results that stand for the search, if it cannot begin or need not.
    fn prepare(&self, settings: &Settings) -> Result<Prepared<'_>, Box<Results>>;
}

/// The start of one search.
pub struct Prepared<'a> {
    /// The states to search from.
    pub states: Vec<State>,
    /// The memory that is left for the search, if the nodes need a part of the settings' for themselves.
    pub max_memory: Option<u64>,
    /// Reviews the results, as foreign nodes do to confirm a finding.
    pub review: Review<'a>,
}

/// Returns the results that stand. Its second argument takes remarks for the report.
pub type Review<'a> = Box<dyn FnOnce(Results, &mut Vec<String>) -> Results + 'a>;

impl From<Vec<State>> for Prepared<'_> {
    fn from(states: Vec<State>) -> Self {
        Self { states, max_memory: None, review: Box::new(|results, _| results) }
    }
}

impl Start for &[State] {
    fn prepare(&self, _: &Settings) -> Result<Prepared<'_>, Box<Results>> {
        Ok(self.to_vec().into())
    }
}

impl Start for State {
    fn prepare(&self, _: &Settings) -> Result<Prepared<'_>, Box<Results>> {
        Ok(vec![self.clone()].into())
    }
}

impl Start for System {
    fn prepare(&self, settings: &Settings) -> Result<Prepared<'_>, Box<Results>> {
        match State::supervised(self, settings.supervision) {
            Ok(start) => Ok(vec![start].into()),
            Err(error) => Err(Box::new(Verdict::from(error).into())),
        }
    }
}
