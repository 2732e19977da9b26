//! Judges deadlock and liveness on the graph of whole handlers, by the definitions in `docs/liveness.md`.

use std::collections::BTreeSet;

use search::Conclusion;

use super::case::Case;
use super::claims::Observable;
use super::enumerator::{Event, Input, Message, Step};
use super::graph::Graph;

/// A property of a goal. Goals and triggers are sets of [summaries](Observable::summary).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Property {
    NoDeadlock,
    CanFinish,
    Eventually,
    LeadsTo { trigger: u128 },
    EventuallyAlways,
}

/// For each state, the events that a fair run does not neglect.
type Demands = Vec<Vec<Event>>;

/// Selects the steps that a cycle may take.
pub(super) type Usable<'a> = &'a dyn Fn(&Step) -> bool;

pub(super) struct Judge<'a> {
    pub(super) graph: &'a Graph,
    summaries: Vec<u8>,
    /// The states that are reachable within the assumption and the prune.
    visited: Vec<bool>,
    pruned: Vec<bool>,
    demands: Demands,
    /// The same if events into excluded states count as disabled.
    relaxed_demands: Demands,
    rests: Vec<bool>,
    /// The states from which the system would change, but only in steps that are excluded.
    hindered: Vec<bool>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(case: &Case, graph: &'a Graph) -> Self {
        let states = 0..graph.worlds.len();
        let allowed: Vec<bool> = graph.worlds.iter().map(|world| !case.excludes(world)).collect();
        let is_pruned = |world| case.prune.is_some_and(|prune| prune.holds(case.setup.program, world));
        let pruned: Vec<bool> = graph.worlds.iter().map(is_pruned).collect();
        let starts = (0..graph.starts).filter(|start| allowed[*start]).collect();
        let visited = graph.reach(starts, |from, to| !pruned[from] && allowed[to]);
        let demanded = |state: usize| {
            let pending =
                case.setup.program.nodes().filter(|node| case.setup.has_timers_on(*node)).flat_map(|node| {
                    graph.worlds[state]
                        .local(node)
                        .timers
                        .iter()
                        .map(move |timer| Event::new(node, Input::Timer(*timer)))
                });
            // An event waits for an overdue lease only if that can expire.
            let postponed =
                graph.untimely[state].iter().filter(|step| case.setup.has_timers_on(step.event.node));
            let enabled = graph.edges[state].iter().map(|(step, _)| step).chain(postponed);
            enabled.filter(|step| step.is_certain()).map(|step| step.event).chain(pending).collect()
        };
        let demands: Demands = states.clone().map(demanded).collect();
        let mut relaxed_demands = demands.clone();
        for state in states {
            let steps = || graph.edges[state].iter().filter(|(step, _)| step.is_certain());
            let is_allowed = |event: Event| steps().any(|(step, to)| step.event == event && allowed[*to]);
            let is_held_up =
                |node| steps().any(|(step, _)| step.event.node == node && !is_allowed(step.event));
            relaxed_demands[state].retain(|event| is_allowed(*event) || !is_held_up(event.node));
        }
        let summaries = graph.worlds.iter().map(Observable::summary).collect();
        let rests = (0..graph.worlds.len()).map(|state| graph.is_at_rest(state)).collect();
        let hindered = hindered(graph, &visited);
        Self { graph, summaries, visited, pruned, demands, relaxed_demands, rests, hindered }
    }

    /// Returns the visited states whose summary is in a set.
    pub(super) fn among(&self, set: u128) -> impl Iterator<Item = usize> {
        (0..self.visited.len())
            .filter(move |state| self.visited[*state] && set >> self.summaries[*state] & 1 == 1)
    }

    /// Returns the set of the summaries of all visited states.
    pub(super) fn all(&self) -> u128 {
        self.among(u128::MAX).fold(0, |set, state| set | 1 << self.summaries[state])
    }

    pub(super) fn conclude(&self, property: Property, goal: u128) -> Conclusion {
        let (fails, is_open) = match property {
            Property::NoDeadlock => {
                let short = || self.among(!goal).filter(|state| !self.pruned[*state]);
                (short().any(|state| self.rests[state]), short().any(|state| self.hindered[state]))
            }
            Property::CanFinish if !self.traps(goal).is_empty() => return Conclusion::Trapped,
            Property::CanFinish => (false, self.among(!goal).any(|state| self.pruned[state])),
            _ => {
                let fails = !self.counterexamples(property, goal, &|_| true).is_empty();
                let is_cut = self.waiting(property, goal).iter().any(|state| self.pruned[*state]);
                let is_hindered =
                    || !self.cycles(property, goal, &|_| true, &self.relaxed_demands).is_empty();
                (fails, !fails && (is_cut || self.relaxed_demands != self.demands && is_hindered()))
            }
        };
        match (fails, is_open) {
            (true, _) => Conclusion::Failed,
            (_, true) => Conclusion::Undecided,
            _ => Conclusion::Passed,
        }
    }

    /// Returns the states that reach neither the goal nor a pruned state.
    pub(super) fn traps(&self, goal: u128) -> Vec<usize> {
        let mut is_trap = vec![false; self.visited.len()];
        self.among(!goal).for_each(|state| is_trap[state] = !self.pruned[state]);
        confine(self.graph, &mut is_trap, |step, to| step.is_certain() && self.visited[to]);
        (0..is_trap.len()).filter(|state| is_trap[*state]).collect()
    }

    /// Returns the states in which a counterexample may stay forever.
    fn waiting(&self, property: Property, goal: u128) -> Vec<usize> {
        let first = match property {
            Property::LeadsTo { trigger } => self.among(trigger & !goal).collect(),
            Property::Eventually => self.among(!goal).filter(|state| *state < self.graph.starts).collect(),
            _ => return self.among(u128::MAX).collect(),
        };
        let waits = |from: usize, to: usize| {
            !self.pruned[from] && self.visited[to] && goal >> self.summaries[to] & 1 == 0
        };
        let reached = self.graph.reach(first, waits);
        (0..reached.len()).filter(|state| reached[*state]).collect()
    }

    /// Returns the greatest sets of states that a fair run which violates a property visits again and again.
    pub(super) fn counterexamples(
        &self,
        property: Property,
        goal: u128,
        usable: Usable<'_>,
    ) -> Vec<Vec<usize>> {
        self.cycles(property, goal, usable, &self.demands)
    }

    fn cycles(
        &self,
        property: Property,
        goal: u128,
        usable: Usable<'_>,
        demands: &Demands,
    ) -> Vec<Vec<usize>> {
        let mut fair = Vec::new();
        let mut waiting = self.waiting(property, goal);
        waiting.retain(|state| !self.pruned[*state]);

        // Some states, with the messages that a run among them does not send forever.
        let mut open = vec![(waiting, BTreeSet::new())];
        while let Some((states, old)) = open.pop() {
            let usable: Usable<'_> =
                &|step| usable(step) && !matches!(step.event.input, Input::Message(it) if old.contains(&it));
            for mut component in self.components(&states, usable) {
                if component.iter().all(|state| goal >> self.summaries[*state] & 1 == 1) {
                    continue;
                }

                // "A message arrives again and again only if it is sent again and again."
                let steps = self.steps_within(&component, usable);
                let unsent = unsent(&steps);
                if !unsent.is_empty() {
                    open.push((component, &old | &unsent));
                    continue;
                }

                let turns = turns(&steps);
                let is_neglected = |event: &Event| {
                    let is_timer = matches!(event.input, Input::Timer(_));
                    !turns.contains(event)
                        && (is_timer || component.iter().all(|it| demands[*it].contains(event)))
                };
                let rest: Vec<usize> = component
                    .iter()
                    .copied()
                    .filter(|state| !demands[*state].iter().any(is_neglected))
                    .collect();
                if rest.len() == component.len() {
                    fair.push(std::mem::take(&mut component));
                } else if !rest.is_empty() {
                    open.push((rest, old.clone()));
                }
            }
        }
        fair
    }

    /// Returns the steps without faults between some states, which are sorted.
    pub(super) fn steps_within(&self, states: &[usize], usable: Usable<'_>) -> Vec<&'a Step> {
        let edges = states.iter().flat_map(|state| &self.graph.edges[*state]);
        let inner =
            edges.filter(|(step, to)| !step.is_fault && usable(step) && states.binary_search(to).is_ok());
        inner.map(|(step, _)| step).collect()
    }

    /// Returns the strongly connected components of some states, each sorted, by Kosaraju's algorithm.
    fn components(&self, states: &[usize], usable: Usable<'_>) -> Vec<Vec<usize>> {
        let mut forward = vec![Vec::new(); states.len()];
        let mut backward = forward.clone();
        for (from, state) in states.iter().enumerate() {
            for (_, to) in self.graph.edges[*state].iter().filter(|(step, _)| !step.is_fault && usable(step))
            {
                if let Some(to) = states.binary_search(to).ok().filter(|to| *to != from) {
                    forward[from].push(to);
                    backward[to].push(from);
                }
            }
        }
        let mut order = Vec::new();
        let mut seen = vec![false; states.len()];
        (0..states.len()).for_each(|root| postorder(&forward, root, &mut seen, &mut order));
        seen.fill(false);
        let mut components = Vec::new();
        for root in order.into_iter().rev() {
            let mut members = Vec::new();
            postorder(&backward, root, &mut seen, &mut members);
            members.sort_unstable();
            components
                .extend((!members.is_empty()).then(|| members.iter().map(|place| states[*place]).collect()));
        }
        components
    }
}

/// Returns the messages that some steps deliver, and none of them sends.
fn unsent(steps: &[&Step]) -> BTreeSet<Message> {
    let sent: BTreeSet<Message> = steps.iter().flat_map(|step| step.sent.iter().copied()).collect();
    let delivered = steps.iter().filter_map(|step| match step.event.input {
        Input::Message(message) => Some(message),
        _ => None,
    });
    delivered.filter(|message| !sent.contains(message)).collect()
}

/// Returns the events that have their turn in a cycle of these steps: they happen, or are timers that a step cancels.
fn turns(steps: &[&Step]) -> BTreeSet<Event> {
    let cancelled = steps.iter().flat_map(|step| {
        step.cancelled.iter().map(|timer| Event::new(step.event.node, Input::Timer(*timer)))
    });
    steps.iter().map(|step| step.event).chain(cancelled).collect()
}

fn hindered(graph: &Graph, visited: &[bool]) -> Vec<bool> {
    let changes =
        |state: usize| graph.edges[state].iter().filter(|(step, _)| step.is_certain() && step.moves);
    let mut waits =
        Vec::from_iter((0..visited.len()).map(|state| changes(state).all(|(_, to)| !visited[*to])));
    confine(graph, &mut waits, |step, to| step.is_certain() && visited[to]);
    (0..visited.len()).map(|state| waits[state] && changes(state).next().is_some()).collect()
}

/// Removes from a set the states from which steps that count lead out of it.
fn confine(graph: &Graph, set: &mut [bool], counts: impl Fn(&Step, usize) -> bool) {
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        for state in (0..set.len()).rev() {
            if set[state] && graph.edges[state].iter().any(|(step, to)| counts(step, *to) && !set[*to]) {
                set[state] = false;
                has_changed = true;
            }
        }
    }
}

fn postorder(edges: &[Vec<usize>], state: usize, seen: &mut [bool], order: &mut Vec<usize>) {
    if !std::mem::replace(&mut seen[state], true) {
        edges[state].iter().for_each(|to| postorder(edges, *to, seen, order));
        order.push(state);
    }
}
