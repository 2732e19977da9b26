//! Turns a proof into properties for the engine, which searches with the real network and in its own order.

use std::sync::Arc;

use ahash::{AHashMap, AHashSet};
use framework::testing::{AnyNode, Outcome, PendingTimer, Predicate, StepPredicate, View};
use framework::{Address, Durable};
use search::Settings;

use crate::diagram::{EMPTY, Tuples};
use crate::nodes::{Nodes, StateId, is_running};
use crate::table::Table;

/// All that a predicate can see of a node.
#[derive(PartialEq, Eq, Hash)]
struct Visible {
    is_up: bool,
    fields: Vec<u8>,
    timers: Vec<PendingTimer>,
    durable: Option<Vec<u8>>,
}

impl Visible {
    fn new(is_up: bool, node: &dyn AnyNode, timers: &[PendingTimer], durable: Option<&Durable>) -> Self {
        let mut fields = Vec::new();
        node.encode_into(&mut fields).expect("a node in a search has bytes");
        Self { is_up, fields, timers: timers.to_vec(), durable: durable.map(|it| it.bytes().to_vec()) }
    }
}

/// The views of the whole states that the prover has met. Nodes that differ only in an open choice look the same.
struct Views(AHashMap<(Address, Visible), Vec<StateId>>);

impl Views {
    fn new(nodes: &Nodes) -> Self {
        let mut views: AHashMap<_, Vec<StateId>> = AHashMap::new();
        for state in nodes.ids().map(|state| &nodes[state]) {
            let local = &state.local;
            let visible = Visible::new(
                is_running(local),
                local.node.as_ref(),
                local.timers.timers(),
                local.durable.as_ref(),
            );
            let known = views.entry((nodes.addresses[state.node], visible)).or_default();
            if !known.contains(&state.view) {
                known.push(state.view);
            }
        }
        Self(views)
    }

    fn of(&self, view: &View<'_>, address: Address) -> &[StateId] {
        let node = view.any_node(address).expect("the systems are the same");
        let visible = Visible::new(view.is_up(address), node, view.timers(address), view.durable(address));
        self.0.get(&(address, visible)).map_or(&[], Vec::as_slice)
    }
}

pub(crate) fn add_properties(table: &Table<'_>, checked: Tuples, settings: &mut Settings) {
    let views = Arc::new(Views::new(&table.nodes));
    settings.invariants.push(state_is_covered(&table.nodes, Arc::clone(&views), checked));
    settings.step_invariants.push(step_is_covered(table, views));
}

/// Holds if the prover has checked the step invariants for this event, between the same views. It leaves out steps that change no view.
fn step_is_covered(table: &Table<'_>, views: Arc<Views>) -> StepPredicate {
    let steps = table.checked.keys().map(|step| (step.from, table.events.get(step.event).clone(), step.to));
    let checked = AHashSet::from_iter(steps);

    StepPredicate::new("the proof covers this step", move |step| {
        let before = views.of(step.before, step.event.node());
        let after = views.of(step.after, step.event.node());
        let is_covered = |from: &StateId| {
            after.iter().any(|to| from == to || checked.contains(&(*from, step.event.clone(), *to)))
        };
        before.iter().any(is_covered).into()
    })
}

/// Holds if the prover has met the whole state of each node, and has checked their views together.
fn state_is_covered(nodes: &Nodes, views: Arc<Views>, checked: Tuples) -> Predicate {
    let order =
        Vec::from_iter(checked.diagrams.first(checked.set).map(|view| nodes.addresses[nodes[view].node]));

    Predicate::new("the proof covers this state", move |view| {
        let mut rests = vec![checked.set];
        for &address in &order {
            let own = views.of(view, address);
            if own.is_empty() {
                return Outcome::fails(format!("it lacks the state of {address}"));
            }

            let pairs = rests.iter().flat_map(|rest| own.iter().map(move |own| (*rest, *own)));
            rests = pairs
                .map(|(rest, own)| checked.diagrams.after(rest, own))
                .filter(|rest| *rest != EMPTY)
                .collect();
        }
        if rests.is_empty() { Outcome::fails("it lacks this combination") } else { Outcome::holds() }
    })
}
