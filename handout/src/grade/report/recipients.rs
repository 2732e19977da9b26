//! The roster's part in feedback: who reads which submission's, and on what scale.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::listed;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::class::Class;

/// See the module. Submissions are positions in the class.
#[derive(Debug, Default)]
pub(crate) struct Recipients {
    /// The gradebook's points for one point of the tests, unless that is 1.
    pub(crate) scale: Option<f64>,
    /// The submission that counts in place of another.
    pub(crate) superseded: BTreeMap<usize, usize>,
    /// The uploads that Moodle has numbered by a group, each with the names and participant numbers of its members.
    pub(crate) groups: BTreeMap<usize, Vec<(String, u64)>>,
}

impl Recipients {
    pub(crate) fn of(class: &Class, roster: &Roster, matches: &Matches) -> Self {
        let mut is_team = BTreeMap::new();
        for (at, graded) in class.graded.iter().enumerate() {
            let author = graded.origin.people.iter().find(|person| person.moodle.is_some());
            is_team.extend(author.map(|author| (at, roster.is_team(author))));
        }
        // An unknown author may be a group, unless the known ones show an assignment for individuals.
        let has = |kind| is_team.values().any(|other| *other == Some(kind));
        let may_have_teams = has(true) || !has(false);
        is_team.retain(|_, is_team| is_team.unwrap_or(may_have_teams));
        let numbered = |(row, _): (&usize, _)| Some((roster.student(*row), roster.participant(*row)?));
        let members = |at| (at, matches.members(at).filter_map(numbered).collect());
        let groups = is_team.into_keys().map(members).collect();
        let scale = Some(roster.scale(class.points())).filter(|scale| *scale != 1.0);
        Self { scale, superseded: matches.superseded.clone(), groups }
    }

    /// Names the submissions whose feedback has no recipient.
    pub(crate) fn problem(&self, class: &Class, disowned: &BTreeSet<usize>) -> Option<String> {
        let lost = self.groups.iter().filter(|(at, members)| members.is_empty() && !disowned.contains(at));
        let lost = listed(lost.map(|(at, _)| &class.graded[*at].name));
        (!lost.is_empty()).then(|| {
            format!(
                "feedback.zip lacks {lost}: it needs their students' rows from the assignment's worksheet"
            )
        })
    }
}
