//! Finds the properties that apply to no node of a system, typically because they name another type.
//!
//! Reading a node of the right type is recorded even while it is down, and a predicate that reads nothing is constant. So one
//! evaluation decides this, however small the search. That does not hold for a step invariant that looks at the event first, so
//! only those of one node are judged. A part that is evaluated only in some states shows in the questions that its predicate has noted.

use framework::linearizability::Monitor;
use framework::testing::{AnyNode, Event, Parts, Predicate, ReadSet, Step, View, guard};

use super::ledger::NO_DEADLOCK;
use super::{Liveness, Query};
use engine::model::state::State;
use engine::model::state::all_up::AllUp;
use engine::settings::Settings;

/// A search's evidence on whether a property applies to anything, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Usage {
    Unknown,
    Applied,
    /// It has applied to nothing, but may do so in another search.
    Idle,
    /// It has asked for a type that the system lacks. A search that does not reach that question cannot refute this.
    Foreign,
}

impl Usage {
    pub(super) fn of(is_foreign: bool, is_idle: bool) -> Self {
        match (is_foreign, is_idle) {
            (true, _) => Self::Foreign,
            (_, true) => Self::Idle,
            _ => Self::Applied,
        }
    }
}

/// Returns the names of such invariants, monitors and goals.
pub(super) fn of_safety(settings: &Settings, start: &State) -> Vec<(String, Usage)> {
    let nodes = nodes_of(start);
    let of_states = settings.invariants.iter().map(|it| (it.name(), of_predicate(it, start)));
    let of_steps = settings.step_invariants.iter().map(|invariant| {
        let at = |node| {
            let event = &Event::Restart { node };
            reads_nothing(start, &|view| drop(invariant.check(&Step { before: view, event, after: view })))
        };
        let is_idle = invariant.is_of_node() && start.addresses().iter().copied().all(at);
        (invariant.name(), Usage::of(invariant.is_foreign_to(&nodes), is_idle))
    });
    let monitors = settings.monitors.iter().map(|monitor| (monitor.name(), of_monitor(monitor, start)));
    let goals = settings.goals.iter().map(|goal| (goal.name(), of_predicate(goal, start)));
    let all = of_states.chain(of_steps).chain(monitors).chain(goals);
    all.filter(|(_, usage)| *usage > Usage::Applied).map(|(name, usage)| (name.to_owned(), usage)).collect()
}

pub(super) fn of_liveness(property: &Liveness, start: &State) -> Usage {
    let has_foreign_trigger = matches!(property, Liveness::LeadsTo(trigger, _) if is_foreign(trigger, start));
    let own = of_predicate(property.goal(), start).max(Usage::of(has_foreign_trigger, false));
    property.histories().map(|it| of_monitor(it, start)).fold(own, Usage::max)
}

/// Describes the types that a system lacks, each with the name of a property that has asked for it so far.
pub(super) fn mismatches(query: &Query, start: &State) -> Vec<(String, String)> {
    let nodes = nodes_of(start);
    let of_predicate = |predicate: &Predicate| {
        let mut all = predicate.mismatches(&nodes);
        all.extend(predicate.conjuncts().iter().flat_map(|part| part.mismatches(&nodes)));
        all
    };
    let of_monitor =
        |monitor: &Monitor| monitor.history().map(|it| it.mismatches(&nodes)).unwrap_or_default();

    let mut all = Vec::new();
    let mut add =
        |name: &str, found: Vec<String>| all.extend(found.into_iter().map(|it| (name.to_owned(), it)));
    for predicate in query.settings.invariants.iter().chain(query.goals()).chain(query.sought()) {
        add(predicate.name(), of_predicate(predicate));
    }
    for end in query.settings.stuck.iter().flatten() {
        add(NO_DEADLOCK, of_predicate(end));
    }
    for invariant in &query.settings.step_invariants {
        add(invariant.name(), invariant.mismatches(&nodes));
    }
    for monitor in &query.settings.monitors {
        add(monitor.name(), of_monitor(monitor));
    }
    for property in &query.liveness {
        add(&property.name(), of_predicate(property.goal()));
        add(&property.name(), property.histories().flat_map(of_monitor).collect());
        if let Liveness::LeadsTo(trigger, _) = property {
            add(&property.name(), of_predicate(trigger));
        }
    }
    all
}

/// Judges the predicates that say where a system may end.
pub(super) fn of_ends(ends: Option<&[Predicate]>, start: &State) -> Usage {
    Usage::of(ends.into_iter().flatten().any(|end| is_foreign(end, start)), false)
}

/// Returns whether a predicate, or a conjunct that a search has evaluated by itself, has asked for a type that the system lacks.
fn is_foreign(predicate: &Predicate, start: &State) -> bool {
    let nodes = nodes_of(start);
    predicate.is_foreign_to(&nodes) || predicate.conjuncts().iter().any(|part| part.is_foreign_to(&nodes))
}

pub(super) fn nodes_of(start: &State) -> Vec<&dyn AnyNode> {
    start.locals.iter().map(|local| local.node.as_ref()).collect()
}

fn of_monitor(monitor: &Monitor, start: &State) -> Usage {
    let nodes = nodes_of(start);
    match monitor.history() {
        Some(history) => Usage::of(history.is_foreign_to(&nodes), false),
        None => {
            Usage::of(false, !nodes.iter().filter_map(|node| node.as_worker()).any(|it| monitor.observes(it)))
        }
    }
}

/// Judges a predicate. A conjunction is idle if one of its parts about every node is.
pub(super) fn of_predicate(predicate: &Predicate, start: &State) -> Usage {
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
    // This comes first, since only an evaluation of the whole notes the types that it asks for.
    let is_constant = reads_nothing(start, &|view| drop(predicate.check(view)));
    let is_idle = is_constant || predicate.conjuncts().iter().any(has_no_parts);
    Usage::of(is_foreign(predicate, start), is_idle)
}

fn reads_nothing(start: &State, check: &dyn Fn(&View<'_>)) -> bool {
    let view = start.view();
    guard::catch(|| check(&view)).is_ok() && view.read_set() == ReadSet::default()
}
