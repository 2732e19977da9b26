//! Restores what an export lacks: the columns that staff have added, such as `team`, and the students who have left, whose uploads
//! still count for their teams.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::importer::Importer;
use super::index::{Index, Key};
use super::table::{Role, Table, folded};
use super::{Roster, column};

/// The columns of IDs that name an upload. Staff move their cells between students to correct a match.
const HANDLES: [&str; 3] = ["github", "githubusername", "submission"];

/// The columns and the students of earlier rosters.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Added {
    /// The headings by position.
    pub(crate) headings: BTreeMap<usize, String>,
    students: Vec<Record>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Record {
    /// The student's [key](Roster::key).
    key: String,
    name: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    former_names: BTreeSet<String>,
    /// Both by [`folded`] heading.
    ids: BTreeMap<String, String>,
    cells: BTreeMap<String, String>,
}

impl Added {
    /// Returns what is to be restored in a `new` export.
    pub(super) fn after(roster: &Roster, new: &Table) -> Self {
        let old = &roster.table;
        let columns = || (0..old.header.len()).filter(|at| *at != roster.column);
        let lost = columns().filter(|at| is_added(old, *at, new));
        let headings = BTreeMap::from_iter(lost.map(|at| (at, old.header[at].clone())));

        // The export may have a column, but lack some of its students.
        let record = |row: usize| {
            let cells = columns().map(|at| (folded(&old.header[at]), old.rows[row][at].clone()));
            Record {
                key: roster.key(row),
                name: old.name(row),
                former_names: old.names(row).skip(1).collect(),
                ids: ids(old, row),
                cells: cells.collect(),
            }
        };
        Self { headings, students: old.students().map(record).collect() }
    }

    /// Inserts the columns and the former students into an export. A student who is new in it gets empty cells. Returns the earlier
    /// keys of its rows.
    pub(super) fn restore(&self, table: &mut Table) -> BTreeMap<usize, String> {
        let index = Index::new(table);
        let mut records = BTreeMap::new();
        for record in self.students.iter().rev() {
            let row = record.row(table, &index).unwrap_or_else(|| {
                let cells = table
                    .header
                    .iter()
                    .map(|heading| record.cells.get(&folded(heading)).cloned().unwrap_or_default());
                table.rows.push(cells.collect());
                table.rows.len() - 1
            });
            records.insert(row, record);
        }

        for (row, record) in &records {
            let names = record.name.iter().chain(&record.former_names);
            let former = names.filter(|name| table.name(*row).is_some_and(|own| own != **name));
            table.former_names.insert(*row, former.cloned().collect());
        }

        for (at, heading) in &self.headings {
            let at = table.header.len().min(*at);
            let role = match Role::of(heading) {
                Role::Status | Role::Modified => Role::Other,
                role => role,
            };
            table.header.insert(at, heading.clone());
            table.roles.insert(at, role);
            for (row, cells) in table.rows.iter_mut().enumerate() {
                let cell = records.get(&row).and_then(|record| record.cells.get(&folded(heading)));
                cells.insert(at, cell.cloned().unwrap_or_default());
            }
        }

        // A new student's first ID may be the key of another, from another system.
        let newcomers = table.students().filter(|row| !records.contains_key(row));
        let mut taken = BTreeSet::from_iter(newcomers.map(|row| first_id(table, row)));
        records.retain(|_, record| taken.insert(record.key.clone()));
        records.into_iter().map(|(row, record)| (row, record.key.clone())).collect()
    }
}

impl Record {
    /// Finds the student by an ID under the same heading; if the IDs disagree, by most of them and the name. Any other ID, the name
    /// or a handle counts only if those columns are missing, since it may be somebody else's.
    fn row(&self, table: &Table, index: &Index) -> Option<usize> {
        let only = |rows: Vec<usize>| (rows.len() == 1).then(|| rows[0]);
        let (handles, own): (BTreeMap<_, _>, BTreeMap<_, _>) =
            self.ids.iter().partition(|(heading, _)| HANDLES.contains(&heading.as_str()));

        let by_heading = Vec::from_iter(own.iter().filter_map(|(heading, id)| {
            let rows = index.get(Key::Id, id)?.rows.into_iter();
            only(rows.filter(|row| ids(table, *row).get(*heading) == Some(id)).collect())
        }));
        let support = |row: &usize| {
            let votes = by_heading.iter().filter(|other| *other == row).count();
            (votes + usize::from(table.name(*row) == self.name), first_id(table, *row) == self.key)
        };

        let by_any = |text: &String| {
            let row = only(Vec::from_iter(index.student(text)?.rows))?;
            let is_contradicted = ids(table, row).keys().any(|heading| own.contains_key(heading));
            (!is_contradicted).then_some(row)
        };
        let mut others = own.values().copied().chain(&self.name).chain(handles.into_values());
        by_heading.iter().copied().max_by_key(support).or_else(|| others.find_map(by_any))
    }
}

/// Returns the key that a student gets in their first roster.
pub(super) fn first_id(table: &Table, row: usize) -> String {
    table.cells(row, Role::Id).next().map_or_else(|| table.student(row), str::to_owned)
}

fn ids(table: &Table, row: usize) -> BTreeMap<String, String> {
    let columns = (0..table.header.len()).filter(|at| table.roles[*at] == Role::Id);
    let filled = columns.filter(|at| !column::is_blank(&table.rows[row][*at]));
    filled.map(|at| (folded(&table.header[at]), Key::Id.normal(&table.rows[row][at]))).collect()
}

/// Returns whether a column of the old roster is the staff's, and has no counterpart in the new one.
fn is_added(old: &Table, at: usize, new: &Table) -> bool {
    let heading = &old.header[at];
    let importer = Importer::of(old);
    if new.column(heading).is_some() || importer.own_headings().contains(&heading.as_str()) {
        return false;
    }

    match old.roles[at] {
        Role::Id => true,
        Role::Name | Role::FirstName | Role::LastName => new.students().all(|row| new.name(row).is_none()),
        role @ (Role::Team | Role::Group | Role::Submitted | Role::DaysLate | Role::Lateness) => {
            !new.roles.contains(&role)
        }
        Role::Status | Role::Modified | Role::Grade | Role::Maximum | Role::Other => false,
    }
}
