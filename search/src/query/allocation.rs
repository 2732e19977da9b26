//! Divides a budget of steps among many systems, by what their searches still find.
//!
//! Every system begins with a short guided search. One that still reaches new abstract states at the end waits for a search four
//! times as long; one that does not is small, and gets a breadth-first search that may exhaust it. Each length has a fixed share of
//! the budget, as in successive halving, so a shallow bug of one system never waits for deep searches of others.

use std::collections::VecDeque;

use super::report::Report;
use super::{Query, Strategy};

/// The steps of a system's first search.
const FIRST_STEPS: u64 = 4_000;

/// The share of the budget for each length of search, from the shortest. Most bugs fall in the first search of a system that has them.
const SHARES: [u64; 4] = [4, 3, 2, 1];

/// The number of systems in a row that cannot be built, after which no more are drawn.
const SKIPS_MAX: usize = 64;

/// One search that an [`Allocation`] asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Turn {
    /// The number of the system, from 0. Systems have their first turns in this order.
    pub system: usize,
    /// [`Strategy::Guided`] or [`Strategy::Bfs`].
    pub strategy: Strategy,
    /// The budget in steps or states.
    pub states: u64,
    /// The number of earlier guided searches of this system. Add it to the seed.
    pub round: u64,
}

impl Turn {
    /// Gives a query the strategy and the budget of this turn, and advances its seed.
    pub fn apply(&self, query: &mut Query) {
        (query.strategy, query.seed) = (self.strategy, query.seed.wrapping_add(self.round));
        query.settings.max_states = Some(self.states);
    }
}

/// A schedule of searches. It depends on their results and on no clock, and a greater budget only continues it.
#[derive(Clone, Debug)]
pub struct Allocation {
    left: u64,
    /// For each length of search, the steps spent and the turns that wait.
    levels: Vec<(u64, VecDeque<Turn>)>,
    drawn: usize,
    skips: usize,
}

impl Allocation {
    /// Returns a schedule for this many steps in all.
    pub fn new(steps: u64) -> Self {
        Self { left: steps, levels: vec![(0, VecDeque::new()); SHARES.len()], drawn: 0, skips: 0 }
    }

    /// Returns the next search, unless the budget is spent or no system has more to show. Answer it with [`record`](Self::record)
    /// or [`skip`](Self::skip).
    pub fn next_turn(&mut self) -> Option<Turn> {
        let may_draw = self.skips < SKIPS_MAX;
        let ready = (0..self.levels.len())
            .filter(|level| !self.levels[*level].1.is_empty() || *level == 0 && may_draw);
        let level = ready.min_by_key(|level| (self.levels[*level].0 + length(*level)) / SHARES[*level])?;
        let turn = self.levels[level].1.pop_front().unwrap_or_else(|| {
            self.drawn += 1;
            Turn { system: self.drawn - 1, strategy: Strategy::Guided, states: FIRST_STEPS, round: 0 }
        });
        (self.left > 0).then_some(Turn { states: turn.states.min(self.left), ..turn })
    }

    /// Takes the report of a search without a failure. A system whose turn was given fewer states than it asked for gets no more.
    pub fn record(&mut self, turn: Turn, report: &Report) {
        let is_growing = report.details.reach.as_ref().map(|reach| reach.growing);
        self.account(turn, report.results.stats.states, is_growing);
    }

    /// Notes that the system of a turn cannot be built.
    pub fn skip(&mut self) {
        self.skips += 1;
    }

    /// `is_growing` is `None` after a breadth-first search.
    fn account(&mut self, turn: Turn, states: u64, is_growing: Option<bool>) {
        let top = self.levels.len() - 1;
        let level = if is_growing.is_some() { (turn.round as usize).min(top) } else { 0 };
        // Even a system that can do nothing takes time to build.
        let steps = states.max(FIRST_STEPS / 10);
        self.left = self.left.saturating_sub(steps);
        self.levels[level].0 += steps;
        if turn.round == 0 {
            self.skips = 0;
        }
        let (round, next) = (turn.round + 1, (level + 1).min(top));
        match is_growing {
            Some(true) if states >= turn.states => {
                self.levels[next].1.push_back(Turn { states: length(next), round, ..turn });
            }
            Some(false) => {
                let states = length(level);
                self.levels[0].1.push_back(Turn { strategy: Strategy::Bfs, states, round, ..turn });
            }
            _ => {}
        }
    }
}

fn length(level: usize) -> u64 {
    FIRST_STEPS << (2 * level)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growing_systems_get_the_budget_and_the_others_a_breadth_first_search() {
        let (mut allocation, mut turns) = (Allocation::new(1_000_000), Vec::new());
        while let Some(turn) = allocation.next_turn() {
            let is_growing = (turn.strategy == Strategy::Guided).then_some(turn.system % 2 == 1);
            allocation.account(turn, turn.states, is_growing);
            turns.push(turn);
        }
        let of = |system| {
            Vec::from_iter(
                turns.iter().filter(|turn| turn.system == system).map(|turn| (turn.strategy, turn.states)),
            )
        };
        assert_eq!(of(0), [(Strategy::Guided, 4_000), (Strategy::Bfs, 4_000)]);
        assert_eq!(of(1)[..3], [4_000, 16_000, 64_000].map(|steps| (Strategy::Guided, steps)));
        assert!(allocation.left == 0 && allocation.drawn > 20, "{allocation:?}");
    }

    #[test]
    fn drawing_ends_when_no_system_can_be_built() {
        let mut allocation = Allocation::new(u64::MAX);
        let skipped = std::iter::from_fn(|| allocation.next_turn().map(|_| allocation.skip())).count();
        assert_eq!(skipped, SKIPS_MAX);
    }
}
