//! Finds the grades that fall although no newer upload that is on time, changed test or mark explains it.
//!
//! The folder keeps a baseline for each student: the last grade that needed no review, with the work and the tests that gave it. A
//! lower grade leaves the baseline as it is, so the flag lasts until it is reviewed or the points are back.
//!
//! Uploads and tests are compared with those of the baseline. For the marks, the class is graded once more with the last run's
//! `marks.toml`. If the grade falls there too, then the change of that file is not the cause.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::grade::marks::Applied;
use crate::grade::marks::late::Ruling;
use crate::grade::marks::names::Target;
use crate::grade::review::reason::{LATE_UPLOAD, Reason};
use crate::grade::review::student::Student;
use crate::grade::roster::{Entry, Matches, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, cents};

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Baselines {
    /// By [`key`].
    students: BTreeMap<String, Standing>,
    /// The work of all earlier runs.
    seen: BTreeSet<Work>,
    /// The last run's `marks.toml`.
    pub(crate) marks: String,
}

/// A grade, and what it was computed from.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Standing {
    /// The share of the maximum, so that a new scale does not count as a fall.
    share: f64,
    work: Option<Work>,
    /// The keys of the student's team in the roster.
    team: BTreeSet<String>,
    /// The fingerprints of the class's tests, and of those that the work ran on.
    tests: Vec<String>,
    /// The share that the tests alone gave.
    tested: f64,
    /// Whether it is the platform's grade from before the first gradebook.
    is_exported: bool,
    /// Whether `[[total]]` sets it.
    #[serde(skip)]
    is_set: bool,
    #[serde(skip)]
    may_be_late: bool,
    /// Whether an earlier version counts.
    #[serde(skip)]
    is_earlier: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Work {
    name: String,
    hash: String,
    /// Larger for later work, if the download tells.
    order: Option<i64>,
}

impl Work {
    fn of(graded: &Graded) -> Self {
        let (time, attachment) = graded.origin.order();
        let committed = graded.origin.commit.as_ref().map(|commit| commit.time);
        let order = committed.or(time).or(attachment.map(u64::cast_signed));
        Self { name: graded.name.clone(), hash: graded.hash.clone(), order }
    }
}

/// Returns the name under which a row's baseline is kept. Without a roster, that is the name of the submission.
pub(crate) fn key(roster: &Roster, row: usize) -> String {
    format!("row: {}", roster.key(row))
}

/// The computed grades of one run.
#[derive(Debug)]
pub(crate) struct Standings {
    students: BTreeMap<String, Standing>,
    maximum: f64,
}

impl Standings {
    pub(crate) fn of(
        class: &Class,
        matched: Option<(&Roster, &Matches)>,
        applied: &Applied,
        rulings: &[Ruling],
    ) -> Self {
        let all = class.points().max(f64::MIN_POSITIVE);
        let maximum = matched.map_or(all, |(roster, _)| roster.maximum(all));
        let scale = matched.map_or(1.0, |(roster, _)| roster.scale(all));
        let fingerprint = class.grading.fingerprint();

        let standing = |target: Target| {
            let plain = Standing { is_set: applied.totals.contains(&target), ..Standing::default() };
            match target {
                Target::Absent(row) => {
                    Standing { share: applied.awarded.get(&row).unwrap_or(&0.0) * scale / maximum, ..plain }
                }
                Target::Submission(at) => {
                    let graded = &class.graded[at];
                    Standing {
                        share: graded.earned() * scale / maximum,
                        work: Some(Work::of(graded)),
                        tests: vec![
                            fingerprint.clone(),
                            graded.carried.clone().unwrap_or(fingerprint.clone()),
                        ],
                        tested: graded.tested() / all,
                        may_be_late: rulings[at].may_be_late,
                        is_earlier: graded.versions.iter().any(|version| version.counts),
                        ..plain
                    }
                }
            }
        };

        let students = match matched {
            Some((roster, matches)) => {
                let team =
                    |row| roster.with_teams(&[row].into()).iter().map(|row| roster.key(*row)).collect();
                let of_row = |(row, entry): (&usize, &Entry)| {
                    (key(roster, *row), Standing { team: team(*row), ..standing(entry.target(*row)) })
                };
                matches.entries.iter().map(of_row).collect()
            }
            None => {
                let submissions = class.graded.iter().enumerate();
                submissions.map(|(at, one)| (one.name.clone(), standing(Target::Submission(at)))).collect()
            }
        };
        Self { students, maximum }
    }

    fn grade(&self, standing: &Standing) -> f64 {
        cents(standing.share * self.maximum)
    }
}

/// A grade that has fallen without an explanation, on the gradebook's scale.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fall {
    pub(crate) from: f64,
    to: f64,
    /// Both grades as shares of the maximum.
    shares: [f64; 2],
    cause: &'static str,
}

const EXPORTED: &str = "the roster had a higher grade in this column";

impl Fall {
    /// Returns whether the higher grade is one that the platform had before the first gradebook.
    pub(crate) fn is_from_export(&self) -> bool {
        self.cause == EXPORTED
    }

    pub(crate) fn reason(&self) -> Reason {
        let shares = format!("from {:.9} to {:.9}", self.shares[0], self.shares[1]);
        Reason::Fell { from: self.from.to_string(), to: self.to.to_string(), shares, cause: self.cause }
    }
}

impl Baselines {
    pub(crate) fn is_empty(&self) -> bool {
        self.students.is_empty()
    }

    /// Takes the grades that precede a first gradebook as baselines, for as long as the roster has them.
    pub(crate) fn add_exported(&mut self, (roster, matches): (&Roster, &Matches), all: f64) {
        for (row, entry) in &matches.entries {
            let key = key(roster, *row);
            if roster.was_filled() && self.students.get(&key).is_none_or(|old| !old.is_exported) {
                continue;
            }

            match roster.exported_share(*row, all).filter(|_| entry.submission.is_some()) {
                Some(share) => {
                    self.students.insert(key, Standing { share, is_exported: true, ..Standing::default() })
                }
                None => self.students.remove(&key),
            };
        }
    }

    /// Returns the falls by [`key`]. `with_old_marks` has the grades that the last run's marks give now, if the file has changed.
    pub(crate) fn falls(
        &self,
        now: &Standings,
        with_old_marks: Option<&Standings>,
    ) -> BTreeMap<String, Fall> {
        let mut falls = BTreeMap::new();
        for (key, new) in &now.students {
            let Some(old) = self.students.get(key).filter(|old| now.grade(new) < now.grade(old)) else {
                continue;
            };

            let unmarked = with_old_marks.and_then(|all| all.students.get(key)).unwrap_or(new);
            let is_replaced = unmarked.work != new.work && old.team == new.team;
            let by_marks = new.is_set || is_replaced || now.grade(unmarked) >= now.grade(old);
            let by_tests = old.work == new.work && old.tests != new.tests && old.tested != new.tested;
            let by_upload = !new.may_be_late && self.is_newer_upload(old, new);
            if !(by_marks || by_tests || by_upload) {
                let shares = [old.share, new.share];
                falls.insert(
                    key.clone(),
                    Fall { from: now.grade(old), to: now.grade(new), shares, cause: cause(old, new) },
                );
            }
        }
        falls
    }

    /// Work without a time is taken to be newer, unless an earlier run has seen it. Another team's work explains nothing.
    fn is_newer_upload(&self, old: &Standing, new: &Standing) -> bool {
        let Some(work) = new.work.as_ref().filter(|work| !self.seen.contains(work)) else { return false };
        let follows = |earlier: &Work| {
            earlier.order <= work.order && (earlier.name == work.name || old.team == new.team)
        };
        !old.is_exported && old.work.as_ref().is_none_or(follows)
    }

    /// Makes the current grades the baselines, except for falls that are flagged or have not reached the gradebook.
    pub(crate) fn update(
        &mut self,
        now: &Standings,
        students: &[Student],
        roster: Option<&Roster>,
        class: &Class,
    ) {
        for student in students {
            let key = roster.zip(student.row).map_or(student.name.clone(), |(roster, row)| key(roster, row));
            if let Some(new) = now.students.get(&key).filter(|_| student.fallen_from.is_none()) {
                self.students.insert(key, new.clone());
            }
        }
        self.seen.extend(class.graded.iter().map(Work::of));
    }
}

fn cause(old: &Standing, new: &Standing) -> &'static str {
    match (&old.work, &new.work) {
        _ if old.is_exported => EXPORTED,
        (Some(_), None) => "no submission counts for this student any more",
        _ if old.team != new.team && old.work != new.work => {
            "the team has changed, and another submission counts now"
        }
        (Some(old), Some(new)) if old.name != new.name => "another submission counts now",
        (Some(earlier), Some(work)) if new.may_be_late && earlier != work && earlier.order <= work.order => {
            LATE_UPLOAD
        }
        (Some(old), Some(new)) if old.hash != new.hash => {
            "other files count now, and they are not a newer upload"
        }
        _ if old.tested > new.tested && !new.is_earlier => "the same files earned less in the tests",
        _ => "the submission time, the team or the scale has changed",
    }
}
