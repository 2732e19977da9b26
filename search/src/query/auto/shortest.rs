//! Replaces a trace of walks or of a reduction by a shortest one, if a plain breadth-first search finds that soon.

use crate::query::report::Report;
use crate::query::start::Start;
use crate::query::{Query, Strategy};
use engine::results::{Results, Verdict};
use engine::strategy::work::Work;

/// The work that a user does not notice, some hundredths of a second.
const UNNOTICED: Work = 300_000;

/// The searches so far have done this many times the work that a shorter trace may add.
const WORK_PER_SHORTENING: Work = 10;

/// Returns the report with the shorter trace. `turn` is the query that has made the finding, after all searches have done this much `work`.
pub(super) fn of(found: Report, turn: &Query, start: &dyn Start, work: Work) -> Report {
    let details = &found.details;
    let is_plain = details.reach.is_none() && !found.is_reduced() && !details.remarks.has_persistent_sets;
    // Only walks check healing.
    let is_of_walks = matches!(found.results.verdict, Verdict::Livelock { .. });
    let Some(length) = length(&found.results).filter(|_| !is_plain && !is_of_walks) else { return found };

    let mut query = Query { strategy: Strategy::Bfs, reduce: false, ..turn.clone() };
    query.settings.symmetry = false;
    query.settings.max_states = Some(UNNOTICED.max(work));

    let mut left = UNNOTICED.saturating_sub(work).max(work / WORK_PER_SHORTENING);
    let plain = query.run_with_stated_faults(start, &mut |paused| {
        left = left.saturating_sub(paused.work);
        left > 0
    });
    let is_better = |plain: &Report| {
        let hides_failure = found.results.verdict.is_failure() && !plain.results.verdict.is_failure();
        !hides_failure && self::length(&plain.results).is_some_and(|shortest| shortest <= length)
    };
    plain.ok().filter(is_better).unwrap_or(found)
}

fn length(results: &Results) -> Option<usize> {
    results.trace.as_ref().map(|trace| trace.events.len())
}
