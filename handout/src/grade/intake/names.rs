//! Gives each submission the name that it had in earlier runs, so that its marks and its earlier work outlast a student's new name.

use std::collections::{BTreeMap, BTreeSet};

use super::origin::{Origin, Person};
use super::submission::Submission;
use crate::grade::store::grades::Graded;

/// The platform's IDs of all authors of an upload.
type Identity = BTreeSet<String>;

fn identity(origin: &Origin) -> Option<Identity> {
    let id = |person: &Person| Some(format!("{} {:?}", person.id()?, origin.other_reading.unzip().0));
    origin.people.iter().map(id).collect::<Option<Identity>>().filter(|ids| !ids.is_empty())
}

/// Returns the things that are alone with their identity.
fn by_identity<T>(all: impl Iterator<Item = (Option<Identity>, T)>) -> BTreeMap<Identity, T> {
    let mut found = BTreeMap::<Identity, Vec<T>>::new();
    for (identity, one) in all.filter_map(|(identity, one)| Some((identity?, one))) {
        found.entry(identity).or_default().push(one);
    }
    found
        .into_iter()
        .filter(|(_, all)| all.len() == 1)
        .map(|(identity, mut all)| (identity, all.remove(0)))
        .collect()
}

/// The records of earlier runs.
#[derive(Clone, Copy)]
pub(crate) struct KnownNames<'a> {
    pub(crate) logged: &'a BTreeMap<String, Graded>,
    /// Returns whether an old and a new upload of one student may be those of different groups.
    pub(crate) may_be_groups: &'a dyn Fn(&Origin, &Origin) -> bool,
}

impl<'a> KnownNames<'a> {
    /// Returns the records that a class continues under other names, by the new name.
    pub(crate) fn changed<'b>(
        self,
        class: impl Iterator<Item = (&'b String, &'b Origin)>,
    ) -> BTreeMap<String, &'a Graded> {
        let class = BTreeMap::from_iter(class);
        let missing = self.logged.values().filter(|old| !class.contains_key(&old.name));
        let missing = by_identity(missing.map(|old| (identity(&old.origin), old)));
        let people =
            BTreeSet::from_iter(class.values().flat_map(|origin| &origin.people).map(|one| &one.name));

        // Canvas files a group's upload under one member. If the old group still exists, that member has changed groups.
        let has_moved = |old: &Origin, new: &Origin| {
            let exists = old.people.iter().any(|person| people.contains(&person.name));
            old.attachment != new.attachment && exists || (self.may_be_groups)(old, new)
        };
        let unknown = class.iter().filter(|(name, _)| !self.logged.contains_key(**name));
        let pairs = by_identity(unknown.map(|new| (identity(new.1), new)))
            .into_iter()
            .filter_map(|(identity, new)| Some((new, *missing.get(&identity)?)));
        pairs
            .filter(|((_, origin), old)| !has_moved(&old.origin, origin))
            .map(|((name, _), old)| ((*name).clone(), old))
            .collect()
    }

    /// Gives the submissions of a download their earlier names.
    pub(crate) fn keep(self, class: &mut [Submission]) {
        let changed = self.changed(class.iter().map(|one| (&one.name, &one.origin)));
        for new in class.iter_mut() {
            if let Some(old) = changed.get(&new.name) {
                new.rename(&old.name, &old.origin);
            }
        }
        class.sort_by(|a, b| a.name.cmp(&b.name));
    }
}
