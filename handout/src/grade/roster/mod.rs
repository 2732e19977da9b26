//! The roster of a class: the latest export, with the columns and the students that only earlier ones had.

pub(super) mod added;
mod column;
mod gradebook;
pub(super) mod history;
pub(super) mod identity;
mod importer;
pub(super) mod index;
pub(super) mod kept;
pub(super) mod table;

use std::collections::BTreeMap;

use anyhow::Result;

use crate::grade::intake::dates::{self, Written};
use crate::grade::marks::late::Time;
use column::Column;
use identity::People;
use importer::Importer;
use index::Index;
use kept::Kept;
use table::{Role, Table, number};

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Roster {
    pub(crate) kept: Kept,
    pub(crate) table: Table,
    pub(crate) index: Index,
    importer: Importer,
    /// The keys of the rows that earlier rosters had, too.
    keys: BTreeMap<usize, String>,
    /// The column for the grades.
    column: usize,
    is_new_column: bool,
    /// The reason to doubt that a new column is meant.
    question: Option<String>,
}

/// Returns the cell that states the maximum of a column.
fn maximum_cell(table: &Table, column: usize) -> Option<&str> {
    match (0..table.rows.len()).find(|row| table.is_points_possible(*row)) {
        Some(row) => Some(&*table.rows[row][column]).filter(|cell| !column::is_blank(cell)),
        None => table.enrolled().find_map(|row| table.cells(row, Role::Maximum).next()),
    }
}

fn stated_maximum(table: &Table, column: usize) -> Option<f64> {
    let stated = maximum_cell(table, column).and_then(number);
    stated.or_else(|| column::assignment(&table.header[column])?.1).filter(|most| *most > 0.0)
}

impl Roster {
    /// Parses a roster. `named` is the setting `column`.
    pub(crate) fn new(mut kept: Kept, named: Option<&str>) -> Result<Self> {
        let mut table = Table::parse(&kept.text)?;
        let keys = kept.added.restore(&mut table);
        let importer = Importer::of(&table);

        let (found, question) = match kept.choose_column(&table, named)? {
            Column::At(at) => (Some(at), None),
            Column::New(question) => (None, question),
        };
        let column = found.unwrap_or(table.header.len());
        if found.is_none() {
            table.header.push(importer.heading(named.unwrap_or("Points")));
            table.roles.push(Role::Grade);
            table.rows.iter_mut().for_each(|row| row.push(String::new()));
        }
        // Gradescope's export of a whole course has such a column for each assignment.
        if let Some(at) = table.column(&format!("{} - Lateness (H:M:S)", table.header[column])) {
            table.roles[at] = Role::Lateness;
        }
        importer.restore(&mut table);

        kept.maximum = stated_maximum(&table, column).or(kept.maximum);
        if found.is_some() || kept.heading.is_none() {
            kept.heading = Some(table.header[column].clone());
        }
        Ok(Self {
            kept,
            index: Index::new(&table),
            table,
            importer,
            keys,
            column,
            is_new_column: found.is_none(),
            question,
        })
    }

    pub(crate) fn people(&self) -> People<'_> {
        People { table: &self.table, index: &self.index }
    }

    /// Returns a name of a row that is the same in the next export.
    pub(crate) fn key(&self, row: usize) -> String {
        self.keys.get(&row).cloned().unwrap_or_else(|| added::first_id(&self.table, row))
    }

    /// Returns a name by which `marks.toml` can refer to a row.
    pub(crate) fn identifier(&self, row: usize) -> String {
        let mut all =
            Vec::from_iter(self.table.cells(row, Role::Id).map(str::to_owned).chain(self.table.name(row)));
        all.retain(|name| self.index.any(name).is_some_and(|hit| hit.rows == [row].into()));
        // A login is easier to check than a number.
        let best =
            all.into_iter().min_by_key(|name| number(name).is_some() || name.starts_with("Participant"));
        best.unwrap_or_else(|| self.table.student(row))
    }

    pub(crate) fn is_excused(&self, row: usize) -> bool {
        column::is_excused(&self.table.rows[row][self.column])
    }

    /// Returns the state of a row's submission by Moodle's worksheet, such as `Draft`.
    pub(crate) fn state(&self, row: usize) -> &str {
        self.status(row).split(" - ").next().unwrap_or_default()
    }

    fn status(&self, row: usize) -> &str {
        self.table.cells(row, Role::Status).next().unwrap_or_default()
    }

    /// Returns the end of an extension that was granted in Moodle.
    pub(crate) fn extension(&self, row: usize) -> Option<String> {
        let (_, until) = self.status(row).split_once("Extension granted until:")?;
        until.split(" - ").next().map(|until| until.trim().to_owned())
    }

    /// Returns whether a row says that its student has uploaded something.
    pub(crate) fn shows_upload(&self, row: usize) -> bool {
        ["Submitted", "Draft"].iter().any(|state| self.state(row).starts_with(state))
            || self.table.cells(row, Role::Submitted).any(|cell| Written::parse(cell).is_ok())
            || column::awaits_grade(&self.table.rows[row][self.column])
    }

    /// Returns the times in a row.
    pub(crate) fn times(&self, row: usize) -> Vec<Time> {
        let cells = |role| self.table.cells(row, role).map(str::to_owned);
        let mut times = Vec::from_iter(cells(Role::DaysLate).map(Time::Days));
        times.extend(cells(Role::Lateness).map(Time::Lateness));
        times.extend(cells(Role::Submitted).map(Time::At));

        let delay =
            dates::moodle_delay(self.status(row)).map(|delay| Time::Delay(delay, self.extension(row)));
        times.extend(delay.or(self.state(row).starts_with("Submitted").then_some(Time::Punctual)));
        times.extend(cells(Role::Modified).map(Time::Modified));

        if times.is_empty() && self.table.roles.contains(&Role::DaysLate) {
            times.push(Time::Blank);
        }
        times
    }
}
