//! The points of an upload for a student, after waivers, the late penalty and hand marks; and the best of a student's uploads.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use format::{Judgement, LastRun};

use super::Cohort;
use super::candidates::Bound;
use super::personal::Personal;
use super::students::Student;
use crate::grade::marks::{HandMark, Waive};
use crate::grade::run::machine;
use crate::grade::store::grades::{CARRIED, Graded, Grading, SuiteGrade, Visibility, cause, cents, total};
use crate::grade::store::uploads::Work;

/// The results of the suites that have run, by the hash of the work.
pub(crate) type Tested = BTreeMap<String, Vec<SuiteGrade>>;

/// A class with its test results.
pub(super) struct Scores<'a> {
    pub(super) cohort: &'a Cohort<'a>,
    pub(super) grading: &'a Grading,
    tested: &'a Tested,
    /// The gradebook's points for one point of the tests.
    pub(super) scale: f64,
    /// The suite and the test of each waiver.
    waived: Vec<(&'a str, &'a str)>,
}

impl<'a> Scores<'a> {
    pub(super) fn new(cohort: &'a Cohort<'a>, grading: &'a Grading, tested: &'a Tested) -> Result<Self> {
        let most = cohort.marks.out_of.or(cohort.roster.and_then(|roster| roster.kept.maximum));
        let scale = most.filter(|_| grading.points() > 0.0).map_or(1.0, |most| most / grading.points());

        let waived = cohort.marks.waive.iter().map(|mark| {
            waived_test(mark, grading).with_context(|| format!("`[[waive]]` of `{}`", mark.test))
        });
        Ok(Self { cohort, grading, tested, scale, waived: waived.collect::<Result<_>>()? })
    }

    /// Returns points of the tests on the gradebook's scale.
    pub(super) fn scaled(&self, points: f64) -> f64 {
        cents(points * self.scale)
    }

    /// Returns the upload that counts for a student, and the grade with its grounds. Without an upload, only hand marks give points.
    pub(super) fn best(&self, student: &Student, marks: &Personal, bound: Bound) -> (Option<usize>, Graded) {
        let each =
            self.cohort.candidates(student, bound).into_iter().map(|at| (at, self.upload(at, marks, bound)));
        // Among equals, the choice must not depend on the order in which they were added.
        let rank = |(at, graded): &(usize, Graded)| {
            (Reverse(self.cohort.days(*at, bound)), Reverse(concerns(graded).len()), graded.upload.clone())
        };
        let best =
            each.max_by(|a, b| a.1.earned().total_cmp(&b.1.earned()).then_with(|| rank(a).cmp(&rank(b))));

        let (counted, graded) = best.unzip();
        (counted, self.with_total(graded.unwrap_or_else(|| self.adjusted(Graded::default(), marks)), marks))
    }

    pub(super) fn with_total(&self, mut graded: Graded, marks: &Personal) -> Graded {
        if let Some(mark) = marks.total.map(|at| &self.cohort.marks.total[at]) {
            let share = |percent| self.grading.points() * percent / 100.0;
            let wanted = mark.percent.map_or_else(|| self.points(mark), share);
            graded.adjust(
                wanted - graded.earned(),
                format!("the total is set to {}: {}", self.scaled(wanted), mark.why),
            );
        }
        graded
    }

    /// Returns the score of a hand mark in the points of the tests.
    fn points(&self, mark: &HandMark) -> f64 {
        let scale = mark.of.map_or(self.scale, |of| of / self.grading.points());
        mark.score.unwrap_or(0.0) / scale
    }

    /// Returns an upload with its results and all marks except a total.
    pub(super) fn upload(&self, at: usize, marks: &Personal, bound: Bound) -> Graded {
        let upload = &self.cohort.uploads.all[at];
        let work = upload.work.clone().unwrap_or_default();
        let mut graded = Graded {
            upload: upload.id.clone(),
            origin: self.cohort.students.origins[at].clone(),
            suites: self.results(&work),
            refused: work.refused.clone(),
            notes: work.notes.clone(),
            doubts: [&work.doubts[..], &upload.earlier_flags].concat(),
            ..Graded::new(&upload.name, work.hash.clone())
        };
        graded.notes.extend(upload.mail.as_ref().map(|_| "the course staff added this work".to_owned()));
        self.compare_with_home(&work, &mut graded);

        for at in &marks.waive {
            waive(&self.cohort.marks.waive[*at], self.waived[*at], &mut graded);
        }

        let days = self.cohort.days(at, bound);
        let percent = self.cohort.rules.percent(days);
        graded.origin.late = days > 0;
        graded.adjust(-graded.tested() * percent / 100.0, self.cohort.lateness[at].grounds(percent));
        self.adjusted(graded, marks)
    }

    /// Adds the awards, and then takes off the deductions.
    fn adjusted(&self, mut graded: Graded, marks: &Personal) -> Graded {
        let tested = graded.tested();
        let each =
            marks.adjust.iter().map(|at| &self.cohort.marks.adjust[*at]).map(|mark| match mark.percent {
                Some(percent) => (tested * percent / 100.0, format!("{} ({} %)", mark.why, percent.abs())),
                None => (self.points(mark), mark.why.clone()),
            });

        let mut each = Vec::from_iter(each);
        each.sort_by_key(|(points, _)| *points < 0.0);
        each.into_iter().for_each(|(points, why)| graded.adjust(points, why));
        graded
    }

    /// Returns a result for each test that counts.
    fn results(&self, work: &Work) -> Vec<SuiteGrade> {
        let mut all = Vec::new();
        for (suite, tests) in &self.grading.suites {
            let result =
                self.tested.get(&work.hash).into_iter().flatten().find(|result| result.suite == *suite);
            all.push(match (&work.refused, result.cloned()) {
                (Some(why), _) => SuiteGrade::without_run(suite, tests, Judgement::Fail, cause::REFUSED, why),
                (None, None) => SuiteGrade::without_run(
                    suite,
                    tests,
                    Judgement::Inconclusive,
                    cause::UNTESTED,
                    "not tested yet",
                ),
                (None, Some(mut result)) => {
                    result.tests.retain(|record| tests.iter().any(|worth| worth.test == record.test));
                    result
                }
            });
        }
        all
    }

    /// Notes where the author had another handout, or other points in the same tests.
    fn compare_with_home(&self, work: &Work, graded: &mut Graded) {
        if let Some(own) =
            work.edition.as_ref().filter(|own| !self.cohort.uploads.handouts.contains(&own.grading_hash))
        {
            graded.flag(&format!(
                "made with a handout {:.40} that has other labs, parts or tests than the graded one",
                own.version
            ));
        }

        for LastRun { suite, earned: claimed, points, stale, .. } in &work.claimed {
            // Hidden tests do not count, since the author reads the note.
            let public = Vec::from_iter(
                graded
                    .tests()
                    .filter(|(of, record)| of == suite && !self.grading.is_hidden(of, &record.test)),
            );
            let earned = total(public.iter().map(|(_, record)| record.earned));
            let is_comparable =
                total(public.iter().map(|(_, record)| record.points)) == *points && *points > 0.0;
            if !is_comparable || earned == *claimed || graded.has_cause(cause::UNTESTED) {
                continue;
            }

            let here = if self.grading.shown.of(false) == Visibility::Visible {
                earned.to_string()
            } else {
                "others".to_owned()
            };
            let when = if *stale { " before later edits" } else { "" };
            let note = format!("its author had {claimed} of {points} points in {suite}{when}, here {here}");
            if *claimed > earned && !stale { graded.flag(&note) } else { graded.notes.push(note) }
        }
    }
}

/// Returns the reasons for a person to look at an upload.
pub(super) fn concerns(graded: &Graded) -> Vec<String> {
    let broken = graded.has_cause(cause::NO_PROGRAM).then(|| "does not compile".to_owned());
    let is_carried =
        |suite: &SuiteGrade| suite.problem.as_ref().is_some_and(|text| text.starts_with(CARRIED));
    let carried =
        graded.suites.iter().any(is_carried).then(|| format!("{CARRIED}; `--again` runs the current ones"));
    graded.doubts.iter().cloned().chain(broken).chain(carried).chain(undecided(graded)).collect()
}

/// Returns those reasons for which its points may not be the fault of its code.
pub(super) fn undecided(graded: &Graded) -> Vec<String> {
    let causes =
        [(cause::TAMPERED, "its results contradict each other"), (cause::NOT_RUN, "ran out of time")];
    let found =
        causes.into_iter().filter(|(cause, _)| graded.has_cause(cause)).map(|(_, words)| words.to_owned());
    graded.refused.iter().cloned().chain(found).chain(machine::concern(graded.tests())).collect()
}

/// Returns the suite and the test that a waiver names.
fn waived_test<'a>(mark: &Waive, grading: &'a Grading) -> Result<(&'a str, &'a str)> {
    let (suite, test) = mark
        .test
        .trim()
        .split_once(char::is_whitespace)
        .context("a suite and a test are expected, such as `part3 t07`")?;
    let (suite, tests) = grading.suites.get_key_value(suite).context("no such suite counts")?;
    let is_meant = |name: &str| name == test || name.starts_with(&format!("{test}_"));

    let worth = match Vec::from_iter(tests.iter().filter(|worth| is_meant(&worth.test)))[..] {
        [only] => only,
        [] => bail!("the suite has no such test"),
        [first, second, ..] => bail!("this may be {} or {}", first.test, second.test),
    };
    let earned = mark.earned.or(mark.at_least).unwrap_or(worth.points);
    ensure!(
        (0.0..=worth.points).contains(&earned),
        "it gives {earned} points, but the test has {}",
        worth.points
    );
    Ok((suite, &worth.test))
}

fn waive(mark: &Waive, (suite, test): (&str, &str), graded: &mut Graded) {
    let records = graded.suites.iter_mut().filter(|of| of.suite == suite).flat_map(|of| &mut of.tests);
    for record in records.filter(|record| record.test == test) {
        let earned =
            mark.earned.or(mark.at_least.map(|least| least.max(record.earned))).unwrap_or(record.points);
        if earned != record.earned {
            record.earned_in_run.get_or_insert(record.earned);
            record.waived = Some(mark.why.trim().to_owned());
            record.earned = earned;
        }
    }
}
