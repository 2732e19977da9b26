//! The profile of a state space as a table: the parts that multiply the states, and by how much.

use search::{Profile, ProfileRow};
use serde::Serialize;
use trace::numbers::grouped;

/// The default number of states in a profile.
pub(crate) const STATES: u64 = 200_000;

/// The largest number of rows.
const ROWS_MAX: usize = 15;

/// The table, with the largest saving first.
pub(crate) fn table(profile: &Profile) -> Vec<String> {
    if profile.rows.is_empty() {
        return vec!["nothing in the state ever changes".to_owned()];
    }
    let mut lines = vec![format!("{:>14}  {:>8}  {:>8}  {}", "states without", "saving", "values", "what")];
    for row in profile.rows.iter().take(ROWS_MAX) {
        let bounds: Vec<String> =
            row.bounds.iter().map(|(bound, within)| format!("{} if ≤ {bound}", grouped(*within))).collect();
        let bounds = if bounds.is_empty() { String::new() } else { format!("  ({})", bounds.join(", ")) };
        lines.push(format!(
            "{:>14}  {:>8}  {:>8}  {}{bounds}",
            grouped(row.without),
            saving(row, profile.states),
            grouped(row.distinct),
            row.item
        ));
    }
    let more = profile.rows.len().saturating_sub(ROWS_MAX);
    lines.extend((more > 0).then(|| format!("… and {more} more with less effect")));
    lines
}

/// `4.5 x`: the factor by which the number of states would shrink.
pub(crate) fn saving(row: &ProfileRow, states: u64) -> String {
    let tenths = states.saturating_mul(10) / row.without.max(1);
    format!("{}.{} x", grouped(tenths / 10), tenths % 10)
}

/// A row for programs.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    what: String,
    values: u64,
    states_without: u64,
    /// Pairs of a bound and the number of states within it.
    bounds: Vec<(u64, u64)>,
}

impl Row {
    /// The rows of a profile.
    pub(crate) fn all(profile: &Profile) -> Vec<Self> {
        let row = |row: &ProfileRow| Self {
            what: row.item.to_string(),
            values: row.distinct,
            states_without: row.without,
            bounds: row.bounds.clone(),
        };
        profile.rows.iter().map(row).collect()
    }
}
