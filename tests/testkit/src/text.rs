//! Words and numbers for readers.

use search::Coverage;

/// Describes which states were covered completely.
pub(crate) fn depth_covered(coverage: &Coverage, depth: u32) -> String {
    match (coverage.exhausted, coverage.complete_depth) {
        (true, _) => "all that this stage can reach".to_owned(),
        (false, Some(complete)) => format!("all of them to depth {complete}, some to depth {depth}"),
        (false, None) => format!("to depth {depth}"),
    }
}

/// Describes suspicious signs in the coverage of a search. Prunes that cut nothing, invariants that always saw the same
/// and the like say something about the test, and are only for its author.
pub(crate) fn coverage(coverage: &Coverage, notes: bool) -> Vec<String> {
    let mut shown = Coverage { most_varied: None, ..coverage.clone() };
    if !notes {
        shown.prunes.clear();
        shown.never_delivered.clear();
        shown.vacuous_invariants.clear();
    }
    let text = shown.to_string();
    let always = ["every state", "some states", "partial-order reduction"];
    let of_interest = text.lines().filter(|line| !always.iter().any(|start| line.starts_with(start)));
    let mut lines: Vec<String> = of_interest.map(str::to_owned).collect();
    if coverage.handlers.is_empty() {
        lines.push("no handler ran: nothing was sent, and no timer was set".to_owned());
    }
    lines
}
