//! Finds the marks that name each student. A student's name means that student, and a team's name all its members.

use super::students::{Set, Students};
use crate::grade::marks::Marks;
use crate::grade::marks::late::Extension;
use crate::grade::marks::typed::Typed;
use crate::grade::roster::Roster;
use crate::grade::roster::history::normal;

/// The marks of one student. Numbers are positions among the tables of a kind.
#[derive(Clone, Debug, Default)]
pub(super) struct Personal {
    pub(super) extensions: Vec<Extension>,
    pub(super) waive: Set,
    pub(super) adjust: Set,
    /// Of several totals, the last counts.
    pub(super) total: Option<usize>,
    pub(super) comment: Set,
    /// The grades on the platform that the computed one may replace.
    pub(super) overwrites: Vec<String>,
}

impl Personal {
    /// Returns what feedback for both students may show: the marks that both have, and the comments for either.
    pub(super) fn shared_with(self, other: &Self) -> Self {
        Self {
            waive: &self.waive & &other.waive,
            adjust: &self.adjust & &other.adjust,
            total: self.total.filter(|_| self.total == other.total),
            comment: &self.comment | &other.comment,
            ..Self::default()
        }
    }
}

/// Returns the marks of each student.
pub(super) fn all(
    marks: &Marks,
    students: &Students,
    roster: Option<&Roster>,
    errors: &mut Vec<String>,
) -> Vec<Personal> {
    let mut all = vec![Personal::default(); students.all.len()];
    let mut named = |table: &str, names: &[Typed]| {
        let each = names.iter().map(|name| students.named(name, roster));
        Set::from_iter(
            each.filter_map(|named| {
                named.map_err(|error| errors.push(format!("`[[{table}]]`: {error}"))).ok()
            })
            .flatten(),
        )
    };

    for mark in &marks.extension {
        let until = mark.until.as_ref().map(|until| Extension::Until(until.to_string()));
        let extension = mark.days.map(Extension::Days).or(until).unwrap_or(Extension::Unlimited);
        for student in named("extension", &mark.students) {
            all[student].extensions.push(extension.clone());
        }
    }
    for (at, mark) in marks.waive.iter().enumerate() {
        for student in
            mark.students.as_ref().map_or_else(|| (0..all.len()).collect(), |names| named("waive", names))
        {
            all[student].waive.insert(at);
        }
    }
    for (at, mark) in marks.adjust.iter().enumerate() {
        for student in named("adjust", &mark.students) {
            all[student].adjust.insert(at);
        }
    }
    for (at, mark) in marks.total.iter().enumerate() {
        for student in named("total", &mark.students) {
            all[student].total = Some(at);
        }
    }
    for (at, mark) in marks.comment.iter().enumerate() {
        for student in named("comment", &mark.students) {
            all[student].comment.insert(at);
        }
    }
    for mark in &marks.overwrite {
        for student in named("overwrite", &mark.students) {
            all[student].overwrites.push(normal(&mark.platform_grade));
        }
    }
    all
}
