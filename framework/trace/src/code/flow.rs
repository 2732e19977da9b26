//! Follows data and control backwards through the statements that an event executed.
//!
//! Coverage counters say which lines ran, but not in which order or with which values, and tokens have no types. So this approximates a
//! dynamic backward slice. A statement depends on the conditions that let it run, on the statements that gave its variables their values,
//! on the results of the functions that it calls, on the writes to the fields that it reads, and on the calls of its own function. Fields
//! and functions are matched by name, which is rarely ambiguous among the few that one event runs. Each dependence passes on a share
//! of a statement's relevance, and a statement gets the best that reaches it.

use std::collections::{BTreeSet, BinaryHeap};

use super::program::{CALLS_MAX, Fields, Id, Node, Program, innermost_fields};
use super::scan::{Token, word};
use super::statements::is_name;

/// The shares of relevance that pass to a value's source, to a condition, to a caller that passes no value, and to the write of a field.
const DATA: f64 = 0.95;
const CONTROL: f64 = 0.85;
const CALLER: f64 = 0.6;
const FIELD: f64 = 0.5;
/// The further share of a statement that did not run.
pub(super) const SKIPPED: f64 = 0.5;

/// For each statement, whether the value of some fields flows into it: through its variables, or as an argument of its function.
pub(super) fn influenced<'a>(program: &Program<'a>, ran: &[bool], state: &Fields<'a>) -> Vec<bool> {
    let nodes = &program.nodes;
    let reads =
        |node: &Node<'a>| !program.reads(node.function, &node.statement.tokens, CALLS_MAX).is_disjoint(state);
    let direct: Vec<bool> = nodes.iter().zip(ran).map(|(node, ran)| *ran && reads(node)).collect();
    let through_variables = |id: Id| {
        let variables = variables(&nodes[id].statement.tokens).into_iter();
        variables.filter_map(|name| program.declaration(id, name)).any(|declaration| direct[declaration])
    };
    let callers: Vec<Id> =
        (0..ran.len()).filter(|id| ran[*id] && (direct[*id] || through_variables(*id))).collect();
    let mut is = vec![false; ran.len()];
    for id in callers {
        is[id] = true;
        for (callee, body) in program.callees(nodes[id].function, &nodes[id].statement.tokens) {
            if !callee.mutates && !callee.parameters.is_empty() {
                is[body.clone()].fill(true);
            }
        }
    }
    is
}

/// The relevance of each statement to some others, given theirs. `ran` says which statements were executed.
pub(super) fn slice(program: &Program<'_>, ran: &[bool], anchors: &[(Id, f64)]) -> Vec<f64> {
    let execution = Execution::new(program, ran);
    let mut relevance = vec![0.0; ran.len()];
    // Positive numbers are ordered as their bits are.
    let mut open: BinaryHeap<(u64, Id)> =
        anchors.iter().map(|(id, weight)| (weight.to_bits(), *id)).collect();
    while let Some((bits, id)) = open.pop() {
        let weight = f64::from_bits(bits);
        if weight > relevance[id] {
            relevance[id] = weight;
            let causes = if ran[id] { execution.causes(id) } else { execution.causes_of_skipping(id) };
            open.extend(causes.into_iter().map(|(cause, share)| ((weight * share).to_bits(), cause)));
        }
    }
    relevance
}

/// The statements, writes and calls of one event.
struct Execution<'e, 'a> {
    program: &'e Program<'a>,
    ran: &'e [bool],
    /// The writes in the functions that ran. One that was skipped also decides what a later statement reads.
    writes: Vec<(Id, Fields<'a>)>,
    /// The calls that ran, each with the first statement of its callee.
    calls: Vec<(Id, Id)>,
}

impl<'e, 'a> Execution<'e, 'a> {
    fn new(program: &'e Program<'a>, ran: &'e [bool]) -> Self {
        let entered = program.in_function_with(ran);
        let writes = (0..ran.len()).filter(|id| entered[*id]).map(|id| (id, program.writes(id))).collect();
        let mut calls = Vec::new();
        for (id, node) in program.nodes.iter().enumerate().filter(|(id, _)| ran[*id]) {
            let callees = program.callees(node.function, &node.statement.tokens);
            calls.extend(callees.into_iter().map(|(_, body)| (id, body.start)));
        }
        Self { program, ran, writes, calls }
    }

    fn guards(&self, id: Id) -> impl Iterator<Item = Id> {
        let Node { statement, body, .. } = &self.program.nodes[id];
        statement.guard.iter().chain(&statement.exits).map(|guard| body.start + guard)
    }

    /// A statement was skipped by the nearest condition that ran, in favor of another branch.
    fn causes_of_skipping(&self, id: Id) -> Vec<(Id, f64)> {
        let nodes = &self.program.nodes;
        let guard = nodes[id].statement.guard;
        let is_other =
            |other: &Id| self.ran[*other] && guard.is_some() && nodes[*other].statement.guard == guard;
        self.guards(id).chain(nodes[id].body.clone().filter(is_other)).map(|cause| (cause, 1.0)).collect()
    }

    /// The statements on which an executed one depends, each with its share.
    fn causes(&self, id: Id) -> Vec<(Id, f64)> {
        let Self { program, ran, .. } = *self;
        let Node { function, statement, body } = &program.nodes[id];
        let variables = variables(&statement.tokens);
        let mut values: Vec<Id> =
            statement.parts.iter().map(|part| body.start + part).filter(|part| ran[*part]).collect();
        for variable in &variables {
            let declaration = program.declaration(id, variable);
            let updates = |earlier: &Id| ran[*earlier] && program.places(*earlier).contains(variable);
            values.extend((declaration.unwrap_or(body.start)..id).filter(updates).chain(declaration));
        }
        for (_, body) in program.callees(function, &statement.tokens) {
            values.extend(body.clone().filter(|it| ran[*it] && program.nodes[*it].statement.is_result));
        }
        let mut causes: Vec<(Id, f64)> = values.into_iter().map(|value| (value, DATA)).collect();
        causes.extend(self.guards(id).map(|guard| (guard, CONTROL)));
        let read = innermost_fields(&statement.tokens);
        for (writer, written) in &self.writes {
            if (*writer < id || !body.contains(writer)) && !written.is_disjoint(&read) {
                causes.push((*writer, if ran[*writer] { FIELD } else { FIELD * SKIPPED }));
            }
        }
        // A function that only computes a value was entered from a statement that is relevant already.
        if function.mutates {
            let has_argument =
                variables.iter().any(|name| *name != "ctx" && function.parameters.contains(name));
            let is_wrapper = body.len() == 1;
            let callers = self.calls.iter().filter(|(_, callee)| *callee == body.start);
            causes.extend(
                callers.map(|(caller, _)| (*caller, if has_argument || is_wrapper { DATA } else { CALLER })),
            );
        }
        causes
    }
}

fn variables<'a>(tokens: &[Token<'a>]) -> BTreeSet<&'a str> {
    let is_member =
        |at: usize| word(tokens, at.wrapping_sub(1)) == "." && word(tokens, at.wrapping_sub(2)) != ".";
    let is_variable =
        |at: &usize| is_name(tokens[*at].text) && !is_member(*at) && word(tokens, at + 1) != ":";
    (0..tokens.len()).filter(is_variable).map(|at| tokens[at].text).collect()
}
