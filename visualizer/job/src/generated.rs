//! The systems that a lab generates for `auto`, and their jobs.

use framework::linearizability::Monitor;
use framework::testing::{Bound, Delivery, Lab, LabOptions, Predicate, StepPredicate};
use host::shell::{DRIFT_OPTION, LINKS_OPTION};
use search::{DrawnOption, Query, Unsearched, Variation};

use super::options::{SearchOption, Trait, definitions};
use super::{Job, NoScenario, Setup};

/// A system that [`Lab::vary`] has chosen the options for.
#[derive(Clone, Debug)]
pub struct Generated {
    variation: Variation,
    setup: Setup,
    bounds: Vec<Bound>,
}

impl Generated {
    /// Builds the system with this number. Options for which `is_given` holds keep their values, and `round` is added to its seed.
    ///
    /// # Errors
    ///
    /// When the lab chooses no option, refuses the system, or panics.
    pub fn new(
        lab: &dyn Lab,
        given: &LabOptions,
        is_given: &dyn Fn(&str) -> bool,
        system: usize,
        round: u64,
    ) -> Result<Self, Unsearched<NoScenario>> {
        let mut variation = Variation::draw(lab, given, is_given, system).map_err(invalid)?;
        if variation.is_empty() {
            return Err(Unsearched::Absent);
        }

        // An invalid value is reported once a job needs it.
        variation.options.seed = variation.options.seed.wrapping_add(round);
        for option in variation.of_search.iter().filter_map(parse).flatten() {
            option.add_to(&mut variation.options);
        }

        match Setup::of(lab, &variation.options) {
            Ok(setup) => Ok(Self { variation, setup, bounds: lab.bounds() }),
            Err(NoScenario::Refused(reason)) => Err(Unsearched::Refused(reason)),
            Err(NoScenario::Panicked { lab, text }) => Err(Unsearched::Error(NoScenario::Panicked {
                lab,
                text: format!("{text}\nin the system with {variation}"),
            })),
        }
    }
}

impl Job {
    /// Returns the same job for a generated system, with the lab's choices for the options that the user has left open.
    ///
    /// # Errors
    ///
    /// When no choice is left, or one is invalid.
    pub fn for_system(&self, generated: Generated) -> Result<Self, Unsearched<NoScenario>> {
        let Generated { mut variation, setup, bounds } = generated;
        variation.of_search.retain(|option| !self.is_fixed(option.name));
        if variation.is_empty() {
            return Err(Unsearched::Absent);
        }

        let mut job = Self { setup, lab_options: variation.options, ..self.clone() };
        exchange(&mut job.query, &self.setup, &job.setup);
        job.query.guidance = job.setup.guidance.clone();

        // These are part of a system, so the new one does not have them yet.
        let own_system = &self.setup.scenario.system;
        if self.is_fixed("links") {
            job.set(SearchOption::Links(own_system.links()));
        }
        if let Some(drift) = own_system.drift().filter(|_| self.is_fixed("drift")) {
            job.set(SearchOption::Drift(drift));
        }

        for option in &variation.of_search {
            // As on the command line, an option gives way to a bound of the lab with the same name.
            let is_bound = bounds.iter().any(|bound| bound.name == option.name);
            match parse(option).filter(|_| !is_bound) {
                Some(parsed) => job.set(parsed.map_err(invalid)?),
                None => {
                    let (bound, max) = option.bound(&bounds).map_err(invalid)?;
                    job.bound(bound, max);
                }
            }
        }
        job.generated = [variation.of_system, variation.of_search].concat();
        Ok(job)
    }

    /// Returns the options that the lab chose, if it has generated this system.
    pub fn generated_options(&self) -> &[DrawnOption] {
        &self.generated
    }

    /// Returns whether the user has decided an option: by setting it, among the lab's options, or directly in the settings.
    fn is_fixed(&self, name: &str) -> bool {
        let settings = &self.query.settings;
        let is_decided_otherwise = match name {
            "links" => self.lab_options.own.contains_key(LINKS_OPTION),
            "drift" => self.lab_options.own.contains_key(DRIFT_OPTION),
            "max-depth" => settings.max_depth.is_some(),
            "crashes" => settings.faults.max_crashes() > 0,
            "crash" => self.crashing.is_some() || settings.faults.addresses().next().is_some(),
            "link" | "sender" | "receiver" | "partition" | "timers" => {
                settings.delivery != Delivery::default()
            }
            _ => false,
        };
        self.is_given(name) || is_decided_otherwise
    }
}

/// Parses a lab's choice, or returns `None` if no option of a search that can be generated has its name.
fn parse(option: &DrawnOption) -> Option<Result<SearchOption, String>> {
    let definition = definitions().into_iter().find(|definition| definition.name == option.name)?;
    definition.traits.contains(&Trait::CanBeGenerated).then(|| definition.parse(option))
}

fn invalid(problem: String) -> Unsearched<NoScenario> {
    Unsearched::Error(NoScenario::Refused(problem))
}

/// Returns the reason to skip a system that stops at a `todo!` before its first event: it belongs to a part that the user has not begun.
pub(super) fn unwritten(panic: &str) -> Option<String> {
    let part = host::after_todo(panic)?.lines().next().unwrap_or_default();
    Some(format!("{}{part}", host::TODO))
}

/// Replaces the properties of one scenario by those of another, and keeps what was added or removed since.
fn exchange(query: &mut Query, old_setup: &Setup, new_setup: &Setup) {
    let old = &old_setup.scenario;
    let new = &new_setup.scenario;
    let settings = &mut query.settings;
    replace(&mut settings.invariants, &old.invariants, &new.invariants, Predicate::name);
    replace(&mut settings.step_invariants, &old.step_invariants, &new.step_invariants, StepPredicate::name);
    replace(&mut settings.monitors, &old.monitors, &new.monitors, Monitor::name);

    replace(&mut query.reachable, &old.goals, &new.goals, Predicate::name);
    if !settings.goals.is_empty() {
        replace(&mut settings.goals, &old.goals, &new.goals, Predicate::name);
    }
    if let Some(ends) = &mut settings.stuck {
        replace(ends, old_setup.ends(), new_setup.ends(), Predicate::name);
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
