//! Recognizes the platform's own late penalties in an export. Canvas imports a grade before its deduction, and exports it after.

use super::history::Exported;
use super::table::number;
use super::{Entry, Matches, Roster};
use crate::console::listed;
use crate::grade::marks::late::Time;
use crate::grade::store::grades::Graded;

impl Roster {
    /// Returns whether the platform calls a student's submission late.
    pub(crate) fn is_late(&self, row: usize, entry: &Entry, class: &[Graded]) -> bool {
        entry.candidates.iter().any(|at| class[*at].origin.late)
            || self.times(row).iter().any(|clue| matches!(clue.value, Time::Delay(..)))
    }

    /// Returns a row's grade after the platform's deduction, if these points were imported for it.
    pub(crate) fn after_deduction(&self, row: usize, imported: f64) -> Option<f64> {
        let cell = self.grade(row).filter(|cell| number(cell) == Some(imported))?;
        number(self.deducted.get(&row).unwrap_or(&cell))
    }

    /// Returns a late student's grade in the export, if it is lower than the imported one. A person may have lowered it, too.
    pub(crate) fn deducted_grade(&self, row: usize) -> Option<&str> {
        self.deducted.get(&row).map(String::as_str)
    }

    /// Returns that grade if it may stand for other points than these, which the platform then lacks.
    pub(crate) fn deduction_in_the_way(&self, row: usize, points: f64) -> Option<String> {
        let exported = self.deducted_grade(row)?;
        let key = self.key(row);
        let mut written = self.kept.history.as_ref()?.all(&key).filter_map(|grade| number(grade));
        written.any(|grade| grade != points && Some(grade) > number(exported)).then(|| exported.to_owned())
    }

    /// Returns the roster with the grades that were imported for late students, and a line for each deduction that this undoes.
    pub(crate) fn before_deductions(&self, matches: &Matches, class: &[Graded]) -> (Self, Vec<String>) {
        let mut roster = self.clone();
        let mut lines = Vec::new();

        for (row, entry) in &matches.entries {
            let Some((history, exported)) = roster.kept.history.as_mut().zip(self.grade(*row)) else {
                continue;
            };
            // Staff give 0 for other reasons, too.
            if number(&exported).is_none_or(|points| points <= 0.0) {
                continue;
            }

            let upload = entry.submission.map(|at| (class[at].uploaded(), class[at].origin.order()));
            let cell = Exported {
                student: self.key(*row),
                grade: exported.clone(),
                upload: serde_json::json!(upload).to_string(),
                is_new: self.is_new,
            };
            if !self.is_late(*row, entry, class) {
                history.note_undeducted(cell);
                continue;
            }

            let is_own = self.own_grade(*row).is_some();
            if let Some(imported) = history.before_deduction(&cell, is_own) {
                lines.push(format!("{}: {exported} instead of {imported}", listed([self.student(*row)])));
                roster.table.rows[*row][self.column] = imported;
                roster.deducted.insert(*row, exported);
            }
        }
        (roster.compared_with_history(), lines)
    }
}
