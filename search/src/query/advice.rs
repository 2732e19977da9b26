//! The options with which a search that ran out of budget gets further. The code that accepts and applies an option decides whether it is
//! suggested.

use super::refusal::Feature;
use super::report::Report;
use super::{Query, Strategy};
use crate::results::{Budget, Verdict};
use crate::storage::disk::Disk;

pub(super) fn of(query: &Query, report: &Report) -> Vec<Feature> {
    let Verdict::BudgetSpent(budget @ (Budget::States | Budget::Time | Budget::Memory)) =
        report.results.verdict
    else {
        return Vec::new();
    };
    if query.strategy.samples() {
        return Vec::new();
    }
    let accepts = |change: fn(&mut Query)| {
        let mut query = query.clone();
        change(&mut query);
        query.validate().is_ok()
    };
    let spills = budget == Budget::Memory
        && query.disk.is_none()
        && !report.is_reduced()
        && accepts(|query| query.disk = Some(Disk::new("")));
    let reduces = report.details.remarks.would_reduce && accepts(|query| query.reduce = true);
    // Walks take the place of the options of a breadth-first search, and of no property.
    let walks = accepts(|query| {
        (query.strategy, query.reduce, query.settings.symmetry) = (Strategy::Guided, false, false);
        (query.disk, query.peers) = (None, None);
    });
    let all = [
        (spills, Feature::Checkpoint),
        (reduces, Feature::Reduce),
        (walks, Feature::Strategy(Strategy::Guided)),
    ];
    all.into_iter().filter_map(|(helps, feature)| helps.then_some(feature)).collect()
}
