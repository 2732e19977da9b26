//! Notices points that are lost because a student has entered the roster after `[[team]]` left them out.

use std::collections::{BTreeMap, BTreeSet};

use crate::grade::marks::Applied;
use crate::grade::marks::names::Target;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::grades::Graded;

/// Notes a doubt about each possible author of these submissions who has entered the roster since `[[team]]` left them out. Each comes with
/// whether it has no members.
pub(crate) fn notice_returns<'a>(
    named: impl Iterator<Item = (&'a Graded, bool)>,
    (roster, matches): (&Roster, &Matches),
    authors: &mut BTreeMap<String, BTreeSet<String>>,
    applied: &mut Applied,
) {
    let mut before = std::mem::take(authors);
    for (graded, is_disowned) in named {
        let mut rows = roster.matches(&mut [graded.clone()], &BTreeMap::new()).entries;
        // A file whose name fits no row may be anybody's.
        let is_unnamed = is_disowned && graded.origin.people.is_empty();
        rows.retain(|_, entry| {
            entry.submission.is_some() || entry.problem.is_some() || is_unnamed && !entry.doubts.is_empty()
        });
        let known =
            before.remove(&graded.name).unwrap_or_else(|| rows.keys().map(|row| roster.key(*row)).collect());
        for (row, entry) in rows.iter().filter(|(row, _)| !known.contains(&roster.key(**row))) {
            let fit = if entry.submission.is_some() {
                "now matches the roster"
            } else {
                "may be by a student who is new in the roster"
            };
            let doubt = format!("{} {fit}; to count it, correct its `[[team]]`", graded.name);
            if let target @ Target::Absent(_) = matches.target(*row) {
                applied.doubts.entry(target).or_default().insert(doubt);
            }
        }
        authors.insert(graded.name.clone(), known);
    }
}
