//! Remembers the gradebooks that were written, to tell the grader's own grades in a fresh export from those of a person.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::table::number;
use crate::grade::store::grades::cents;

/// The filled cells of the gradebook's column, by student. Equal numbers have equal texts.
pub(super) type Cells = BTreeMap<String, String>;

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct History {
    /// The heading of the filled column.
    pub(super) heading: String,
    /// The grades that each gradebook had from the grader, the oldest first.
    books: Vec<Cells>,
    /// All cells of the last gradebook. Older folders lack them.
    pub(super) shown: Option<Cells>,
    /// The cells of the last export that were found to be replaceable.
    replaceable: Cells,
    /// The last grade that a person gave each student, until its cell is emptied.
    #[serde(default)]
    typed: Cells,
    /// The hashes of the cells of all exports. An empty cell in one that comes again was not emptied by a person.
    #[serde(default)]
    exports: BTreeSet<String>,
    /// The platform's last deduction from each student's grade.
    #[serde(default)]
    deductions: BTreeMap<String, Deduction>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Deduction {
    imported: String,
    exported: String,
    /// The student's upload at the time of the export. Older folders lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    upload: Option<String>,
}

/// A student's cell in an export.
pub(super) struct Exported {
    pub(super) student: String,
    pub(super) grade: String,
    /// Identifies the student's latest upload.
    pub(super) upload: String,
    /// Whether the export is new. An earlier run's may be older than the upload.
    pub(super) is_new: bool,
}

fn hash(cells: &Cells) -> String {
    format::hash(serde_json::json!(cells).to_string().as_bytes())
}

impl History {
    /// Returns the cells of an export that the grader may replace.
    pub(super) fn own(&self, export: &Cells) -> Cells {
        let agreement =
            |book: &Cells| export.iter().filter(|(key, cell)| book.get(*key) == Some(cell)).count();
        let shows = |book: &Cells, other: &Cells| {
            export.iter().any(|(key, cell)| book.get(key) == Some(cell) && other.get(key) != Some(cell))
        };
        // One cell does not show that an older gradebook was imported: a person may have taken a penalty back.
        let imported = self.books.iter().rev().reduce(|newer, older| {
            if agreement(older) > agreement(newer) + 1 && !shows(newer, older) { older } else { newer }
        });
        // An import since the last export has replaced all of its cells.
        let is_imported = |(key, cell)| {
            self.replaceable.get(key) != Some(cell)
                && imported.is_some_and(|book| book.get(key) == Some(cell))
        };
        let known =
            [imported, self.books.last(), (!export.iter().any(is_imported)).then_some(&self.replaceable)];
        let mut own = export.clone();
        own.retain(|key, cell| known.iter().flatten().any(|cells| cells.get(key) == Some(cell)));
        own
    }

    /// Returns the grades that a person gave in earlier exports, and that this one may lack because it is older or shows only other `students`.
    pub(super) fn undone(&self, students: &BTreeSet<String>, export: &Cells) -> Cells {
        let (own, is_repeated) = (self.own(export), self.exports.contains(&hash(export)));
        let mut undone = self.typed.clone();
        undone.retain(|key, typed| {
            export.get(key) != Some(typed)
                && (is_repeated || own.contains_key(key) || !students.contains(key))
        });
        undone
    }

    /// Returns the grades that the gradebooks gave a student, the oldest first.
    pub(super) fn all(&self, student: &str) -> impl Iterator<Item = &String> {
        self.books.iter().filter_map(move |book| book.get(student))
    }

    /// Returns whether any gradebook gave a student this grade.
    pub(super) fn has(&self, student: &str, grade: &String) -> bool {
        self.all(student).any(|written| written == grade)
    }

    /// Forgets the permission to replace cells that no gradebook has written.
    pub(super) fn replace_only_own(&mut self) {
        let mut replaceable = std::mem::take(&mut self.replaceable);
        replaceable.retain(|student, grade| self.has(student, grade));
        self.replaceable = replaceable;
    }

    /// Returns the last grade that the grader gave a student.
    pub(super) fn last(&self, student: &str) -> Option<&String> {
        self.books.last()?.get(student)
    }

    /// Returns the imported grade that a late student's lower one stands for. The first lower grade after a late upload is taken for a
    /// deduction, and a later one only if it deducts as much from a newer grade. Any other may be a person's. A cell that `is_own` shows a
    /// grade without any deduction.
    pub(super) fn before_deduction(&mut self, cell: &Exported, is_own: bool) -> Option<String> {
        let (student, exported) = (&*cell.student, &cell.grade);
        let last = self.last(student)?;
        let known = self.deductions.get(student);
        let is_older = |known: &Deduction| {
            known.upload.as_ref().is_some_and(|upload| *upload != cell.upload)
                && self.has(student, &known.imported)
        };

        let imported = match known {
            Some(known) if known.exported == *exported => &known.imported,
            // An older grade that comes back after an import is a deduction that happens to equal it.
            known if is_own && (known.is_none() || number(last) <= number(exported)) => exported,
            // The platform deducts from the grade that it has as soon as the upload arrives.
            Some(known) if known.imported == known.exported && is_older(known) => {
                [last, &known.imported].into_iter().find(|grade| number(grade) > number(exported))?
            }
            Some(known) if known.imported != known.exported => {
                self.with_same_deduction(student, known, exported)?
            }
            None if number(last) > number(exported) => last,
            _ => return None,
        };

        let imported = imported.clone();
        let upload = known.filter(|_| !cell.is_new).map_or(Some(cell.upload.clone()), |it| it.upload.clone());
        let deduction = Deduction { imported: imported.clone(), exported: exported.clone(), upload };
        self.deductions.insert(student.to_owned(), deduction);
        if imported == *exported {
            return None;
        }

        // Before the policy was declared, the cell was taken for a person's.
        self.typed.retain(|other, typed| other != student || typed != exported);
        Some(imported)
    }

    /// Returns the written grade that has lost as much as an earlier one. It is not known which gradebooks were imported, so any may be.
    fn with_same_deduction(&self, student: &str, known: &Deduction, exported: &str) -> Option<&String> {
        let written = Vec::from_iter(self.all(student));
        let loss = |written: &str, exported: &str| Some(cents(number(written)? - number(exported)?));

        let fits = |grade: &&String| {
            let own = loss(grade, exported).filter(|points| *points > 0.0);
            own.is_some() && written.iter().any(|earlier| loss(earlier, &known.exported) == own)
        };
        written.iter().copied().rfind(fits)
    }

    /// Notes the grade of a student who is not late. If it is a person's, it is not taken for a deduction after a late upload.
    pub(super) fn note_undeducted(&mut self, cell: Exported) {
        let deduction =
            Deduction { imported: cell.grade.clone(), exported: cell.grade, upload: Some(cell.upload) };
        self.deductions.insert(cell.student, deduction);
    }

    /// Adds the grades that were decided for an export with these students. Those that are `held_back` were not written.
    pub(super) fn add(
        &mut self,
        heading: &str,
        students: &BTreeSet<String>,
        mut export: Cells,
        mut written: Cells,
        held_back: &BTreeSet<String>,
    ) {
        let (own, undone) = (self.own(&export), self.undone(students, &export));
        self.typed.retain(|key, typed| {
            undone.contains_key(key) || export.get(key) == Some(typed) && !written.contains_key(key)
        });
        let is_new = self.exports.insert(hash(&export));
        for (key, cell) in &export {
            let is_changed = is_new && self.replaceable.get(key).is_some_and(|before| before != cell);
            if !own.contains_key(key) && !written.contains_key(key) && (is_changed || !self.has(key, cell)) {
                self.typed.entry(key.clone()).or_insert_with(|| cell.clone());
            }
        }
        export.retain(|key, _| own.contains_key(key) || written.contains_key(key));
        self.replaceable = export;
        heading.clone_into(&mut self.heading);
        let mut book = self.books.last().cloned().unwrap_or_default();
        written.retain(|key, _| !held_back.contains(key));
        book.extend(written);
        self.books.retain(|other| *other != book);
        self.books.push(book);
    }
}
