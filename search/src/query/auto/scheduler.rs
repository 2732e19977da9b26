//! Chooses each search of `auto`, and keeps the accounts of their time and their budget.
//!
//! The exhaustive search begins, so a small system needs no other. With generated systems, short searches of those and of the own system
//! come first instead. The others share the time: the one that has done the least [work](engine::strategy::work) goes next.
//! Work is counted and not timed, so the order is the same on every machine.
//!
//! The exhaustive search pauses after each round, until the others have caught up with it. Its [alternatives](Alternative) run in those
//! pauses too. Either can be a thousand times as fast or hopeless, so its share of the time follows its promise.

use framework::sorted::SortedMap;

use super::TurnOptions;
use super::progress::Progress;
use super::walks::Walks;
use crate::query::allocation::{self, Allocation, FIRST_STEPS, Turn};
use crate::query::ledger::OWN;
use crate::query::report::Report;
use crate::query::totals::Totals;
use crate::query::{Query, Strategy};
use engine::settings::Settings;
use engine::strategy::work::{Alternative, Method, NODES_PER_STEP, Work};

/// The steps of a system's walks for each state of its shallow searches.
const STEPS_PER_STATE: u64 = 16;

/// A promising alternative gets this many times the work of the exhaustive search.
const PROMISING_SHARE: Work = 4;

/// The exhaustive search gets this many times the work of any other alternative.
const DOUBTFUL_PART: Work = 32;

/// The work of the exhaustive search before the first walks, which take about as long. Both grow with the nodes.
const HEAD_START: Work = 100_000;

/// The steps of the short walks that look for a goal first, after a large proof.
const GOAL_STEPS: u64 = 50_000;

/// The purpose of a search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Guided walks of the query's own system.
    Walks,
    /// A short breadth-first search for a rare failure near the start, after walks that still reach new states.
    Shallow,
    /// A search of a generated system, in the order of the [`Allocation`].
    Generated,
    /// The one long search of the query's own system.
    Exhaustive,
}

/// The next thing to run.
pub(super) enum Next {
    Search(Kind, Turn),
    Alternative(Alternative),
}

/// The progress of the exhaustive search.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waits,
    /// It has begun, and set this much of the budget aside.
    Runs(u64),
    HasEnded,
}

pub(super) struct Scheduler {
    /// `None` without an own system, as in graded tests.
    walks: Option<Walks>,
    pub(super) allocation: Allocation,
    /// For each system, the budget of its last shallow search.
    shallow: SortedMap<usize, u64>,
    exhaustive: Stage,
    has_generated: bool,
    head_start: Work,
    /// Whether walks continue after a proof, to sample the healing property.
    samples_healing: bool,

    /// The states and steps that are neither spent nor set aside.
    budget: u64,
    /// The states that the exhaustive search may visit whatever the others spend, unless it shares a limit with generated systems.
    budget_of_proof: Option<u64>,
    /// By [`Kind`]. That of the exhaustive search includes its alternatives.
    work: [Work; 4],
    /// Whether the generated systems have stopped coming first, and so have begun to share the time.
    has_generated_yielded: bool,
    /// By [`Method`], the work that its alternatives may still do. It is negative after a round that took more than was left.
    credit: [i64; 2],
}

impl Scheduler {
    pub(super) fn new(query: &Query, has_own_system: bool, has_generated: bool) -> Self {
        let Settings { max_states, max_time, .. } = query.settings;
        let budget_of_proof = match has_generated {
            true => (max_states.is_none() && max_time.is_none()).then_some(query.default_limit()),
            false if query.is_unlimited() => Some(query.default_limit()),
            false => Some(max_states.unwrap_or(u64::MAX)),
        };

        Self {
            walks: has_own_system.then(|| Walks::new(query)),
            allocation: if has_generated { Allocation::new(u64::MAX) } else { Allocation::empty() },
            shallow: SortedMap::new(),
            exhaustive: if has_own_system { Stage::Waits } else { Stage::HasEnded },
            has_generated,
            head_start: HEAD_START,
            samples_healing: !query.has_optional_healing && query.guidance.healing().is_some(),
            budget: query.budget(),
            budget_of_proof,
            work: [0; 4],
            has_generated_yielded: false,
            credit: [0; 2],
        }
    }

    /// Returns what runs next. In a pause, `None` lets the paused search continue, which `is_over` if it has reached a limit.
    pub(super) fn next(
        &mut self,
        progress: &Progress,
        alternatives: &[Alternative],
        is_over: bool,
    ) -> Option<Next> {
        while let Some(kind) = self.choose(progress) {
            if let Some(turn) = self.begin(kind, progress) {
                return Some(Next::Search(kind, turn));
            }
        }

        // A tuple of the real links gains networks with the depth, so those that it has at its limit say little about weaker links.
        let runs_alone = |it: &Alternative| is_over && (it.is_promising || it.method == Method::WeakerLinks);
        let due = alternatives.iter().filter(|it| self.credit[it.method as usize] > 0 || runs_alone(it));
        due.min_by_key(|it| (it.method, it.work * it.states_per_tuple)).copied().map(Next::Alternative)
    }

    fn choose(&self, progress: &Progress) -> Option<Kind> {
        let work = |kind: &Kind| self.work[*kind as usize];
        let is_paused = matches!(self.exhaustive, Stage::Runs(_));
        if !self.has_generated && self.exhaustive == Stage::Waits {
            return Some(Kind::Exhaustive);
        }
        if self.budget == 0 || !self.has_generated && is_paused && work(&Kind::Exhaustive) < self.head_start {
            return None;
        }

        // A lab that never runs out of new and growing systems gets the whole budget.
        let needs_walks =
            !progress.totals.is_complete(OWN) || self.samples_healing && progress.totals.needs_walks(OWN);
        let first = [
            (Kind::Walks, needs_walks && self.walks.as_ref().is_some_and(|walks| !walks.has_begun)),
            (Kind::Shallow, self.shallow_turn(progress).is_some()),
            (Kind::Generated, self.allocation.has_shares()),
        ];
        let in_turn = [
            (Kind::Walks, self.walks.is_some() && needs_walks),
            (Kind::Generated, self.allocation.has_reserve()),
            (Kind::Exhaustive, self.exhaustive == Stage::Waits && !progress.totals.is_complete(OWN)),
        ];

        let is_due = |(kind, applies): (Kind, bool)| {
            (applies && (!is_paused || work(&kind) < work(&Kind::Exhaustive))).then_some(kind)
        };
        first.into_iter().find_map(is_due).or_else(|| in_turn.into_iter().filter_map(is_due).min_by_key(work))
    }

    /// Returns the turn of a kind, unless an earlier search has made it unnecessary.
    fn begin(&mut self, kind: Kind, progress: &Progress) -> Option<Turn> {
        let totals = &progress.totals;
        match kind {
            Kind::Walks => Some(self.walks.as_mut()?.next_turn(totals.walked(OWN), self.budget)),
            Kind::Shallow => {
                let turn = self.shallow_turn(progress)?;
                self.shallow.insert(turn.system, turn.states);
                Some(Turn { states: turn.states.min(self.budget), ..turn })
            }
            Kind::Generated => {
                self.has_generated_yielded |= !self.allocation.has_shares();
                self.allocation.next_within(self.budget).filter(|turn| match turn.strategy {
                    Strategy::Bfs => !totals.is_complete(turn.system),
                    _ => totals.needs_walks(turn.system),
                })
            }
            // Beside it, the others keep half of their budget, or a third if the walks reach nothing new.
            Kind::Exhaustive => {
                let all = self.budget;
                let may_grow = totals.is_growing(OWN) || totals.walked(OWN) == 0;
                self.budget = if may_grow { all / 2 } else { all.saturating_sub(FIRST_STEPS) / 3 };

                let set_aside = all - self.budget;
                self.exhaustive = Stage::Runs(set_aside);
                let states = self.budget_of_proof.unwrap_or(set_aside);
                Some(Turn { system: OWN, strategy: Strategy::Bfs, states, round: 0 })
            }
        }
    }

    /// Returns the search that follows the latest walks, if it would be at least twice as large as the last of their system.
    fn shallow_turn(&self, progress: &Progress) -> Option<Turn> {
        let walks =
            progress.latest.filter(|turn| turn.strategy == Strategy::Guided && self.walks.is_some())?;
        let totals = &progress.totals;
        let is_beside_exhaustive = walks.system == OWN && (walks.states > FIRST_STEPS || !self.has_generated);
        if !totals.is_growing(walks.system) || totals.is_complete(walks.system) || is_beside_exhaustive {
            return None;
        }

        let last = self.shallow.get(&walks.system).copied().unwrap_or(0);
        let states = (totals.walked(walks.system) / STEPS_PER_STATE).saturating_sub(last);
        (states > 0 && states >= 2 * last).then_some(Turn { strategy: Strategy::Bfs, states, ..walks })
    }

    /// Returns the options of a turn that has just begun.
    pub(super) fn options(&self, kind: Kind, turn: Turn) -> TurnOptions {
        let walks = self.walks.as_ref().filter(|_| kind == Kind::Walks);
        TurnOptions {
            first_campaign: walks.map_or(0, |walks| walks.campaigns.start),
            // The turn of a generated system must be a search that a command can repeat.
            reduces_late: turn.system == OWN,
            is_own: turn.system == OWN,
            has_alternatives: kind == Kind::Exhaustive,
            ..TurnOptions::default()
        }
    }

    /// Charges a search that has ended.
    pub(super) fn record(&mut self, kind: Kind, turn: Turn, report: &Report) {
        let mut states = report.results.stats.states;
        // Even walks that cannot take a step must yield.
        let mut work = report.details.remarks.work.max(turn.states);
        match (kind, &mut self.walks, self.exhaustive) {
            (Kind::Walks, Some(walks), _) => {
                states = turn.states;
                work = walks.record(work, report);
            }
            (Kind::Generated, ..) => {
                self.allocation.record(turn, report);
                states = allocation::charge(states);
                // Otherwise the own system could spend the rest of the budget on catching up.
                work = if self.has_generated_yielded { work } else { 0 };
            }
            // Its pauses have reported its work.
            (Kind::Exhaustive, _, Stage::Runs(set_aside)) => {
                self.exhaustive = Stage::HasEnded;
                self.budget += if self.has_generated { set_aside.saturating_sub(states) } else { 0 };
                return;
            }
            _ => {}
        }

        self.work[kind as usize] += work;
        self.budget = self.budget.saturating_sub(states);
    }

    /// Returns the work of all searches so far.
    pub(super) fn total_work(&self) -> Work {
        self.work.iter().sum()
    }

    /// Lets the exhaustive search begin again.
    pub(super) fn repeat_exhaustive(&mut self) {
        self.exhaustive = Stage::Waits;
    }

    /// Charges a round of a paused search, which earns its alternatives their shares.
    pub(super) fn record_round(&mut self, work: Work, nodes: usize, alternatives: &[Alternative]) {
        self.head_start = HEAD_START * (nodes / NODES_PER_STEP).max(1) as Work;
        self.work[Kind::Exhaustive as usize] += work;
        for of_method in alternatives.chunk_by(|a, b| a.method == b.method) {
            let share = if of_method[0].is_promising { work * PROMISING_SHARE } else { work / DOUBTFUL_PART };
            self.credit[of_method[0].method as usize] += share.cast_signed();
        }
    }

    pub(super) fn record_alternative(&mut self, alternative: Alternative, work: Work) {
        self.work[Kind::Exhaustive as usize] += work;
        self.credit[alternative.method as usize] -= work.cast_signed();
    }

    /// Ends the turns. Returns the strategies and budgets of the searches for the goals, each for those that the one before has left.
    pub(super) fn turn_to_goals(
        &mut self,
        totals: &Totals,
        states: u64,
        budget: u64,
    ) -> Vec<(Strategy, u64)> {
        self.budget = 0;

        let walks = (Strategy::Guided, budget);
        let exhaustive = (Strategy::Bfs, self.budget_of_proof.unwrap_or(budget));
        let is_by_alternative = totals.is_weakened(OWN) || totals.has_persistent_sets(OWN);
        match totals.is_complete(OWN) {
            false if states <= GOAL_STEPS => vec![exhaustive, walks],
            false => vec![walks, exhaustive],
            // Reaching a goal breadth first takes about as long as the proof, and far longer if that was an alternative's.
            true if is_by_alternative || totals.is_reduced(OWN) && states > GOAL_STEPS => {
                vec![(Strategy::Guided, budget.min(GOAL_STEPS)), exhaustive, walks]
            }
            // A goal that reads the network turns the reduction off.
            true if totals.is_reduced(OWN) => vec![exhaustive, walks],
            true => vec![exhaustive],
        }
    }
}
