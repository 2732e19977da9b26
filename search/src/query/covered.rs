//! The coverage of one search, as the notes of `auto` state it.

use tracefile::numbers::counted;

use engine::results::{Budget, Results, Verdict};
use engine::strategy::exhaustive::weaker::Weakening;
use engine::strategy::exhaustive::{Reduction, Remarks};

/// The coverage of one search for violations.
#[derive(Clone, Debug)]
pub(super) struct Covered {
    is_lazy: bool,
    pub(super) is_reduced: bool,
    pub(super) weakening: Option<Weakening>,
    pub(super) has_persistent_sets: bool,
    is_exhausted: bool,
    is_out_of_memory: bool,
    pub(super) states: u64,
    pub(super) depth: u32,
    complete_depth: Option<u32>,
}

impl Covered {
    pub(super) fn of(
        results: &Results,
        reduction: Option<&Reduction>,
        remarks: &Remarks,
        is_lazy: bool,
    ) -> Self {
        Self {
            is_lazy,
            is_reduced: matches!(reduction, Some(Reduction::On { .. })),
            weakening: remarks.weakening,
            has_persistent_sets: remarks.has_persistent_sets,
            is_exhausted: results.verdict == Verdict::Exhausted,
            is_out_of_memory: results.verdict == Verdict::BudgetSpent(Budget::Memory),
            states: results.stats.states,
            depth: results.stats.depth,
            complete_depth: results.coverage.complete_depth,
        }
    }

    /// Describes a breadth-first search.
    pub(super) fn text(&self) -> String {
        let kind = if self.is_reduced { "reduced" } else { "breadth-first" };
        let pace = if self.is_lazy { " with lazy clients" } else { "" };
        let links = self.weakening.map_or(String::new(), |it| format!(" on links that {}", it.text()));
        let order = if self.has_persistent_sets { " with partial-order reduction" } else { "" };
        let extent = match self.complete_depth {
            _ if self.is_exhausted => ", and was exhaustive".to_owned(),
            Some(depth) => format!(", among them all up to depth {depth}"),
            None => String::new(),
        };
        let memory = if self.is_out_of_memory { ", until its memory was full" } else { "" };
        format!(
            "a {kind} search{order}{pace}{links} visited {}{extent}{memory}",
            counted(self.states, "state")
        )
    }
}
