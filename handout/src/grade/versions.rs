//! Compares a late submission with its earlier work, so that working on after the deadline never costs points.
//!
//! For each smaller penalty, the last version with that penalty is compared. It is graded only if it could earn more.

use crate::grade::grades::{Adjustment, Graded, Grading, SuiteGrade, Version, cause, cents, total};
use crate::grade::late::{Clue, Extension, Rules, Ruling, Time};
use crate::grade::machine;

/// Completes the versions in a download with the results in the log, and with the graded uploads that it no longer has.
pub(super) fn carry_over(
    mut versions: Vec<Version>,
    new: &Graded,
    logged: Option<&Graded>,
    earlier: Option<&Graded>,
) -> Vec<Version> {
    let Some(old) = logged.or(earlier) else { return versions };
    let mut known = old.versions.clone();
    if old.refused.is_none() && (old.hash != new.hash || old.origin.order() != new.origin.order()) {
        // The log of a regrade has only some tests.
        let is_fuller =
            |other: &&Graded| other.hash == old.hash && other.tests().count() > old.tests().count();
        let old = earlier.filter(is_fuller).unwrap_or(old);
        known
            .push(Version { suites: Some(old.suites.clone()), ..Version::of(old.hash.clone(), &old.origin) });
    }
    // The results of an earlier grading are those of other tests.
    for version in versions.iter_mut().filter(|_| logged.is_some()) {
        let same = old.versions.iter().find(|other| other.id == version.id && !other.is_replaced);
        version.suites = same.and_then(|other| other.suites.clone());
    }
    // A repository keeps its own history.
    known.retain(|one| {
        new.origin.commit.is_none() && one.suites.is_some() && versions.iter().all(|other| other.id != one.id)
    });
    versions.extend(known.into_iter().map(|one| Version { is_replaced: true, counts: false, ..one }));
    versions
}

/// The late policy as it applies to one submission.
pub(super) struct Comparison<'a> {
    pub(super) rules: &'a Rules<'a>,
    pub(super) extensions: &'a [Clue<Extension>],
    pub(super) grading: &'a Grading,
    /// Whether a person has replaced the download's time, which puts its other times in doubt.
    pub(super) is_overruled: bool,
}

impl Comparison<'_> {
    /// Gives a submission the points of its best version. Returns the position of a version that has to be graded first.
    pub(super) fn apply(&self, graded: &mut Graded, ruling: &mut Ruling) -> Option<usize> {
        let all = self.grading.points_in(false) + self.grading.points_in(true);
        let latest = graded.earned();
        let mut counted = None;
        for (at, percent) in self.candidates(&graded.versions, ruling.percent) {
            let version = &graded.versions[at];
            let after_penalty =
                |points: f64| total([points, -cents(points * percent.unwrap_or(0.0) / 100.0)]);
            if after_penalty(all) <= graded.earned() {
                continue;
            }
            let Some(suites) = &version.suites else {
                let doubt = "earlier work may earn more than the late one; run `grade` again with `--resume`";
                ruling.doubts.push(doubt.to_owned());
                return Some(at);
            };
            let (points, time) = (after_penalty(version.earned()), self.rules.show(&time(version)));
            if !version.is_replaced && self.is_undecided(suites) {
                ruling.doubts.push(format!("some tests of its earlier work ({time}) are undecided"));
            }
            if points <= graded.earned() {
                continue;
            }
            if version.is_replaced || self.is_overruled || percent.is_none() {
                ruling.doubts.push(format!(
                    "the late upload counts, but an earlier one earned more: {points} against {latest}"
                ));
                continue;
            }
            let why = format!(
                "earlier work earns more, so it counts: {points} points ({time}) against {latest} for the latest work"
            );
            count(graded, at, points, percent > Some(0.0));
            counted = Some(why);
        }
        graded.notes.extend(counted.iter().map(|why| format!("{why}, whose tests are shown")));
        ruling.doubts.extend(counted);
        None
    }

    /// Returns the versions to compare, each with its penalty if that is known, the smallest first.
    fn candidates(&self, versions: &[Version], latest: f64) -> Vec<(usize, Option<f64>)> {
        if latest == 0.0 {
            return Vec::new();
        }
        let percent = |version| self.rules.least_penalty(time(version), self.extensions).ok();
        let mut all = Vec::from_iter(versions.iter().map(percent).enumerate().rev());
        all.retain(|(_, percent)| *percent < Some(latest));
        all.dedup_by_key(|(at, percent)| (*percent, versions[*at].is_replaced));
        all.reverse();
        all
    }

    fn is_undecided(&self, suites: &[SuiteGrade]) -> bool {
        let tests =
            || suites.iter().flat_map(|grade| grade.tests.iter().map(|record| (&*grade.suite, record)));
        let causes = [cause::NOT_RUN, cause::TAMPERED, cause::REFUSED].map(Some);
        machine::concern(tests()).is_some()
            || tests().any(|(_, record)| causes.contains(&record.cause.as_deref()))
            || self.grading.missing_in(suites).next().is_some()
    }
}

fn time(version: &Version) -> Time {
    let flag = if version.late { Time::Late } else { Time::Punctual };
    version.at.clone().map_or(flag, Time::At)
}

/// Replaces the late penalty by the difference to the points of a version.
fn count(graded: &mut Graded, at: usize, points: f64, is_late: bool) {
    for (other, version) in graded.versions.iter_mut().enumerate() {
        version.counts = other == at;
    }
    graded.origin.late = is_late;
    graded.deductions.clear();
    graded.awards.clear();
    let difference = total([points, -graded.earned()]);
    let why = format!("the earlier work counts{}", if is_late { ", with its own late penalty" } else { "" });
    if difference > 0.0 {
        graded.awards.push(Adjustment { points: difference, why });
    } else {
        graded.deduct(-difference, &why);
    }
}
