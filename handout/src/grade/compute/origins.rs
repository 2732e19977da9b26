//! Completes the names in a download with what only the roster and the other uploads tell about them.

use std::collections::{BTreeMap, BTreeSet};

use crate::grade::intake::origin::{Origin, Person};
use crate::grade::roster::Roster;
use crate::grade::store::uploads::{Upload, Uploads};

/// Returns one origin for each upload.
pub(super) fn all(uploads: &Uploads, roster: Option<&Roster>) -> Vec<Origin> {
    // In Moodle, the number of a group may be that of a participant too.
    let participant = |person: &Person| {
        person.moodle.filter(|_| roster.is_none_or(|roster| !roster.people().is_team(person)))
    };
    let mut names_in_moodle = BTreeMap::<u64, BTreeSet<&String>>::new();
    let mut owners_of_clones = BTreeMap::new();
    for Upload { name, origin, .. } in &uploads.all {
        for person in &origin.people {
            participant(person)
                .into_iter()
                .for_each(|number| names_in_moodle.entry(number).or_default().extend(person.names()));
            owners_of_clones.extend(origin.commit.as_ref().map(|_| (name, &origin.people)));
        }
    }

    let complete = |upload: &Upload| {
        let mut origin = upload.origin.clone();
        // The login in a clone's name shows only beside those of the class.
        if let Some(people) = owners_of_clones.get(&upload.name).filter(|_| origin.people.is_empty()) {
            origin.people.clone_from(people);
        }
        for person in &mut origin.people {
            let names = participant(person).into_iter().flat_map(|number| &names_in_moodle[&number]);
            person
                .former_names
                .extend(names.filter(|name| ***name != person.name).map(|name| (*name).clone()));
        }
        roster.into_iter().for_each(|roster| roster.people().choose_reading(&mut origin));
        origin
    };
    uploads.all.iter().map(complete).collect()
}
