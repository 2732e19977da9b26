//! Judges invariants, goals and deadlocks on the graph of all events.

use std::collections::{BTreeMap, BTreeSet};

use search_tests::dice::Dice;

use super::case::Case;
use super::claims::{Claim, Observable};
use super::enumerator::{Step, World};
use super::generator::Feature;
use super::program::Program;

/// The properties and the limits of a search.
#[derive(Clone, Debug, Default)]
pub(super) struct Question {
    /// Whether it has no properties, and only asks which states are reachable.
    pub(super) is_open: bool,
    pub(super) never: Vec<Claim>,
    /// No step that changes a mode leads from the first claim to the second.
    pub(super) never_steps: Vec<(Claim, Claim)>,
    /// The history variable keeps its first value wherever this holds.
    pub(super) never_late: Option<Claim>,
    pub(super) is_monitored: bool,
    pub(super) goals: Vec<Claim>,
    pub(super) prunes: Vec<Claim>,
    /// The states in which the system may come to rest.
    pub(super) ends: Option<Vec<Claim>>,
    pub(super) max_depth: Option<u32>,
    /// Whether it is about the variant of the system in which some handlers panic.
    pub(super) is_fragile: bool,
}

/// Something that ends a search. Within a level, the first in this order is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Finding {
    Panic,
    Violation(usize),
    LateViolation,
    StaleRead,
    StepViolation(usize),
    Deadlock,
    Goal(usize),
}

/// The result of a search that continues past all findings.
#[derive(Default)]
pub(super) struct Answer {
    /// The depth of each visited state.
    pub(super) depths: BTreeMap<usize, u32>,
    pub(super) expanded: BTreeSet<usize>,
    /// The first level whose computation shows each finding.
    pub(super) findings: BTreeMap<Finding, u32>,
    /// The least level and finding, where each state counts only with its first.
    first: Option<(u32, Finding)>,
    /// Whether the limit on the depth kept a state from being expanded.
    pub(super) is_cut: bool,
}

impl Answer {
    /// Returns the finding that ends a breadth-first search, with its level.
    pub(super) fn first(&self) -> Option<(Finding, u32)> {
        self.first.map(|(level, finding)| (finding, level))
    }

    /// Notes the findings of one state or one step.
    fn note(&mut self, findings: &[Finding], level: u32) {
        for finding in findings {
            self.findings.entry(*finding).and_modify(|first| *first = level.min(*first)).or_insert(level);
        }
        self.first = self.first.into_iter().chain(findings.first().map(|first| (level, *first))).min();
    }

    /// Returns the numbers of states by depth, up to a level.
    pub(super) fn levels(&self, last: u32) -> Vec<u64> {
        let mut levels = Vec::new();
        for depth in self.depths.values().filter(|depth| **depth <= last).map(|depth| *depth as usize) {
            levels.resize(levels.len().max(depth + 1), 0);
            levels[depth] += 1;
        }
        levels
    }
}

/// Returns whether a step changes a mode, and leads from the first claim to the second.
pub(super) fn leads<S: Observable>(program: Program, claims: (Claim, Claim), before: &S, after: &S) -> bool {
    claims.0.holds(program, before)
        && claims.1.holds(program, after)
        && (0..program.servers).any(|server| before.mode(server) != after.mode(server))
}

impl Question {
    /// Returns the question that nothing ends early.
    pub(super) fn open(case: &Case) -> Self {
        Self { is_open: true, prunes: case.prune.into_iter().collect(), ..Self::default() }
    }

    pub(super) fn draw(case: &Case, dice: &mut Dice) -> Self {
        let program = case.setup.program;
        let claim = |dice: &mut Dice| Claim::draw(program, dice);
        // A claim that holds at the start would leave most of the system unseen.
        let claims = |dice: &mut Dice, counts: &[u8]| {
            let mut claims: Vec<Claim> = (0..dice.pick(counts)).map(|_| claim(dice)).collect();
            let start = &case.graph.worlds[0];
            claims.retain(|claim| !claim.holds(program, start) || start.is_starting() || dice.once_in(8));
            claims
        };
        let mut question = Self { is_open: false, ..Self::open(case) };
        question.never = claims(dice, &[0, 0, 1, 2]);
        if dice.once_in(3) {
            question.never.push(Claim::Among(1 << case.graph.worlds.last().unwrap().summary()));
        }
        question.never_steps = (0..dice.pick(&[0, 0, 0, 1, 2])).map(|_| (claim(dice), claim(dice))).collect();
        question.never_late = program.has(Feature::History).then(|| claim(dice));
        question.is_monitored = program.has(Feature::Monitor);
        question.goals = claims(dice, &[0, 0, 1, 2]);
        question.is_fragile = dice.once_in(6);
        if !program.has(Feature::Clients) {
            question.max_depth = dice.once_in(4).then(|| 2 + u32::from(dice.below(5)));
        }
        if case.is_countable() && program.has(Feature::Prune) {
            question.prunes.extend(claims(dice, &[0, 1]));
        }
        // In the other systems, a deadlock needs the steps of liveness.
        if case.is_countable() && case.excluded.is_none() && !program.has(Feature::Fifo) && dice.once_in(3) {
            question.ends = Some(claims(dice, &[0, 1, 2]));
        }
        question
    }

    /// Returns the findings in a state, apart from a deadlock. A search reports the first of them, so monitors come first.
    pub(super) fn findings_in(&self, case: &Case, world: &World) -> Vec<Finding> {
        let holds = |claim: &Claim| claim.holds(case.setup.program, world);
        let those =
            |claims: &[Claim]| Vec::from_iter((0..claims.len()).filter(|number| holds(&claims[*number])));
        let is_late = self.never_late.is_some_and(|it| world.history > 0 && holds(&it));
        let mut findings = Vec::from_iter(is_late.then_some(Finding::LateViolation));
        findings.extend((self.is_monitored && world.has_stale_read).then_some(Finding::StaleRead));
        findings.extend(those(&self.never).into_iter().map(Finding::Violation));
        if !world.is_starting() {
            findings.extend(those(&self.goals).into_iter().map(Finding::Goal));
        }
        findings
    }

    pub(super) fn is_deadlock(&self, case: &Case, state: usize) -> bool {
        let may_end = |end: &Claim| end.holds(case.setup.program, &case.graph.worlds[state]);
        self.ends.as_ref().is_some_and(|ends| !ends.iter().any(may_end))
            && case.graph.stands_still(state)
            && !case.graph.edges[state].iter().any(|(step, _)| self.is_fragile && step.panics)
    }

    /// Returns the first prune that keeps a state from being expanded. A start is never pruned, and neither is a state in which an `init`
    /// waits for a choice.
    pub(super) fn prune_of(&self, case: &Case, state: usize) -> Option<usize> {
        let holds = |prune: &Claim| prune.holds(case.setup.program, &case.graph.worlds[state]);
        self.prunes
            .iter()
            .position(holds)
            .filter(|_| state >= case.graph.starts && !case.graph.worlds[state].is_starting())
    }

    /// Returns whether a search takes a step of the graph.
    pub(super) fn takes(&self, case: &Case, step: &Step) -> bool {
        // A crash in `recover` may change nothing but the budgets, which no safety property can need.
        let is_futile = step.event.is_crash() && !step.changes && !case.setup.program.has(Feature::History);
        self.ends.is_some() || !is_futile
    }

    /// Searches the graph level by level.
    pub(super) fn judge(&self, case: &Case) -> Answer {
        let worlds = &case.graph.worlds;
        let mut answer = Answer::default();
        let mut queue: BTreeSet<(u32, usize)> = case.start_depths.iter().copied().collect();
        while let Some((depth, state)) = queue.pop_first() {
            if answer.depths.contains_key(&state) {
                continue;
            }
            answer.depths.insert(state, depth);
            if case.excludes(&worlds[state]) {
                continue;
            }
            answer.note(&self.findings_in(case, &worlds[state]), depth);
            if self.prune_of(case, state).is_some() {
                continue;
            }
            if self.max_depth.is_some_and(|max| depth >= max) {
                answer.is_cut = true;
                continue;
            }
            answer.expanded.insert(state);
            if self.is_deadlock(case, state) {
                answer.note(&[Finding::Deadlock], depth + 1);
            }
            for (step, to) in case.graph.edges[state].iter().filter(|(step, _)| self.takes(case, step)) {
                if self.is_fragile && step.panics {
                    answer.note(&[Finding::Panic], depth + 1);
                    continue;
                }
                for (number, claims) in self.never_steps.iter().enumerate() {
                    if leads(case.setup.program, *claims, &worlds[state], &worlds[*to])
                        && !case.excludes(&worlds[*to])
                    {
                        answer.note(&[Finding::StepViolation(number)], depth + 1);
                    }
                }
                queue.insert((depth + 1, *to));
            }
        }
        answer
    }
}
