//! Notices points that are lost because a student has entered or left the roster between two runs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::grade::marks::Applied;
use crate::grade::marks::late::Ruling;
use crate::grade::marks::names::Target;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::grades::Graded;

/// A student's team at the last run that had all of its members.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Team {
    members: BTreeSet<String>,
    submission: String,
    points: f64,
}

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

/// Notes a doubt about each student who has fewer points since a teammate left, with an upload or an extension. Returns the rows of all
/// who have lost a teammate, each with the submission that counted then.
pub(crate) fn notice_departures(
    class: &[Graded],
    rulings: &[Ruling],
    (roster, matches): (&Roster, &Matches),
    teams: &mut BTreeMap<String, Team>,
    applied: &mut Applied,
) -> BTreeMap<usize, String> {
    let enrolled = BTreeSet::from_iter(matches.entries.keys().map(|row| roster.key(*row)));
    let mut former = BTreeMap::new();
    for (row, entry) in &matches.entries {
        let (key, points) = (roster.key(*row), entry.submission.map_or(0.0, |at| rulings[at].points));
        if let Some(team) = teams.get(&key).filter(|team| !team.members.is_subset(&enrolled)) {
            former.insert(*row, team.submission.clone());
            if points < team.points {
                let doubt = format!(
                    "{} gave {} points until a teammate left the roster",
                    team.submission, team.points
                );
                applied.doubts.entry(matches.target(*row)).or_default().insert(doubt);
            }
        } else if let Some(at) = entry.submission {
            let members = matches.members(at).map(|(row, _)| roster.key(*row)).collect();
            teams.insert(key, Team { members, submission: class[at].name.clone(), points });
        }
    }
    teams.retain(|_, team| team.members.len() > 1);
    former
}
