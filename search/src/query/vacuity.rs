//! Finds the properties that apply to no node of a system, typically because they name another type.
//!
//! Reading a node of the right type is recorded even while it is down, and a predicate that reads nothing is constant. So one
//! evaluation decides this, however small the search. That does not hold for a step invariant that looks at the event first, so
//! only those of one node are judged. A part that is evaluated only in some states shows in the questions that its predicate has noted.

use framework::linearizability::Monitor;
use framework::testing::{AnyNode, Event, Parts, Predicate, ReadSet, Step, StepPredicate, View, guard};

use super::Liveness;
use crate::model::state::State;
use crate::model::state::all_up::AllUp;
use crate::settings::Settings;

/// Returns the names of such invariants, monitors and goals.
pub(super) fn of_safety(settings: &Settings, start: &State) -> Vec<String> {
    let of_states = settings.invariants.iter().filter(|invariant| applies_to_nothing(invariant, start));
    let of_steps = settings.step_invariants.iter().filter(|invariant| {
        let at = |node| {
            let event = &Event::Restart { node };
            reads_nothing(start, &|view| drop(invariant.check(&Step { before: view, event, after: view })))
        };
        invariant.is_foreign_to(&nodes_of(start))
            || invariant.is_of_node() && start.addresses().iter().copied().all(at)
    });
    let monitors = settings.monitors.iter().filter(|monitor| sees_nothing(monitor, start));
    let of_states = of_states.chain(settings.goals.iter().filter(|goal| is_foreign(goal, start)));
    let names = of_states.map(Predicate::name).chain(of_steps.map(StepPredicate::name));
    names.chain(monitors.map(Monitor::name)).map(str::to_owned).collect()
}

/// Returns whether a liveness property is such a one.
pub(super) fn of_liveness(property: &Liveness, start: &State) -> bool {
    applies_to_nothing(property.goal(), start)
        || matches!(property, Liveness::LeadsTo(trigger, _) if is_foreign(trigger, start))
        || property.histories().any(|it| sees_nothing(it, start))
}

/// Returns whether a predicate, or a conjunct that a search has evaluated by itself, has asked for a type that the system lacks.
pub(super) fn is_foreign(predicate: &Predicate, start: &State) -> bool {
    let nodes = nodes_of(start);
    predicate.is_foreign_to(&nodes) || predicate.conjuncts().iter().any(|part| part.is_foreign_to(&nodes))
}

fn nodes_of(start: &State) -> Vec<&dyn AnyNode> {
    start.locals.iter().map(|local| local.node.as_ref()).collect()
}

fn sees_nothing(monitor: &Monitor, start: &State) -> bool {
    let nodes = nodes_of(start);
    match monitor.history() {
        Some(history) => history.is_foreign_to(&nodes),
        None => !nodes.iter().filter_map(|node| node.as_worker()).any(|worker| monitor.observes(worker)),
    }
}

/// Returns whether a predicate is such a property, or a conjunction with such a part of every node.
pub(super) fn applies_to_nothing(predicate: &Predicate, start: &State) -> bool {
    let all_up = AllUp(start);
    let view = View::new(&all_up);
    let nodes = start.addresses();
    let has_no_parts = |conjunct: &Predicate| match conjunct.parts() {
        Parts::Whole => false,
        Parts::EachNode(check) => {
            nodes.iter().all(|node| guard::catch(|| check(&view, *node).is_none()) == Ok(true))
        }
        Parts::EachPair(check) => {
            let mut pairs = (0..nodes.len()).flat_map(|i| (0..i).map(move |j| (nodes[j], nodes[i])));
            pairs.all(|(a, b)| guard::catch(|| check(&view, a, b).is_none()) == Ok(true))
        }
    };
    predicate.conjuncts().iter().any(has_no_parts)
        || reads_nothing(start, &|view| drop(predicate.check(view)))
        || is_foreign(predicate, start)
}

fn reads_nothing(start: &State, check: &dyn Fn(&View<'_>)) -> bool {
    let view = start.view();
    guard::catch(|| check(&view)).is_ok() && view.read_set() == ReadSet::default()
}
