//! Finds the fields that keep a predicate false in a state.
//!
//! A predicate is opaque, so this tries it on variants of the state in which one node is replaced by another of its type from the search.
//! A field is blamed if it tells the variants that satisfy the predicate from those that do not.

use std::ops::ControlFlow;

use framework::Address;
use framework::testing::{Envelope, Local, Locals, Outcome, Parts, Predicate, Value, View, guard};

use crate::storage::space::{ComponentId, GROWTH_BYTES, Space, StateRef};

/// The greatest numbers of nodes that are replaced, and of replacements for each.
const NODES_MAX: usize = 8;
const REPLACEMENTS_MAX: usize = 400;

/// More fields than this at one node say nothing.
const FIELDS_MAX: usize = 3;

type Fields = Vec<(String, Value)>;

/// A part of a predicate, and the nodes that it is about.
struct Part<'a> {
    holds: Box<dyn Fn(&View<'_>) -> bool + 'a>,
    nodes: Vec<usize>,
}

/// Adds the decisive fields to the outcome of a predicate that is false, unless the predicate has blamed fields itself.
pub(super) fn with_fields(outcome: Outcome, goal: &Predicate, space: &Space, ids: &[ComponentId]) -> Outcome {
    if outcome.blame().iter().any(|blame| !blame.field.is_empty()) {
        return outcome;
    }

    let conjuncts = goal.conjuncts();
    let find = || {
        let state = space.state_ref(ids);
        let part = conjuncts.iter().find_map(|it| false_part(it, &space.addresses, &View::new(&state)))?;
        let of_node = |node: &usize| {
            let address = space.addresses[*node];
            decisive_fields(&part, *node, space, ids).into_iter().map(move |field| (address, field))
        };
        Some(Vec::from_iter(part.nodes.iter().flat_map(of_node)))
    };

    let blamed = guard::catch(find).ok().flatten().unwrap_or_default();
    blamed.into_iter().fold(outcome, |outcome, (node, field)| outcome.blaming(node, field))
}

/// Returns the first part of a predicate that is false.
fn false_part<'a>(predicate: &'a Predicate, addresses: &'a [Address], view: &View<'_>) -> Option<Part<'a>> {
    let holds = |outcome: Option<Outcome>| outcome.is_none_or(|outcome| outcome.is_ok());
    let mut nodes = 0..addresses.len();
    match predicate.parts() {
        Parts::Whole => (!predicate.check(view).is_ok()).then(|| Part {
            holds: Box::new(|view| predicate.check(view).is_ok()),
            nodes: nodes.take(NODES_MAX).collect(),
        }),
        Parts::EachNode(check) => {
            let node = nodes.find(|node| !holds(check(view, addresses[*node])))?;
            Some(Part { holds: Box::new(move |view| holds(check(view, addresses[node]))), nodes: vec![node] })
        }
        Parts::EachPair(check) => {
            let mut pairs = nodes.flat_map(|a| (a + 1..addresses.len()).map(move |b| (a, b)));
            let (a, b) = pairs.find(|(a, b)| !holds(check(view, addresses[*a], addresses[*b])))?;
            let holds = move |view: &View<'_>| holds(check(view, addresses[a], addresses[b]));
            Some(Part { holds: Box::new(holds), nodes: vec![a, b] })
        }
    }
}

/// Returns the fields of a node none of whose values occurs both where the part holds and where it does not.
fn decisive_fields(part: &Part<'_>, node: usize, space: &Space, ids: &[ComponentId]) -> Vec<String> {
    let own = space.local(node, ids[node]);
    let Some(own_fields) = fields_of(own) else { return Vec::new() };

    let all =
        space.nodes.iter().flat_map(|node| &node.locals).filter(|entry| entry.bytes.len() < GROWTH_BYTES);
    let alike = Vec::from_iter(all.filter(|entry| entry.local.node.type_name() == own.node.type_name()));
    let mut satisfying = Vec::new();
    let mut violating = vec![own_fields.clone()];
    for entry in alike.iter().step_by(alike.len() / REPLACEMENTS_MAX + 1) {
        let variant = Variant { state: space.state_ref(ids), node, local: &entry.local };
        match (fields_of(&entry.local), guard::catch(|| (part.holds)(&View::new(&variant)))) {
            (Some(fields), Ok(true)) => satisfying.push(fields),
            (Some(fields), Ok(false)) => violating.push(fields),
            _ => {}
        }
    }

    let separates = |number: &usize| {
        let is_shared = |good: &Fields| violating.iter().any(|bad| bad.get(*number) == good.get(*number));
        !satisfying.is_empty() && !satisfying.iter().any(is_shared)
    };
    let decisive = Vec::from_iter((0..own_fields.len()).filter(separates).map(|it| own_fields[it].0.clone()));
    if decisive.len() > FIELDS_MAX { Vec::new() } else { decisive }
}

/// Returns the fields of a node that is up, and between two handlers.
fn fields_of(local: &Local) -> Option<Fields> {
    match (local.up && !local.is_choosing()).then(|| local.node.value())? {
        Value::Record { fields, .. } => Some(fields),
        _ => None,
    }
}

/// A state in which one node is replaced.
struct Variant<'a> {
    state: StateRef<'a>,
    node: usize,
    local: &'a Local,
}

impl Locals for Variant<'_> {
    fn has_overdue_lease(&self) -> bool {
        self.state.has_overdue_lease()
    }

    fn history_variable(&self, id: usize) -> Option<Vec<u8>> {
        self.state.history_variable(id)
    }

    fn consumes_messages(&self) -> bool {
        self.state.consumes_messages()
    }

    fn len(&self) -> usize {
        self.state.len()
    }

    fn address(&self, node: usize) -> Address {
        self.state.address(node)
    }

    fn local(&self, node: usize) -> &Local {
        if node == self.node { self.local } else { self.state.local(node) }
    }

    fn messages(&self, visit: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {
        self.state.messages(visit);
    }
}
