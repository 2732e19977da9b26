//! Decides whether a name that does not fit the class is an error in the marks, or only a student who has left.

use std::collections::{BTreeMap, BTreeSet};

use super::{Applied, Fault};
use crate::grade::marks::names::Target;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::grades::Graded;

/// Makes each name that does not fit an error, unless all that it `meant` in an earlier run has left the class. Records what the others mean.
pub(crate) fn check_names(
    class: &[Graded],
    matched: Option<(&Roster, &Matches)>,
    meant: &mut BTreeMap<String, BTreeSet<String>>,
    applied: &mut Applied,
) {
    let Some((roster, matches)) = matched else {
        // Without a roster, nothing shows who has left.
        if applied.named.values().any(BTreeSet::is_empty) {
            applied.fault = applied.fault.max(Some(Fault::Unfit));
        }
        return;
    };

    // A student is still there if either their row or their submission is, since a platform may change an identifier.
    let mut identities = BTreeMap::<Target, BTreeSet<String>>::new();
    for (row, entry) in &matches.entries {
        let own = identities.entry(matches.target(*row)).or_default();
        own.insert(format!("row: {}", roster.key(*row)));
        own.extend(entry.submission.map(|at| class[at].name.clone()));
    }
    let present = BTreeSet::from_iter(identities.values().flatten().cloned());

    for (name, targets) in &applied.named {
        if !targets.is_empty() {
            let own = targets.iter().filter_map(|target| identities.get(target)).flatten();
            meant.insert(name.clone(), own.cloned().collect());
        } else if meant.get(name).is_none_or(|earlier| !earlier.is_disjoint(&present)) {
            applied.fault = applied.fault.max(Some(Fault::Unfit));
        }
    }
}

/// Makes the members of teams who do not fit the roster an error, if a student who had points is now without a submission.
pub(crate) fn check_members((roster, matches): (&Roster, &Matches), applied: &mut Applied) {
    let mut entries = matches.entries.iter();
    let Some((row, _)) = entries.find(|(row, entry)| {
        entry.submission.is_none() && roster.had_points(**row) && !applied.awarded.contains_key(row)
    }) else {
        return;
    };

    for member in &matches.unknown_members {
        let student = roster.student(*row);
        let problem = format!(
            "team: `{member}` names no single student of the roster, and {student} would lose their grade"
        );
        applied.fail(Fault::Unfit, problem);
    }
}
