//! The things that a query can start from.

use std::slice;

use framework::testing::System;

use crate::model::state::{State, StepError};
use crate::results::{Coverage, Results, Stats, Verdict};
use crate::settings::Settings;
use crate::storage::space::FaultKind;

/// One search of a query, given its start states and settings.
pub type Search<'a> = &'a mut dyn FnMut(&[State], &Settings) -> Results;

/// The start of a [`Query`](crate::Query): a system, a state, or several states of one system.
///
/// A query can take several searches. An implementation may wrap each, as foreign nodes do to confirm its finding.
pub trait Start {
    /// Calls `search` at most once, and returns its results. `notes` takes remarks for the report.
    fn search(&self, settings: &Settings, search: Search<'_>, notes: &mut Vec<String>) -> Results;
}

impl Start for &[State] {
    fn search(&self, settings: &Settings, search: Search<'_>, _: &mut Vec<String>) -> Results {
        search(self, settings)
    }
}

impl Start for State {
    fn search(&self, settings: &Settings, search: Search<'_>, _: &mut Vec<String>) -> Results {
        search(slice::from_ref(self), settings)
    }
}

impl Start for System {
    fn search(&self, settings: &Settings, search: Search<'_>, _: &mut Vec<String>) -> Results {
        match State::supervised(self, settings.supervision) {
            Ok(start) => search(&[start], settings),
            Err(error) => Verdict::from(error).into(),
        }
    }
}

impl From<StepError> for Verdict {
    /// Returns the verdict on a handler that is at fault, or on nodes that could not be started.
    fn from(error: StepError) -> Self {
        match error {
            StepError::Panicked(fault) => FaultKind::Panicked.verdict(fault),
            StepError::Hung(fault) => Self::HandlerHung(fault),
            StepError::Died(fault) => Self::HandlerDied(fault),
            StepError::NotSerializable(fault) | StepError::Nondeterministic(fault) => {
                Self::Nondeterministic(fault)
            }
            // `init` cannot fail in another way.
            other => Self::PredicatePanicked { predicate: "init".to_owned(), panic: other.to_string() },
        }
    }
}

impl From<Verdict> for Results {
    /// Returns the results of a search that visited no state.
    fn from(verdict: Verdict) -> Self {
        let (stats, coverage) = (Stats::default(), Coverage::default());
        Self { verdict, trace: None, goal_states: Vec::new(), missed: None, stats, coverage }
    }
}
