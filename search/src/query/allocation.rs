//! Divides a budget of steps among many systems, by what their searches still find.
//!
//! Every system begins with a short guided search. One that still reaches new abstract states at the end waits for a search four
//! times as long; one that does not is small, and gets a breadth-first search that may exhaust it. Each length has a fixed share of
//! the budget, as in successive halving, so a shallow bug of one system never waits for deep searches of others.
//!
//! Once no new system can be drawn, the rest of the budget goes to those that are not exhausted. They alternate between walks and
//! breadth-first searches, each of which is four times as large as the one before.
//!
//! Graded tests differ in three ways. They always search all the systems that cover the pairs of options, they use no reduction, and they
//! search a system breadth-first only once walks find nothing new in it.

use std::collections::VecDeque;

use framework::sorted::SortedMap;

use super::report::Report;
use super::{Query, Strategy};
use engine::results::{Budget, Verdict};

/// The steps of a system's first search.
pub(super) const FIRST_STEPS: u64 = 2_000;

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
    /// Returns the first turn of a system, when this many steps are left.
    pub(super) fn first(system: usize, left: u64) -> Self {
        Self { system, strategy: Strategy::Guided, states: FIRST_STEPS.min(left), round: 0 }
    }

    /// Returns the turns that ask for systems before the drawing ends, if none of those exists.
    pub fn of_first_systems() -> impl Iterator<Item = Self> {
        (0..SKIPS_MAX).map(|system| Self::first(system, FIRST_STEPS))
    }

    /// Gives a query the strategy and the budget of this turn, and advances its seed. Symmetry stays only where it applies.
    pub fn apply(&self, query: &mut Query) {
        (query.strategy, query.seed) = (self.strategy, query.seed.wrapping_add(self.round));
        query.settings.max_states = Some(self.states);
        query.turn.get_or_insert_default();
        query.settings.symmetry &= self.strategy == Strategy::Bfs;
    }
}

/// A schedule of searches. It depends on their results and on no clock, and a greater budget only continues it.
#[derive(Clone, Debug)]
pub struct Allocation {
    left: u64,
    /// For each length of search, the steps spent and the turns that wait.
    levels: Vec<(u64, VecDeque<Turn>)>,
    /// The turns that wait until no other is left.
    reserve: VecDeque<Turn>,
    /// For each system, the budget of its last breadth-first search, if that did not suffice.
    too_few: SortedMap<usize, u64>,
    drawn: usize,
    skips: usize,
}

impl Allocation {
    /// Returns a schedule for this many steps in all.
    pub(crate) fn new(steps: u64) -> Self {
        Self {
            left: steps,
            levels: vec![(0, VecDeque::new()); SHARES.len()],
            reserve: VecDeque::new(),
            too_few: SortedMap::new(),
            drawn: 0,
            skips: 0,
        }
    }

    /// Returns a schedule without systems.
    pub(super) fn empty() -> Self {
        Self { skips: SKIPS_MAX, ..Self::new(0) }
    }

    /// Returns the next search, unless the budget is spent or every system is exhausted. Answer it with [`record`](Self::record)
    /// or [`skip`](Self::skip).
    #[cfg(test)]
    pub(crate) fn next_turn(&mut self) -> Option<Turn> {
        self.next_within(self.left)
    }

    /// Does the same for a caller that keeps the budget itself.
    pub(super) fn next_within(&mut self, left: u64) -> Option<Turn> {
        if left == 0 {
            return None;
        }
        let mut turn = self.next_by_share().or_else(|| self.reserve.pop_front())?;
        turn.states = turn.states.min(left);
        // It would only visit the same states again.
        if turn.states <= self.too_few(turn.system) {
            turn.strategy = Strategy::Guided;
        }
        Some(turn)
    }

    fn next_by_share(&mut self) -> Option<Turn> {
        let may_draw = self.may_draw();
        let ready = (0..self.levels.len())
            .filter(|level| !self.levels[*level].1.is_empty() || *level == 0 && may_draw);
        let level = ready.min_by_key(|level| (self.levels[*level].0 + length(*level)) / SHARES[*level])?;
        Some(self.levels[level].1.pop_front().unwrap_or_else(|| {
            self.drawn += 1;
            Turn::first(self.drawn - 1, FIRST_STEPS)
        }))
    }

    /// Takes the report of a search without a failure. A system whose walks took fewer steps than its turn allowed yields to new ones.
    pub fn record(&mut self, turn: Turn, report: &Report) {
        let is_growing = report.details.reach.as_ref().map(|reach| reach.growing);
        self.account(turn, report.results.stats.states, is_growing);
        if is_growing.is_none() && !is_complete(report) {
            self.retry(turn);
        }
    }

    /// Notes that the system of a turn cannot be built.
    pub fn skip(&mut self) {
        self.skips += 1;
    }

    /// Returns whether a new system may be drawn, or a search waits for its share of the budget.
    pub(super) fn has_shares(&self) -> bool {
        self.may_draw() || self.levels.iter().any(|(_, waiting)| !waiting.is_empty())
    }

    /// Returns whether a search waits for what the shares leave.
    pub(super) fn has_reserve(&self) -> bool {
        !self.reserve.is_empty()
    }

    /// Returns whether further systems may be drawn.
    pub(super) fn may_draw(&self) -> bool {
        self.skips < SKIPS_MAX
    }

    fn too_few(&self, system: usize) -> u64 {
        self.too_few.get(&system).copied().unwrap_or(0)
    }

    /// Lets walks follow a breadth-first search that did not exhaust its system.
    fn retry(&mut self, turn: Turn) {
        self.too_few.insert(turn.system, turn.states);
        let states = FIRST_STEPS.max(turn.states / 2);
        self.reserve.push_back(Turn { strategy: Strategy::Guided, states, ..turn });
    }

    /// `is_growing` is `None` after a breadth-first search.
    fn account(&mut self, turn: Turn, states: u64, is_growing: Option<bool>) {
        let top = self.levels.len() - 1;
        let level = if is_growing.is_some() { (turn.round as usize).min(top) } else { 0 };
        let steps = charge(states);
        self.left = self.left.saturating_sub(steps);
        self.levels[level].0 += steps;
        if turn.round == 0 {
            self.skips = 0;
        }
        let (round, next) = (turn.round + 1, (level + 1).min(top));
        let states_of_bfs = length(level).max(self.too_few(turn.system).saturating_mul(4));
        let bfs = Turn { strategy: Strategy::Bfs, states: states_of_bfs, round, ..turn };
        match is_growing {
            Some(true) if states >= turn.states => {
                self.levels[next].1.push_back(Turn { states: length(next), round, ..turn });
            }
            Some(true) => self.reserve.push_back(bfs),
            Some(false) => self.levels[0].1.push_back(bfs),
            None => {}
        }
    }
}

/// Returns whether a search visited every state of its system, up to the limit on depth.
pub(super) fn is_complete(report: &Report) -> bool {
    matches!(report.results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(Budget::Depth))
}

/// Returns the steps that a search takes from the budget. Even a system that can do nothing takes time to build.
pub(super) fn charge(states: u64) -> u64 {
    states.max(FIRST_STEPS / 10)
}

fn length(level: usize) -> u64 {
    FIRST_STEPS << (2 * level)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growing_systems_get_the_budget_and_the_others_a_breadth_first_search() {
        let (mut allocation, mut turns) = (Allocation::new(500_000), Vec::new());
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
        assert_eq!(of(0), [(Strategy::Guided, 2_000), (Strategy::Bfs, 2_000)]);
        assert_eq!(of(1)[..3], [2_000, 8_000, 32_000].map(|steps| (Strategy::Guided, steps)));
        assert!(allocation.left == 0 && allocation.drawn > 20, "{allocation:?}");
    }

    #[test]
    fn a_single_system_that_is_never_exhausted_gets_the_whole_budget() {
        let mut allocation = Allocation::new(100_000);
        let mut turns = Vec::new();
        while let Some(turn) = allocation.next_turn() {
            if turn.system > 0 {
                allocation.skip();
                continue;
            }
            allocation.account(turn, turn.states, (turn.strategy == Strategy::Guided).then_some(false));
            if turn.strategy == Strategy::Bfs {
                allocation.retry(turn);
            }
            turns.push(format!("{} {}", turn.strategy, turn.states / 1_000));
        }
        assert_eq!(turns.join(", "), "guided 2, bfs 2, guided 2, bfs 8, guided 4, bfs 32, guided 16, bfs 34");
    }

    #[test]
    fn drawing_ends_when_no_system_can_be_built() {
        let mut allocation = Allocation::new(u64::MAX);
        let skipped = std::iter::from_fn(|| allocation.next_turn().map(|_| allocation.skip())).count();
        assert_eq!(skipped, SKIPS_MAX);
    }
}
