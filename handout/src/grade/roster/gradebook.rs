//! The file to import: this assignment's column, with the rows that have a grade to write.

use std::collections::BTreeMap;

use anyhow::Result;

use super::Roster;
use super::table::Role;
use crate::console::listed;
use crate::grade::store::grades::cents;

impl Roster {
    /// Returns the file with some grades, by row. `most` is the maximum of a column that states none.
    pub(crate) fn gradebook(&self, grades: &BTreeMap<usize, f64>, most: f64) -> Result<String> {
        let mut table = self.table.clone();
        let decimal = if table.delimiter == b';' { "," } else { "." };
        let cell = |points: f64| cents(points).to_string().replace('.', decimal);

        let maxima = (0..table.rows.len()).find(|row| table.is_points_possible(*row));
        if let Some(row) = maxima.filter(|row| table.rows[*row][self.column].trim().is_empty()) {
            table.rows[row][self.column] = cell(most);
        }
        for (row, grade) in grades {
            table.rows[*row][self.column] = cell(*grade);
        }

        let rows = Vec::from_iter(maxima.into_iter().chain(grades.keys().copied()));
        self.importer.file(&table, &rows, self.column)
    }

    /// Returns the reasons why the export was not read in full, or why the platform may not take the file as it is meant.
    pub(crate) fn problems(&self) -> impl Iterator<Item = String> {
        let refusal = self.importer.refusal(&self.table, self.column);
        self.table.problems.iter().cloned().chain(self.question.clone()).chain(refusal)
    }

    /// Returns the reason why the platform would skip a row with this grade.
    pub(crate) fn skips(&self, row: usize, grade: f64) -> Option<&'static str> {
        let is_above = self.kept.maximum.is_some_and(|most| grade > most);
        self.importer.skips(&self.table, row, is_above)
    }

    /// Returns the column for the grades, in words.
    pub(crate) fn filled_column(&self) -> String {
        format!("{}column `{}`", if self.is_new_column { "new " } else { "" }, self.table.header[self.column])
    }

    /// Returns the other columns that have a meaning, in words.
    pub(crate) fn read_columns(&self) -> String {
        let headings = self.table.header.iter().zip(&self.table.roles);
        listed(
            headings
                .filter(|(_, role)| !matches!(role, Role::Other | Role::Grade))
                .map(|(heading, _)| heading),
        )
    }
}
