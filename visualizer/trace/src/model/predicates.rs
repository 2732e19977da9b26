//! The truth of every predicate at every step.

use host::formulas::in_words;

use super::Model;
use crate::file::VerdictKind;
use crate::file::{BlamedField, PredicateInfo, PredicateKind, TraceFile, Truth};

/// A predicate with its truth in every state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PredicateRow {
    /// The role of the predicate.
    pub kind: PredicateKind,
    /// Its name.
    pub name: String,
    /// Its truth after each step, beginning with step 0.
    pub truth: Vec<Truth>,
    /// Whether the trace is about it.
    pub is_finding: bool,
}

impl PredicateRow {
    /// Whether it holds after a step; `None` if unknown.
    pub fn holds(&self, step: usize) -> Option<bool> {
        self.truth.get(step)?.holds
    }

    /// Whether it is an invariant that is false after a step. Goals and prunes are never broken.
    pub fn is_broken(&self, step: usize) -> bool {
        let must_hold = matches!(self.kind, PredicateKind::Invariant | PredicateKind::StepInvariant);
        must_hold && self.holds(step) == Some(false)
    }

    /// The steps at which it becomes true or false, in order. An unknown truth is not a change.
    pub fn flips(&self) -> Vec<usize> {
        let mut flips = Vec::new();
        let mut last = None;
        for (step, truth) in self.truth.iter().enumerate() {
            let Some(holds) = truth.holds else { continue };
            if last.is_some_and(|last| last != holds) {
                flips.push(step);
            }
            last = Some(holds);
        }
        flips
    }

    /// The first step after which it shows the finding: false for an invariant, true for a goal or a prune.
    pub fn first_finding(&self) -> Option<usize> {
        let wanted = matches!(self.kind, PredicateKind::Goal | PredicateKind::Prune);
        self.truth.iter().position(|truth| truth.holds == Some(wanted))
    }
}

/// The rows of a file; the row of the finding comes first.
pub(super) fn rows(file: &TraceFile) -> Vec<PredicateRow> {
    let truths = || std::iter::once(&file.start.truth).chain(file.steps.iter().map(|step| &step.truth));
    let mut rows: Vec<PredicateRow> = file
        .predicates
        .iter()
        .enumerate()
        .map(|(i, PredicateInfo { kind, name })| PredicateRow {
            kind: *kind,
            name: name.clone(),
            truth: truths().map(|truth| truth.get(i).cloned().unwrap_or_default()).collect(),
            is_finding: false,
        })
        .collect();
    let goal = matches!(
        file.verdict.kind,
        VerdictKind::GoalFound | VerdictKind::GoalNotFound | VerdictKind::Livelock
    );
    let is_about =
        |row: &PredicateRow| row.name == file.verdict.name && (row.kind == PredicateKind::Goal) == goal;
    match rows.iter().position(is_about) {
        Some(place) => rows[..=place].rotate_right(1),
        // The finding of an explored branch refers to none of its predicates.
        None if file.verdict.kind == VerdictKind::Explored && !rows.is_empty() => return rows,
        None => rows.insert(0, finding(file, goal)),
    }
    rows[0].is_finding = true;
    rows
}

/// A row for a finding without a predicate in the file, such as a handler that fails.
fn finding(file: &TraceFile, goal: bool) -> PredicateRow {
    let verdict = &file.verdict;
    let failing = file.steps.iter().any(|step| step.fault.is_some());
    let steps = file.steps.len();
    let is_cut = verdict.is_absence() && super::culprit::goes_on(file);
    let truth = |step: usize| {
        let here = if failing {
            file.steps.get(step.wrapping_sub(1)).is_some_and(|s| s.fault.is_some())
        } else {
            step == steps && verdict.kind != VerdictKind::Explored && !is_cut
        };
        if here {
            let blame: Vec<BlamedField> = verdict.blame.clone();
            return Truth {
                holds: Some(verdict.kind == VerdictKind::GoalFound),
                reason: verdict.reason.clone(),
                blame,
            };
        }
        // If no predicate was evaluated, it is only known that the handlers returned.
        let returned = failing || verdict.kind == VerdictKind::Explored;
        Truth { holds: returned.then_some(true), ..Truth::default() }
    };
    let name = if failing && verdict.kind != VerdictKind::Explored {
        format!("no handler fails ({})", verdict.name)
    } else {
        verdict.name.clone()
    };
    let kind = if goal { PredicateKind::Goal } else { PredicateKind::Invariant };
    PredicateRow { kind, name, truth: (0..=steps).map(truth).collect(), is_finding: false }
}

impl Model {
    /// The name of a predicate as people see it.
    pub fn title(&self, row: &PredicateRow) -> String {
        in_words(&row.name)
    }

    /// The first step that shows the finding; the last step if that is unknown.
    pub fn first_violation(&self) -> usize {
        self.first_violation
    }

    /// The invariants that are false after a step.
    pub fn broken(&self, step: usize) -> Vec<&PredicateRow> {
        self.predicates().iter().filter(|row| row.is_broken(step)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn strip(row: &PredicateRow) -> String {
        row.truth.iter().map(|truth| truth.holds.map_or('?', |holds| if holds { 'T' } else { 'F' })).collect()
    }

    #[test]
    fn every_step_has_a_truth() {
        let model = Model::new(sample::demo());
        let row = &model.predicates()[0];
        assert_eq!((row.name.as_str(), row.is_finding), ("agreement", true));
        assert_eq!(strip(row), format!("{}F", "T".repeat(18)));
        assert_eq!((row.flips(), model.first_violation()), (vec![18], 18));
        let goal = model.predicates().iter().find(|row| row.kind == PredicateKind::Goal).unwrap();
        assert_eq!(strip(goal), format!("{}{}", "F".repeat(11), "T".repeat(8)));
        assert!(!goal.is_broken(0));
    }

    /// The nearest state to it is at the end, where the goal says what is missing.
    #[test]
    fn a_goal_that_was_not_found_explains_itself() {
        let mut file = sample::demo();
        let goal = file.predicates.iter().position(|info| info.kind == PredicateKind::Goal).unwrap();
        file.verdict.kind = VerdictKind::GoalNotFound;
        file.verdict.name.clone_from(&file.predicates[goal].name);
        file.steps.truncate(10);
        let model = Model::new(file);
        let row = &model.predicates()[0];
        assert_eq!((row.kind, row.is_finding, strip(row)), (PredicateKind::Goal, true, "F".repeat(11)));
        let why = model.why();
        assert_eq!((why.step, why.since, why.holds), (10, Some(0), Some(false)));
    }

    #[test]
    fn a_file_without_predicates_knows_the_end() {
        let model = Model::new(sample::unevaluated());
        assert_eq!(strip(&model.predicates()[0]), "?????F");
        assert_eq!(model.predicates()[0].truth[5].blame.len(), 2);
    }

    #[test]
    fn a_failing_handler_breaks_the_last_step() {
        let model = Model::new(sample::panicked());
        let row = &model.predicates()[0];
        assert_eq!(
            (strip(row), row.name.as_str()),
            ("TTTTF".to_owned(), "no handler fails (on_message(Write) of server1 (Server))")
        );
    }
}
