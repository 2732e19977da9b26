//! Properties that depend on a group of servers, such as those that count a majority.
//!
//! A test may start several systems, and one group's properties would fail correct servers of another. So a lab's kit records the
//! properties of each system that it starts, and every stage gets those of the system that it searches.

use std::ptr;

use framework::testing::predicate::Rule;
use framework::testing::{Predicate, StepPredicate};
use search::{Settings, State};

/// Properties of one group. The same property of another group has the same name.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct GroupProperties {
    /// The properties of states.
    pub invariants: Vec<Predicate>,
    /// The properties of steps.
    pub step_invariants: Vec<StepPredicate>,
}

/// The groups of a test.
#[derive(Debug, Default)]
pub(crate) struct Groups {
    /// The properties that a kit has added to the test, for whichever group.
    pub(crate) added: GroupProperties,
    /// The initial state of each system, with all properties of its group.
    pub(crate) started: Vec<(State, GroupProperties)>,
    /// The initial state of each system, with the states at which its stages [give up](crate::SearchTest::give_up_when).
    pub(crate) stuck: Vec<(State, Predicate)>,
    /// The initial state of each system, with the rules that explain its failures. The test has those of the last.
    pub(crate) rules: Vec<(State, Vec<Rule>)>,
}

/// The entry of the system in which a stage starts.
fn of_system<'e, T>(entries: &'e [(State, T)], starts: &[State]) -> Option<&'e T> {
    // The states of one system share their list of addresses.
    let addresses = starts.first()?.addresses();
    entries.iter().find(|(initial, _)| ptr::eq(addresses, initial.addresses())).map(|(_, entry)| entry)
}

impl Groups {
    pub(crate) fn stuck_in(&self, starts: &[State]) -> Option<Predicate> {
        of_system(&self.stuck, starts).cloned()
    }

    /// Replaces a test's rules if a stage returns to an earlier system.
    pub(crate) fn fit_rules(&mut self, rules: &mut Vec<Rule>, starts: &[State]) {
        let place = self.rules.chunks(1).position(|entry| of_system(entry, starts).is_some());
        if let Some(place) = place.filter(|place| place + 1 < self.rules.len()) {
            rules.clone_from(&self.rules[place].1);
            self.rules[place..].rotate_left(1);
        }
    }

    /// Replaces the kits' properties in the settings of a stage by those of the system in which it starts.
    pub(crate) fn fit(&self, settings: &mut Settings, starts: &[State]) {
        let Some(own) = of_system(&self.started, starts) else { return };

        let added = &self.added;
        replace(&mut settings.invariants, &added.invariants, own.invariants.clone(), Predicate::name);
        replace(
            &mut settings.step_invariants,
            &added.step_invariants,
            own.step_invariants.clone(),
            StepPredicate::name,
        );
    }
}

/// Replaces each of `added` by its namesake in `own`, once. The order stays, since the first property that fails names the failure.
fn replace<P>(checked: &mut Vec<P>, added: &[P], mut own: Vec<P>, name: fn(&P) -> &str) {
    for property in std::mem::take(checked) {
        // Clones share their name, which tells them from a test's own property with an equal one.
        if !added.iter().any(|other| ptr::eq(name(other), name(&property))) {
            checked.push(property);
        } else if let Some(at) = own.iter().position(|other| name(other) == name(&property)) {
            checked.push(own.remove(at));
        }
    }
}
