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

/// Completes a download with what the records of earlier runs know about its authors.
pub(crate) fn keep_names(class: &mut [Submission], logged: &BTreeMap<String, Graded>) {
    let names = BTreeSet::from_iter(class.iter().map(|one| one.name.clone()));
    let missing = logged.values().filter(|old| !names.contains(&old.name));
    let missing = by_identity(missing.map(|old| (identity(&old.origin), old)));
    let people =
        BTreeSet::from_iter(class.iter().flat_map(|one| &one.origin.people).map(|one| one.name.clone()));

    for new in class.iter_mut() {
        // The login in a clone's name shows only beside those of the class.
        if let Some(old) = logged.get(&new.name) {
            new.keep_authors(&old.origin);
        }
    }

    let unknown = class.iter_mut().filter(|new| !logged.contains_key(&new.name));
    for (identity, new) in by_identity(unknown.map(|new| (identity(&new.origin), new))) {
        let Some(old) = missing.get(&identity) else { continue };
        // Canvas files a group's upload under one member. If the old group still exists, that member has changed groups.
        let has_moved = old.origin.attachment != new.origin.attachment
            && old.origin.people.iter().any(|person| people.contains(&person.name));
        if !has_moved {
            new.rename(&old.name, &old.origin);
        }
    }
    class.sort_by(|a, b| a.name.cmp(&b.name));
}
