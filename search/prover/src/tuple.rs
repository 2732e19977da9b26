//! Evaluates a property on a tuple of node states, and reports what it has read.

use std::cell::Cell;
use std::ops::ControlFlow;

use framework::testing::{
    AnyNode, Envelope, Event, Local, PendingTimer, Source, Step, StepPredicate, Stimulus, View, guard,
};
use framework::{Address, Durable};

use crate::nodes::{Nodes, StateId, is_running};
use crate::problem::{NODES_MAX, Reads, Stop};

/// The result of one evaluation.
pub(crate) struct Evaluation {
    /// A property that panics does not hold.
    pub(crate) holds: bool,
    /// The nodes that were read, as bits.
    pub(crate) nodes: u64,
    /// The facets that were read of each node, as bits. For the node of a step, they are those of both its states.
    pub(crate) facets: [u32; NODES_MAX],
}

/// Evaluates a property of states.
pub(crate) fn evaluate(
    nodes: &Nodes,
    states: &[StateId],
    name: &str,
    holds: impl FnOnce(&View<'_>) -> bool,
) -> Result<Evaluation, Stop> {
    let tuple = Tuple { nodes, states, opened: Cell::new(0) };
    let view = View::new(&tuple);
    let holds = guard::catch(|| holds(&view)).unwrap_or(false);

    let mut evaluation = Evaluation { holds, nodes: 0, facets: [0; NODES_MAX] };
    tuple.add_reads(&view, name, &mut evaluation)?;
    Ok(evaluation)
}

/// Evaluates a property of the step from a tuple in which one node goes to the state `to`.
pub(crate) fn evaluate_step(
    nodes: &Nodes,
    states: &[StateId],
    (event, to): (&Event, StateId),
    property: &StepPredicate,
) -> Result<Evaluation, Stop> {
    let mut next = [0; NODES_MAX];
    let next = &mut next[..states.len()];
    next.copy_from_slice(states);
    next[nodes[to].node] = to;

    let tuple = Tuple { nodes, states: next, opened: Cell::new(0) };
    let after = View::new(&tuple);
    let holds = |before: &View<'_>| property.check(&Step { before, event, after: &after }).is_ok();

    let mut evaluation = evaluate(nodes, states, property.name(), holds)?;
    tuple.add_reads(&after, property.name(), &mut evaluation)?;
    Ok(evaluation)
}

/// Returns the facets that were read of a state since the last call.
pub(crate) fn take_reads(nodes: &Nodes, state: StateId) -> u32 {
    nodes.protocol.reads(nodes[state].local.node.as_ref()).map_or(0, Reads::take)
}

pub(crate) fn fails(name: &str) -> String {
    format!("`{name}` fails")
}

struct Tuple<'a> {
    nodes: &'a Nodes,
    states: &'a [StateId],
    /// The nodes whose timers or durable state were read, as bits.
    opened: Cell<u64>,
}

impl Tuple<'_> {
    fn add_reads(&self, view: &View<'_>, name: &str, evaluation: &mut Evaluation) -> Result<(), Stop> {
        let read = view.read_set();
        if read.network() {
            return Err(Stop::ReadsTooMuch(name.to_owned()));
        }

        evaluation.nodes |= read.nodes();
        for (node, &state) in self.states.iter().enumerate() {
            if read.nodes() >> node & 1 == 0 {
                continue;
            }

            let mut facets = Reads::KIND | take_reads(self.nodes, state);
            if self.opened.get() >> node & 1 == 1 {
                facets |= Reads::WHOLE;
            }
            evaluation.facets[node] |= if self.nodes[state].has_view() { facets } else { Reads::KIND };
        }
        Ok(())
    }

    fn local(&self, i: usize) -> &Local {
        &self.nodes[self.states[i]].local
    }
}

impl Source for Tuple<'_> {
    fn len(&self) -> usize {
        self.states.len()
    }

    fn address(&self, i: usize) -> Address {
        self.nodes.addresses[i]
    }

    fn node(&self, i: usize) -> &dyn AnyNode {
        self.local(i).node.as_ref()
    }

    fn timers(&self, i: usize) -> &[PendingTimer] {
        self.opened.update(|nodes| nodes | 1 << i);
        self.local(i).timers.timers()
    }

    fn durable(&self, i: usize) -> Option<&Durable> {
        self.opened.update(|nodes| nodes | 1 << i);
        self.local(i).durable.as_ref()
    }

    fn is_up(&self, i: usize) -> bool {
        is_running(self.local(i))
    }

    fn is_initializing(&self, i: usize) -> bool {
        matches!(self.local(i).suspended(), Some(Stimulus::Init))
    }

    fn messages(&self, _: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {}
}
