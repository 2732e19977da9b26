//! Confirms a trap on duplicating links.
//!
//! The graph [discharges](super::debts) a message that would have no effect now. Had it arrived later, it might have led to the goal, so
//! a state can look like a trap and be none. This searches on from such a state, and keeps all debts.
//!
//! A state with more debts can take every certain step that it can with fewer. So the search skips a state if it has met the same one
//! with more debts, and tries those with the most debts first.

use std::collections::BinaryHeap;

use ahash::AHashMap;
use hashbrown::HashTable;

use super::debts::{DebtsId, Idle};
use super::graph::{Graph, Status};
use super::steps::{Steps, debts_word, hash_words, ids_of};
use crate::results::{Budget, Verdict};
use crate::storage::space::ComponentId;

/// The states that all confirmations may expand: so many for each state of the graph, and at least.
const WORK_PER_STATE: usize = 4;
const WORK_MIN: usize = 100_000;

/// By the representative of a state of the system, the greatest sets of debts with which it was met.
type Antichains = AHashMap<u32, Vec<DebtsId>>;

/// The confirmations for one goal.
pub(super) struct Confirmer {
    /// One state of the graph for each state of the system, and an expanded one if there is any.
    representatives: HashTable<u32>,
    traps: Antichains,
    work_left: usize,
}

impl Confirmer {
    pub(super) fn new(graph: &Graph<'_>) -> Self {
        let mut representatives = HashTable::new();
        let hash = |state: &u32| hash_words(graph.ids(*state));
        for state in graph.states() {
            let is_same = |other: &u32| graph.ids(*other) == graph.ids(state);
            let known = representatives.entry(hash(&state), is_same, hash).or_insert(state).into_mut();
            if !graph.is(*known, Status::Expanded) {
                *known = state;
            }
        }

        let work_left = WORK_MIN.max(WORK_PER_STATE * graph.states().len());
        Self { representatives, traps: Antichains::new(), work_left }
    }

    /// Returns whether certain steps lead from a state neither to one in which the goal `holds`, nor to a hidden one. If that takes too
    /// long to tell, the graph counts as incomplete.
    pub(super) fn is_trap(&mut self, graph: &mut Graph<'_>, state: u32, holds: &[bool]) -> bool {
        let mut visited = Antichains::new();
        let mut open = BinaryHeap::new();
        let mut steps = Steps::default();
        open.extend(self.entry(graph, graph.words(state)));

        while let Some((_, system, debts)) = open.pop() {
            let table = &graph.stepper.debts;
            let mut known = self.traps.get(&system).into_iter().chain(visited.get(&system)).flatten();
            if known.any(|greater| table.includes(*greater, debts)) {
                continue;
            }
            let antichain = visited.entry(system).or_default();
            antichain.retain(|smaller| !table.includes(debts, *smaller));
            antichain.push(debts);

            if !self.spend_work(graph) {
                return false;
            }
            let mut words = graph.words(system).to_vec();
            let word = debts_word(&words);
            words[word] = debts;
            let known = graph.stepper.steps_with_debts(&words, Idle::Kept, &mut steps);
            assert!(known.is_ok(), "the state was expanded before");

            for step in steps.iter().filter(|step| graph.stepper.is_certain(&words, step)) {
                let Some(next @ (_, system, _)) = self.entry(graph, step.to) else { return false };
                if holds[system as usize] || graph.is_hidden(system) {
                    return false;
                }
                open.extend(graph.is(system, Status::Expanded).then_some(next));
            }
        }

        for (system, antichain) in visited {
            self.traps.entry(system).or_default().extend(antichain);
        }
        true
    }

    /// Returns the number of a state's debts, its representative, and its debts. `None` if the graph lacks the state.
    fn entry(&self, graph: &Graph<'_>, words: &[ComponentId]) -> Option<(usize, u32, DebtsId)> {
        let ids = ids_of(words);
        let system = *self.representatives.find(hash_words(ids), |state| graph.ids(*state) == ids)?;
        let debts = words[debts_word(words)];
        Some((graph.stepper.debts.get(debts).len(), system, debts))
    }

    /// Returns whether one more state may be expanded.
    fn spend_work(&mut self, graph: &mut Graph<'_>) -> bool {
        if self.work_left == 0 {
            if graph.verdict == Verdict::Exhausted {
                graph.verdict = Verdict::BudgetSpent(Budget::States);
            }
            return false;
        }

        self.work_left -= 1;
        if self.work_left.is_multiple_of(1 << 12) {
            graph.stepper.engine.settings.supervision.still_works();
        }
        true
    }
}
