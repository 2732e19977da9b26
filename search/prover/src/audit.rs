//! Turns a proof into an invariant for the engine, which searches with the real network and in its own order.

use ahash::AHashMap;
use framework::Durable;
use framework::testing::{AnyNode, Outcome, PendingTimer, Predicate};

use crate::diagram::{EMPTY, Tuples};
use crate::nodes::{Nodes, StateId, is_running};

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

/// Holds if the prover has met the whole state of each node, and has checked their views together.
pub(crate) fn is_covered(nodes: &Nodes, checked: Tuples) -> Predicate {
    let order =
        Vec::from_iter(checked.diagrams.first(checked.set).map(|view| nodes.addresses[nodes[view].node]));

    // Nodes that differ only in an open choice look the same.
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

    Predicate::new("the proof covers this state", move |view| {
        let mut rests = vec![checked.set];
        for &address in &order {
            let node = view.any_node(address).expect("the systems are the same");
            let visible =
                Visible::new(view.is_up(address), node, view.timers(address), view.durable(address));
            let Some(own) = views.get(&(address, visible)) else {
                return Outcome::fails(format!("it lacks the state of {address}"));
            };

            let pairs = rests.iter().flat_map(|rest| own.iter().map(move |own| (*rest, *own)));
            rests = pairs
                .map(|(rest, own)| checked.diagrams.after(rest, own))
                .filter(|rest| *rest != EMPTY)
                .collect();
        }
        if rests.is_empty() { Outcome::fails("it lacks this combination") } else { Outcome::holds() }
    })
}
