//! Checks the properties of several nodes on a set of tuples of views.

use ahash::{AHashMap, AHashSet};
use fixedbitset::FixedBitSet;
use framework::testing::{Parts, StepPredicate, View};

use crate::diagram::{Diagrams, EMPTY, Edge, Set, Tuples};
use crate::moves::Moves;
use crate::nodes::StateId;
use crate::partition::Partition;
use crate::problem::{Stop, Suspicion};
use crate::table::{Table, ViewStep};
use crate::tuple::{evaluate, evaluate_step, fails};

/// Checks the invariants. The table has checked those of single nodes.
pub(crate) fn check_invariants(table: &mut Table<'_>, views: &Tuples) -> Result<(), Stop> {
    let scenario = &table.problem.scenario;
    let addresses = table.nodes.addresses.clone();

    for second in 0..addresses.len() {
        for first in 0..second {
            let pairs = views.map(&|view| match table.nodes[view].node {
                node if node == first || node == second => view,
                node => node as StateId,
            });
            for invariant in &scenario.invariants {
                let Parts::EachPair(check) = invariant.parts() else { continue };
                let holds = |view: &View<'_>| {
                    check(view, addresses[first], addresses[second]).is_none_or(|it| it.is_ok())
                };
                check_states(table, &pairs, invariant.name(), &holds)?;
            }
        }
    }

    for invariant in scenario.invariants.iter().filter(|it| matches!(it.parts(), Parts::Whole)) {
        check_states(table, views, invariant.name(), &|view| invariant.check(view).is_ok())?;
    }
    Ok(())
}

/// Checks the deferred steps on tuples of stand-ins.
pub(crate) fn check_steps(moves: &mut Moves<'_, '_>, tuples: &Tuples) -> Result<(), Stop> {
    let stand_ins = tuples.values();
    let mut by_view: AHashMap<StateId, Vec<StateId>> = AHashMap::new();
    let mut deferring = AHashMap::new();
    for &stand_in in &stand_ins {
        by_view.entry(moves.table.nodes[stand_in].view).or_default().push(stand_in);
        deferring.insert(stand_in, moves.deferring(stand_in));
    }
    let with_view = |view| by_view.get(&view).into_iter().flatten().copied();

    let table = &mut *moves.table;
    for (number, invariant) in table.problem.scenario.step_invariants.iter().enumerate() {
        let defers = |stand_in| deferring[&stand_in] >> number & 1 == 1;

        // Stand-ins with the same view are in one group, unless only some of them defer this property.
        let mut steps = Vec::new();
        for &ViewStep { from, event, to } in &table.deferred[number] {
            let Some(from) = with_view(from).find(|it| defers(*it)) else { continue };
            let ends = [true, false].map(|wanted| with_view(to).find(|it| defers(*it) == wanted));
            steps.extend(ends.into_iter().flatten().map(|to| ViewStep { from, event, to }));
        }

        if !steps.is_empty() {
            let partition = Partition::new(&table.nodes, &stand_ins, defers);
            refining(table, tuples, partition, invariant.name(), &|pass, set| {
                pass.steps(set, &steps, invariant)
            })?;
        }
    }
    Ok(())
}

/// Returns the names of the goals that hold in no tuple.
pub(crate) fn unreachable_goals(table: &mut Table<'_>, views: &Tuples) -> Result<Vec<String>, Stop> {
    let mut unreachable = Vec::new();
    for goal in &table.problem.scenario.goals {
        match check_states(table, views, goal.name(), &|view| !goal.check(view).is_ok()) {
            Ok(()) => unreachable.push(goal.name().to_owned()),
            Err(Stop::Suspected(_)) => {}
            Err(other) => return Err(other),
        }
    }
    Ok(unreachable)
}

fn check_states(
    table: &mut Table<'_>,
    views: &Tuples,
    name: &str,
    holds: &dyn Fn(&View<'_>) -> bool,
) -> Result<(), Stop> {
    let partition = Partition::new(&table.nodes, &views.values(), |_| false);
    refining(table, views, partition, name, &|pass, set| pass.cover(set, 0, &Question::State(holds)))
}

/// Repeats a check on the representatives of ever finer groups, until it has split none.
fn refining(
    table: &mut Table<'_>,
    views: &Tuples,
    mut partition: Partition,
    name: &str,
    check: &dyn Fn(&mut Pass<'_, '_>, Set) -> Result<(), Stop>,
) -> Result<(), Stop> {
    loop {
        let Tuples { diagrams, set } = views.map(&|view| partition.representative(view));
        let tuple = table.nodes.initial();
        let mut pass =
            Pass { table, name, partition: &mut partition, diagrams, tuple, sent: AHashMap::new() };
        check(&mut pass, set)?;

        if partition.is_stable() {
            return Ok(());
        }
        if !partition.refine(&table.nodes) {
            return Err(Stop::ReadsTooMuch(name.to_owned()));
        }
    }
}

enum Question<'q> {
    State(&'q dyn Fn(&View<'_>) -> bool),
    Step(&'q StepPredicate, ViewStep),
}

/// One check of a property on tuples of representatives.
struct Pass<'p, 'a> {
    table: &'p mut Table<'a>,
    name: &'p str,
    partition: &'p mut Partition,
    diagrams: Diagrams,
    /// The tuple to evaluate, by node.
    tuple: Vec<StateId>,
    /// The messages that each group may have sent.
    sent: AHashMap<StateId, FixedBitSet>,
}

impl Pass<'_, '_> {
    /// Checks each deferred step beside all states of other nodes that occur with both its ends.
    fn steps(&mut self, set: Set, steps: &[ViewStep], invariant: &StepPredicate) -> Result<(), Stop> {
        let order = Vec::from_iter(self.diagrams.first(set).map(|view| self.table.nodes[view].node));
        let mut checked = AHashSet::new();

        for &ViewStep { from, event, to } in steps {
            let from = self.partition.representative(from);
            let to = self.partition.representative(to);
            let step = ViewStep { from, event, to };
            if !checked.insert(step) {
                continue;
            }

            let node = self.table.nodes[from].node;
            let lifted = self.diagrams.lift(set, order.iter().take_while(|other| **other != node).count());
            let before = self.diagrams.after(lifted, from);
            let after = self.diagrams.after(lifted, to);
            let others = self.diagrams.intersection(before, after);
            if others != EMPTY {
                self.tuple[node] = from;
                self.cover(others, 1 << node, &Question::Step(invariant, step))?;
            }
        }
        Ok(())
    }

    /// Checks all tuples that have the `fixed` nodes as they are, and the others from a set. It varies only the nodes that are read.
    fn cover(&mut self, set: Set, fixed: u64, question: &Question<'_>) -> Result<(), Stop> {
        for view in self.diagrams.first(set) {
            self.tuple[self.table.nodes[view].node] = view;
        }
        let read = self.ask(question)?;

        let levels = self.diagrams.first(set).map(|view| self.table.nodes[view].node);
        let Some((level, node)) = levels.enumerate().find(|(_, node)| (read & !fixed) >> node & 1 == 1)
        else {
            return Ok(());
        };

        let lifted = self.diagrams.lift(set, level);
        for place in self.diagrams.places(lifted) {
            let Edge { value, rest } = self.diagrams.edge(place);
            self.tuple[node] = value;
            self.cover(rest, fixed | 1 << node, question)?;
        }
        Ok(())
    }

    /// Checks the current tuple, and returns the nodes on which the answer depends.
    fn ask(&mut self, question: &Question<'_>) -> Result<u64, Stop> {
        self.table.tick(1)?;
        let nodes = &self.table.nodes;
        let (result, step) = match *question {
            Question::State(holds) => (evaluate(nodes, &self.tuple, self.name, holds)?, None),
            Question::Step(invariant, step) => {
                let event = self.table.events.get(step.event);
                (evaluate_step(nodes, &self.tuple, (event, step.to), invariant)?, Some(step))
            }
        };

        let mut is_representative = true;
        for view in self.tuple.iter().copied().chain(step.map(|step| step.to)) {
            is_representative &= self.partition.agrees(view, result.facets[nodes[view].node]);
        }
        if result.holds || !is_representative {
            return Ok(result.nodes);
        }

        if let Some(sender) = step.and_then(|step| self.unable_sender(step)) {
            return Ok(result.nodes | 1 << sender);
        }
        Err(self.suspicion(result.nodes, step).into())
    }

    /// Returns the suspicion that the current tuple is real, as far as it was read.
    fn suspicion(&self, read: u64, step: Option<ViewStep>) -> Suspicion {
        let table = &*self.table;
        let mut states = Vec::new();
        for (node, &group) in self.tuple.iter().enumerate() {
            let mut members = self.partition.states(&table.nodes, group);

            // Few states of the group may take the step.
            if let Some(step) = step.filter(|step| step.from == group) {
                let ends = self.partition.states(&table.nodes, step.to);
                let takes = |state: &StateId| {
                    table.branches(*state, step.event).iter().any(|it| ends.binary_search(&it.to).is_ok())
                };
                if members.iter().any(takes) {
                    members.retain(takes);
                }
            }
            states.extend((read >> node & 1 == 1).then_some(members));
        }
        Suspicion {
            problem: fails(self.name),
            is_nondeterminism: false,
            states,
            event: step.map(|step| table.event_of(step.event, None)),
        }
    }

    /// Returns the sender of a step's message, if it cannot have sent it in the current tuple.
    fn unable_sender(&mut self, step: ViewStep) -> Option<usize> {
        let sender = self.table.events.sender(step.event)?;
        let group = self.tuple[sender];
        let of_group = || self.table.sent_before(self.partition.states(&self.table.nodes, group));
        let sent = self.sent.entry(group).or_insert_with(of_group);
        (!sent.contains(step.event as usize)).then_some(sender)
    }
}
