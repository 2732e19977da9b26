//! Computes the grades, as a pure function of the uploads, the results, the roster and the marks. Nothing here changes a file.
//!
//! | Step | Module |
//! |---|---|
//! | the names of the uploads | `origins`, `submissions` |
//! | which uploads are discarded | `discards` |
//! | whose each upload is | `students` |
//! | which students each mark names | `personal` |
//! | how late each upload is | `times` |
//! | which uploads may count | `candidates` |
//! | the best of those, after penalties and marks | `score` |
//! | what needs a person | `flags` |
//! | all of that for the class | `grades` |

pub(super) mod candidates;
mod discards;
pub(super) mod flags;
pub(super) mod grades;
mod origins;
mod personal;
pub(super) mod score;
pub(super) mod students;
mod submissions;
pub(super) mod times;

use std::collections::{BTreeMap, BTreeSet};

use crate::grade::marks::Marks;
use crate::grade::marks::late::{CLOSED, Extension, Lateness, Rules};
use crate::grade::roster::Roster;
use crate::grade::store::uploads::Uploads;
use personal::Personal;
use students::Students;

/// A class with everything that is known without test results. Uploads and students are positions in their lists.
#[derive(Debug)]
pub(crate) struct Cohort<'a> {
    pub(crate) uploads: &'a Uploads,
    pub(crate) roster: Option<&'a Roster>,
    pub(crate) marks: &'a Marks,
    pub(crate) students: Students,
    rules: Rules,
    /// The marks of each student.
    personal: Vec<Personal>,
    /// One for each upload.
    lateness: Vec<Lateness>,
    /// The uploads for which Moodle's worksheet shows a later one that no download has.
    outdated: BTreeSet<usize>,
    /// The mailed uploads that count, by the hash of the files as they came.
    mailed: BTreeMap<&'a str, BTreeSet<usize>>,
    /// The names in the marks that fit nothing, or too much. No grade is right until these are corrected.
    pub(crate) errors: Vec<String>,
}

impl<'a> Cohort<'a> {
    /// `marks` must have passed their [check](Marks::check).
    pub(crate) fn new(
        uploads: &'a Uploads,
        roster: Option<&'a Roster>,
        marks: &'a Marks,
    ) -> anyhow::Result<Self> {
        let mut errors = Vec::new();
        let students = Students::of(uploads, roster, marks, &mut errors);
        let personal = personal::all(marks, &students, roster, &mut errors);
        let times = times::all(uploads, &students, roster, marks, &mut errors);
        let rules = marks.late.clone().unwrap_or_default().rules()?;

        // An extension for one member covers the team.
        let extensions = |student: &usize| {
            let row = roster.zip(students.all[*student].row);
            let in_moodle = row.and_then(|(roster, row)| roster.extension(row)).map(Extension::Until);
            personal[*student].extensions.iter().cloned().chain(in_moodle)
        };
        let judge = |(times, sharers): (&Vec<_>, &BTreeSet<usize>)| {
            let unknown = |error| Lateness {
                days: [0, CLOSED],
                problem: Some(format!("{error:#}")),
                ..Lateness::default()
            };
            rules
                .lateness(times, &Vec::from_iter(sharers.iter().flat_map(extensions)))
                .unwrap_or_else(unknown)
        };
        let lateness = times.of_uploads.iter().zip(&students.sharers).map(judge).collect();

        let mut mailed = BTreeMap::<_, BTreeSet<_>>::new();
        for at in students.all.iter().flat_map(|student| &student.uploads) {
            uploads.all[*at]
                .mail
                .iter()
                .for_each(|mail| mailed.entry(&*mail.hash).or_default().extend([*at]));
        }
        Ok(Self {
            mailed,
            uploads,
            roster,
            marks,
            students,
            rules,
            personal,
            lateness,
            outdated: times.outdated,
            errors,
        })
    }
}
