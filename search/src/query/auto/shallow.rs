//! The attempt to find a rare failure near the start, by a short breadth-first search after walks that still reach new states.

use framework::sorted::SortedMap;

use super::attempt::{Applies, Attempt};
use super::progress::Progress;
use crate::query::allocation::{FIRST_STEPS, Turn};
use crate::query::ledger::OWN;
use crate::query::{Query, Strategy};

/// The steps of a system's walks for each state of its short searches.
const STEPS_PER_STATE: u64 = 16;

#[derive(Default)]
pub(super) struct Shallow {
    /// For each system, the budget of its last short search.
    budgets: SortedMap<usize, u64>,
}

impl Shallow {
    /// Returns the search that follows the latest walks, if it would be at least twice as large as the last of their system.
    fn due(&self, progress: &Progress) -> Option<Turn> {
        let walks = progress.latest.filter(|turn| turn.strategy == Strategy::Guided)?;
        let totals = &progress.totals;
        if !totals.is_growing(walks.system) || totals.is_complete(walks.system) {
            return None;
        }

        // Later walks of the own system run beside its exhaustive search.
        if walks.system == OWN && walks.states > FIRST_STEPS {
            return None;
        }

        let last = self.budgets.get(&walks.system).copied().unwrap_or(0);
        let states = (totals.walked(walks.system) / STEPS_PER_STATE).saturating_sub(last);
        (states > 0 && states >= 2 * last).then_some(Turn { strategy: Strategy::Bfs, states, ..walks })
    }
}

impl Attempt for Shallow {
    fn applies(&self, progress: &Progress) -> Applies {
        if self.due(progress).is_some() { Applies::First } else { Applies::No }
    }

    fn next_turn(&mut self, progress: &Progress, left: u64) -> Option<Turn> {
        let turn = self.due(progress)?;
        self.budgets.insert(turn.system, turn.states);
        Some(Turn { states: turn.states.min(left), ..turn })
    }

    fn adapt(&self, turn: Turn, query: &mut Query) {
        query.reduce = true;
        // The turn of a generated system must be a search that a command can repeat.
        query.reduces_late = turn.system == OWN;
    }
}
