//! Reads what the last run of an earlier release reported. A report that is missing or was edited only tells less.

use std::collections::BTreeMap;
use std::path::Path;

use crate::grade::compute::students::Students;
use crate::grade::folder::RESULTS;
use crate::grade::report::summary::{LastGrade, LastGrades};
use crate::grade::store::grades::{Graded, cents};
use crate::grade::store::uploads::Uploads;

/// See the module.
pub(super) struct Reports {
    /// The rows of `students.csv`, which begins with the roster's students in their order.
    pub(super) students: Vec<Line>,
    /// The points of each submission, with its marks.
    points: BTreeMap<String, f64>,
}

pub(super) struct Line {
    pub(super) submission: String,
    pub(super) points: Option<f64>,
    pub(super) flags: String,
}

impl Reports {
    pub(super) fn read(old: &Path) -> Self {
        let line = |cells: csv::StringRecord| Line {
            submission: cells.get(1).unwrap_or_default().to_owned(),
            points: cells.get(2).and_then(|cell| cell.parse().ok()),
            flags: cells.get(7).unwrap_or_default().to_owned(),
        };
        let table = csv::Reader::from_path(old.join("students.csv"));
        let students = table.into_iter().flat_map(|table| table.into_records().flatten()).map(line).collect();

        let results = host::read_lossy(old.join(RESULTS)).unwrap_or_default();
        let graded = results.lines().filter_map(|line| serde_json::from_str::<Graded>(line).ok());
        Self { students, points: graded.map(|graded| (graded.name.clone(), graded.earned())).collect() }
    }

    /// Returns the row of a student.
    pub(super) fn of(&self, students: &Students, at: usize) -> Option<&Line> {
        let student = &students.all[at];
        match student.row {
            Some(_) => self.students.get(at).filter(|_| !student.has_left),
            None => self.students.iter().find(|line| line.submission == student.name),
        }
    }

    /// Returns the grades, which had this scale.
    pub(super) fn grades(&self, uploads: &Uploads, students: &Students, scale: f64) -> LastGrades {
        let mut grades = LastGrades::new();
        for (at, student) in students.all.iter().enumerate().filter(|(_, student)| !student.has_left) {
            let line = self.of(students, at);
            let names = line
                .map(|line| &line.submission)
                .into_iter()
                .chain(student.uploads.iter().map(|at| &uploads.all[*at].name));
            let of_submission = names.take(1).find_map(|name| self.points.get(name).copied());

            if student.row.is_some() || of_submission.is_some() {
                let points = line.and_then(|line| line.points).or(of_submission).unwrap_or(0.0);
                grades.insert(
                    student.key.clone(),
                    LastGrade { name: student.name.clone(), grade: cents(points * scale) },
                );
            }
        }
        grades
    }
}
