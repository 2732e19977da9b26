//! Lists the grades that a run changes. Whatever the cause is (an upload, a test, a mark, the roster), the change shows here.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::console::listed;
use crate::grade::review::student::Student;
use crate::grade::roster::Roster;
use crate::grade::store::class::Class;
use crate::grade::store::log;

/// Returns a line for each grade that differs from the last reports, which must not have been replaced yet.
pub(super) fn find(class: &Class, students: &[Student], roster: Option<&Roster>, out: &Path) -> Vec<String> {
    let has_gradebook = roster.is_some_and(Roster::was_filled);
    let mut lines = if has_gradebook { Vec::new() } else { of_submissions(class, out) };

    for student in students {
        let Some((roster, row)) = roster.zip(student.row) else { continue };
        let old = roster.previous_grade(row, student.grade.as_ref());
        // The first gradebook fills every empty cell.
        if has_gradebook || old.is_some() {
            lines.extend(line(&student.name, old.as_ref(), student.grade.as_ref()));
        }
    }
    lines
}

fn of_submissions(class: &Class, out: &Path) -> Vec<String> {
    let mut folders = [out].into_iter().chain(class.earlier.iter().map(|earlier| &*earlier.folder));
    let last = folders.find_map(|folder| log::read(&folder.join(log::RESULTS)).ok());
    let Some((_, old)) = last.filter(|_| class.grading.shard.is_none()) else { return Vec::new() };

    let old = BTreeMap::from_iter(old.values().map(|one| (&one.name, one.earned().to_string())));
    let new = BTreeMap::from_iter(class.graded.iter().map(|one| (&one.name, one.earned().to_string())));
    let names = BTreeSet::from_iter(old.keys().chain(new.keys()));
    names.into_iter().filter_map(|name| line(name, old.get(name), new.get(name))).collect()
}

fn line(name: &str, old: Option<&String>, new: Option<&String>) -> Option<String> {
    let [before, after] = [old, new].map(|grade| grade.map_or("no grade", String::as_str));
    (old != new).then(|| format!("{}: {before} → {after}", listed([name])))
}
