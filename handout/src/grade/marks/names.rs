//! Resolves the names in `marks.toml`: those of submissions, those in the download, and those in the roster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use unicode_normalization::UnicodeNormalization;

use crate::console::listed;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::grades::Graded;

/// The subject of a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    /// A position in the class.
    Submission(usize),
    /// The roster's row of a student without a submission.
    Absent(usize),
}

/// See the module.
pub(crate) struct Names<'a> {
    own: BTreeMap<String, usize>,
    aliases: BTreeMap<String, BTreeSet<usize>>,
    /// The submissions with several authors in the download.
    coauthored: BTreeSet<usize>,
    roster: Option<(&'a Roster, &'a Matches)>,
}

impl<'a> Names<'a> {
    pub(crate) fn of(class: &[Graded], roster: Option<(&'a Roster, &'a Matches)>) -> Self {
        let mut aliases: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for (at, graded) in class.iter().enumerate() {
            for alias in graded.origin.aliases() {
                aliases.entry(alias.nfc().collect()).or_default().insert(at);
            }
        }
        Self {
            own: class.iter().enumerate().map(|(at, graded)| (graded.name.clone(), at)).collect(),
            aliases,
            coauthored: (0..class.len()).filter(|at| class[*at].origin.people.len() > 1).collect(),
            roster,
        }
    }

    /// Returns everything that a name may mean, and whether all of it is one team. A submission that a later one of its team has
    /// superseded stands for that one.
    pub(crate) fn candidates(&self, name: &str) -> (BTreeSet<Target>, bool) {
        let exact = self.own.get(name);
        let name: String = name.trim().nfc().collect();
        let counted = |at: &usize| {
            Target::Submission(*self.roster.and_then(|(_, matches)| matches.superseded.get(at)).unwrap_or(at))
        };
        if let Some(at) = exact.or(self.own.get(&name)) {
            return ([counted(at)].into(), false);
        }
        let mut found: BTreeSet<Target> =
            self.aliases.get(&name).into_iter().flatten().map(counted).collect();
        let Some((roster, matches)) = self.roster else { return (found, false) };
        let (rows, is_team) = roster.rows_named(&name);
        let of_rows: BTreeSet<Target> = rows.into_iter().map(|row| matches.target(row)).collect();
        let is_team = is_team && found.is_subset(&of_rows);
        found.extend(of_rows);
        (found, is_team)
    }

    /// Returns whether a submission is that of a student who has no open match.
    pub(crate) fn is_counted(&self, at: usize) -> bool {
        self.roster
            .is_none_or(|(_, matches)| matches.authors(at).any(|(_, entry)| entry.submission.is_some()))
    }

    /// Returns whether a target is the submission of several students.
    pub(crate) fn is_shared(&self, target: Target) -> bool {
        let Target::Submission(at) = target else { return false };
        self.coauthored.contains(&at)
            || self.roster.is_some_and(|(_, matches)| matches.members(at).count() > 1)
    }

    /// Returns the student or the team that a name means.
    pub(crate) fn students(&self, name: &str) -> Result<BTreeSet<Target>> {
        let (found, is_team) = self.candidates(name);
        ensure!(!found.is_empty(), "unknown submission `{name}`");
        ensure!(is_team || found.len() == 1, "`{name}` fits several submissions or students");
        Ok(found)
    }

    /// Returns the one submission that a name means.
    pub(crate) fn submission(&self, name: &str) -> Result<usize> {
        if let Some(at) = self.own.get(name) {
            return Ok(*at);
        }
        match Vec::from_iter(self.students(name)?)[..] {
            [Target::Submission(at)] => Ok(at),
            [Target::Absent(_), ..] => bail!("`{name}` has no submission"),
            _ => bail!("`{name}` fits several submissions or students"),
        }
    }
}

/// Returns the names of some submissions, in one line.
pub(crate) fn of(class: &[Graded], positions: &[usize]) -> String {
    listed(positions.iter().map(|at| &class[*at].name))
}
