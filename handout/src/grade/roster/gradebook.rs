//! The file to import: this assignment's grades, for the students whose grade is the grader's to give and is not in doubt.

use std::collections::BTreeMap;

use anyhow::Result;

use super::history::History;
use super::importer::Importer;
use super::table::{Role, Table};
use super::{Roster, column, normal};
use crate::grade::store::grades::cents;

/// See the module.
#[derive(Debug)]
pub(crate) struct Gradebook {
    pub(crate) csv: String,
    /// The filled column, in words.
    pub(crate) column: String,
    /// The headings of the other columns that have a meaning.
    pub(crate) read: Vec<String>,
    /// The headings of those that are taken from an earlier roster.
    pub(crate) restored: Vec<String>,
    pub(crate) problems: Vec<String>,
    /// The rows that the platform would not import, with the reasons.
    pub(crate) skipped: BTreeMap<usize, &'static str>,
    /// The grades by row, also of the rows that are left out. All other reports take their grades from here.
    pub(crate) grades: BTreeMap<usize, String>,
    /// The rows of the roster that the file lacks.
    pub(crate) left_out: BTreeMap<usize, LeftOut>,
    pub(super) history: History,
}

/// The reason why a student is not in the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LeftOut {
    #[error("flagged for review")]
    Flagged,
    #[error("the scale is flagged for review")]
    UnknownScale,
    #[error("the platform's {0} stays")]
    OnPlatform(String),
    #[error("imported already")]
    Imported,
}

impl LeftOut {
    pub(crate) fn is_in_doubt(&self) -> bool {
        matches!(self, Self::Flagged | Self::UnknownScale)
    }
}

impl Roster {
    /// Makes the gradebook from the points of some rows. `all` is the maximum of the tests. The rows in `held_back` are not imported,
    /// nor are those with a problem, unless it `is_settled`.
    pub(crate) fn fill(
        &self,
        points: &BTreeMap<usize, f64>,
        all: f64,
        held_back: &BTreeMap<usize, LeftOut>,
        is_settled: impl Fn(&str) -> bool,
    ) -> Result<Gradebook> {
        let (table, column) = (self.filled(points, all), self.column);
        let importer = Importer::of(&table);
        let students = Vec::from_iter(self.table.students());
        let graded = students.iter().filter(|row| !column::is_blank(&table.rows[**row][column]));
        let grades = BTreeMap::from_iter(graded.map(|row| (*row, normal(&table.rows[*row][column]))));

        let other_maximum = self.stated_maximum.filter(|stated| *stated != all && self.kept.out_of.is_none());
        let scale_problem = other_maximum.map(|stated| {
            format!("the roster's maximum is {stated} and the tests have {all} points; `--out-of {stated}` scales them, `--out-of {all}` keeps them")
        });
        let is_scale_open = scale_problem.as_ref().is_some_and(|problem| !is_settled(problem));
        let problems = [self.question.clone(), scale_problem, importer.refusal(&table, column)];
        let skip = |row: &usize| Some((*row, importer.skips(&table, *row, column, self.stated_maximum)?));
        let skipped = BTreeMap::from_iter(points.keys().filter_map(skip));

        // A person's grade remains theirs while the computed points happen to equal it.
        let is_decided = |row: &usize| {
            let is_theirs =
                !self.own.contains_key(&self.key(*row)) && self.grade(*row).as_ref() == grades.get(row);
            points.contains_key(row) && !is_theirs
        };
        let mut left_out = held_back.clone();
        for row in students.iter().filter(|row| !held_back.contains_key(row)) {
            if !is_decided(row) {
                left_out.insert(*row, grades.get(row).cloned().map_or(LeftOut::Flagged, LeftOut::OnPlatform));
            } else if skipped.get(row).is_some_and(|why| !is_settled(why)) {
                left_out.insert(*row, LeftOut::Flagged);
            } else if is_scale_open {
                left_out.insert(*row, LeftOut::UnknownScale);
            } else if self.is_kept && self.grade(*row).as_ref() == grades.get(row) {
                // Importing it again could only undo a later edit.
                left_out.insert(*row, LeftOut::Imported);
            }
        }

        let by_key = |(row, grade): (&usize, &String)| (self.key(*row), grade.clone());
        let decided = grades.iter().filter(|(row, _)| is_decided(row)).map(by_key).collect();
        let mut history = self.history_with(decided, &left_out.keys().map(|row| self.key(*row)).collect());
        history.shown = Some(grades.iter().map(by_key).collect());

        let is_imported = |row: &usize| {
            table.is_points_possible(*row) || grades.contains_key(row) && !left_out.contains_key(row)
        };
        let rows = Vec::from_iter((0..table.rows.len()).filter(is_imported));
        let headings = table.header.iter().zip(&table.roles);
        let read = headings.filter(|(_, role)| !matches!(role, Role::Other | Role::Grade));
        Ok(Gradebook {
            csv: importer.file(&table, &rows, column)?,
            column: format!(
                "{}column `{}`",
                if self.is_new_column { "new " } else { "" },
                table.header[column]
            ),
            read: read.map(|(heading, _)| heading.clone()).collect(),
            restored: self.kept.added.headings.values().cloned().collect(),
            problems: problems.into_iter().flatten().collect(),
            skipped,
            grades,
            left_out,
            history,
        })
    }

    /// Returns the whole roster with every grade: the points of some rows, and what the platform has for the others.
    fn filled(&self, points: &BTreeMap<usize, f64>, all: f64) -> Table {
        let (mut table, column) = (self.table.clone(), self.column);
        let decimal = if table.delimiter == b';' { "," } else { "." };
        let cell = |points: f64| cents(points).to_string().replace('.', decimal);

        let maxima = (0..table.rows.len()).find(|row| table.is_points_possible(*row));
        if let Some(row) = maxima.filter(|_| self.stated_maximum.is_none()) {
            table.rows[row][column] = cell(self.kept.out_of.unwrap_or(all));
        }

        for row in self.table.students() {
            let undone =
                self.undone_grade(row).filter(|_| self.is_ungraded(row) || self.own_grade(row).is_some());
            if let Some(grade) = undone.or(self.deducted.get(&row)) {
                table.rows[row][column].clone_from(grade);
            }
        }
        for (row, points) in points {
            table.rows[*row][column] = cell(points * self.scale(all));
        }
        table
    }
}
