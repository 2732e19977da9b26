//! The systems that a protocol draws for [`Strategy::Auto`](search::Strategy::Auto).

use std::error::Error;

use framework::linearizability::Monitor;
use framework::testing::{Bound, Lab, LabOptions, Predicate, Scenario, StepPredicate, guard};
use search::{Settings, Unsearched, Variation};

use crate::model::Model;

/// A check only borrows its protocol, so it draws this many systems in advance. The default budget reaches about as many.
const SYSTEMS: usize = 256;

/// The drawn systems. After the last they repeat, with other walks.
#[derive(Default)]
pub(crate) struct Systems {
    drawn: Vec<Result<(Variation, Model), Unsearched<String>>>,
    pub(crate) bounds: Vec<Bound>,
}

impl Systems {
    /// Draws the options that are not `given`. `options` also has the defaults. Errors wait until a search needs their system.
    pub(crate) fn draw(protocol: &dyn Lab, given: &LabOptions, options: &LabOptions) -> Self {
        let is_given = |name: &str| match name {
            "servers" => given.servers.is_some(),
            "clients" => given.clients.is_some(),
            "workload" => given.workload.is_some(),
            _ => given.own.contains_key(name),
        };
        let draw = |system| {
            let variation =
                Variation::draw(protocol, options, &is_given, system).map_err(Unsearched::Error)?;
            if variation.is_empty() {
                return Err(Unsearched::Absent);
            }
            let model = guard::catch(|| Model::of(protocol, &variation.options)).map_err(|panic| {
                Unsearched::Error(format!("building the system with {variation} panicked: {}", panic.text))
            })?;
            Ok((variation, model.map_err(Unsearched::Refused)?))
        };
        Self { drawn: (0..SYSTEMS).map(draw).collect(), bounds: protocol.bounds() }
    }

    pub(crate) fn get(&self, system: usize) -> Result<(Variation, Model), Unsearched<Box<dyn Error>>> {
        match self.drawn.get(system % SYSTEMS).cloned() {
            Some(Ok(drawn)) => Ok(drawn),
            Some(Err(Unsearched::Refused(reason))) => Err(Unsearched::Refused(reason)),
            Some(Err(Unsearched::Error(problem))) => Err(Unsearched::Error(problem.into())),
            _ => Err(Unsearched::Absent),
        }
    }
}

/// Replaces the properties of one scenario by those of another, and keeps what was added or removed since.
pub(crate) fn exchange(settings: &mut Settings, old: &Scenario, new: &Scenario) {
    replace(&mut settings.invariants, &old.invariants, &new.invariants, Predicate::name);
    replace(&mut settings.step_invariants, &old.step_invariants, &new.step_invariants, StepPredicate::name);
    replace(&mut settings.monitors, &old.monitors, &new.monitors, Monitor::name);
    if let Some(ends) = &mut settings.stuck {
        replace(ends, &old.goals, &new.goals, Predicate::name);
    }
}

fn replace<T: Clone>(present: &mut Vec<T>, old: &[T], new: &[T], name: fn(&T) -> &str) {
    let has = |properties: &[T], property: &T| properties.iter().any(|it| name(it) == name(property));
    let mut all = Vec::from_iter(new.iter().filter(|it| has(present, it) || !has(old, it)).cloned());
    // An added property may share its name with one of the scenario, which comes first.
    for property in old {
        present.iter().position(|it| name(it) == name(property)).map(|place| present.remove(place));
    }
    all.append(present);
    *present = all;
}
