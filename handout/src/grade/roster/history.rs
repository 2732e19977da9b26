//! Tells the grader's own grades on the platform from those that somebody else has written.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::table::number;
use super::{Roster, column};
use crate::grade::store::grades::cents;

/// See the module. Students are named by their keys, and equal numbers have equal texts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct History {
    /// The grades that the platform may have from the grader, the oldest first: the one that it was last seen with, and all later ones.
    pub(crate) written: BTreeMap<String, Vec<String>>,
    /// The grades in the newest export. One that the platform has rounded stands here as it was written.
    pub(crate) platform: BTreeMap<String, String>,
    /// The hashes of the grades of all exports. One that comes again is not the newest.
    pub(crate) exports: BTreeSet<String>,
}

/// Returns the same text for each spelling of a grade.
pub(crate) fn normal(cell: &str) -> String {
    number(cell).map_or_else(|| cell.trim().to_owned(), |points| cents(points).to_string())
}

impl History {
    /// Returns a student's grade on the platform, unless the grader wrote it.
    pub(crate) fn foreign(&self, student: &str) -> Option<&String> {
        self.platform
            .get(student)
            .filter(|grade| self.written.get(student).is_none_or(|own| !own.contains(grade)))
    }

    pub(crate) fn last_written(&self, student: &str) -> Option<&String> {
        self.written.get(student)?.last()
    }

    pub(crate) fn note_written(&mut self, student: String, grade: String) {
        let own = self.written.entry(student).or_default();
        own.retain(|other| *other != grade);
        own.push(grade);
    }
}

impl Roster {
    /// Returns the cells of the grades, by key; `None` for an empty one. Blackboard's `Needs Grading` hides a grade.
    pub(crate) fn cells(&self) -> BTreeMap<String, Option<&str>> {
        let cells =
            self.table.enrolled().map(|row| (self.key(row), self.table.rows[row][self.column].trim()));
        let shown = cells.filter(|(_, cell)| !self.is_new_column && !column::awaits_grade(cell));
        shown.map(|(key, cell)| (key, Some(cell).filter(|cell| !column::is_blank(cell)))).collect()
    }

    /// Returns the grade in a row of the export, if it has one.
    pub(crate) fn exported_grade(&self, row: usize) -> Option<String> {
        Some(&self.table.rows[row][self.column])
            .filter(|cell| !column::is_blank(cell))
            .map(|cell| normal(cell))
    }

    /// Takes the grades of the export for those that the platform has, unless it is an older one.
    pub(crate) fn note_platform_grades(&mut self) {
        let mut history = std::mem::take(&mut self.kept.history);
        let cells = self.cells();
        let filled =
            BTreeMap::from_iter(cells.iter().filter_map(|(key, cell)| Some((key, normal((*cell)?)))));
        let is_new = history.exports.insert(format::hash(json!(filled).to_string().as_bytes()));

        // Moodle can be set to show fewer decimals than it has.
        let decimals =
            cells.values().flatten().filter_map(|cell| Some(cell.split_once(['.', ','])?.1.len())).max();
        let half_step = 0.5 / 10_f64.powi(decimals.unwrap_or(0).min(2) as i32) + 1e-9;
        let is_rounded = |own: &str, cell: &str| {
            number(own).zip(number(cell)).is_some_and(|(own, cell)| (own - cell).abs() <= half_step)
        };

        for (key, cell) in cells {
            // An older export cannot show that somebody's grade is gone.
            if !is_new && history.foreign(&key).is_some() {
                continue;
            }
            let Some(cell) = cell else {
                history.platform.remove(&key);
                continue;
            };

            let own = history.written.entry(key.clone()).or_default();
            let seen = own
                .iter()
                .position(|own| *own == normal(cell))
                .or_else(|| own.iter().position(|own| is_rounded(own, cell)));
            history.platform.insert(key, seen.map_or(normal(cell), |at| own[at].clone()));
            own.drain(..seen.unwrap_or(0));
        }
        self.kept.history = history;
    }
}
