//! Compares a late submission with its earlier work, so that working on after the deadline never costs points.
//!
//! For each smaller penalty, the last version with that penalty on each branch is compared. It is graded only if it could earn more.

use crate::grade::marks::late::{Clue, Extension, Rules, Ruling, Time};
use crate::grade::review::machine;
use crate::grade::review::reason::Reason;
use crate::grade::store::grades::{
    Graded, Grading, SuiteGrade, Version, cause, cents, earlier_folder, total,
};

/// Completes the versions in a download with the results in the log, and with the uploads that it no longer has.
pub(crate) fn carry_over(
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
        let mut suites = earlier.filter(is_fuller).unwrap_or(old).suites.clone();
        for SuiteGrade { suite, tests, .. } in &mut suites {
            let regraded =
                Vec::from_iter(old.tests().filter(|(of, _)| of == suite).map(|(_, record)| record.clone()));
            tests.retain(|record| regraded.iter().all(|new| new.test != record.test));
            tests.extend(regraded);
        }
        known.push(Version { suites: Some(suites), ..Version::of(old.hash.clone(), &old.origin) });
    }
    // The results of an earlier grading are those of other tests.
    for version in versions.iter_mut().filter(|_| logged.is_some()) {
        let same = old
            .versions
            .iter()
            .find(|other| other.id == version.id && !other.is_replaced && other.suites.is_some());
        version.suites = same.and_then(|other| other.suites.clone());
    }
    // A repository keeps its own history.
    known.retain(|one| new.origin.commit.is_none() && versions.iter().all(|other| other.id != one.id));
    versions.extend(known.into_iter().map(|one| Version { is_replaced: true, counts: false, ..one }));
    versions
}

/// The late policy as it applies to one submission.
pub(crate) struct Comparison<'a> {
    pub(crate) rules: &'a Rules<'a>,
    /// The times of the latest work, also those that a person has replaced.
    pub(crate) times: &'a [Clue<Time>],
    pub(crate) extensions: &'a [Clue<Extension>],
    pub(crate) grading: &'a Grading,
    /// Whether a person has replaced the download's time, which puts its other times in doubt.
    pub(crate) is_overruled: bool,
    /// The percentage that `[[deduct]]` takes off later. It costs a version with more points more.
    pub(crate) deducted: f64,
}

impl Comparison<'_> {
    /// Gives a submission the points of its best version. Returns the position of a version that has to be graded first.
    pub(crate) fn apply(&self, graded: &mut Graded, ruling: &mut Ruling) -> Option<usize> {
        let all = self.grading.points_in(false) + self.grading.points_in(true);
        let latest = graded.earned();
        if ruling.percent > 0.0 && graded.origin.has_history() && !graded.knows_versions {
            ruling.doubts.push(Reason::UngradedEarlierWork);
        }
        let less_late = self
            .candidates(&graded.versions, self.penalty_of_revert(graded).unwrap_or(0.0).max(ruling.percent));
        // An extension or a stated time must not cost the points of work that was less late without it.
        let plain = Self { extensions: &[], ..*self };
        let penalties = self.times.iter().filter_map(|clue| plain.penalty(clue.value.clone()));
        let mut unextended = plain.candidates(&graded.versions, penalties.fold(f64::MIN_POSITIVE, f64::max));
        unextended
            .retain(|one| (self.is_overruled || !self.extensions.is_empty()) && !less_late.contains(one));
        for &(at, percent) in less_late.iter().chain(&unextended) {
            let version = &graded.versions[at];
            let after_penalty =
                |points: f64| total([points, -cents(points * percent.unwrap_or(0.0) / 100.0)]);
            let best = self.after_deductions(graded.earned(), graded.tested());
            let is_better = |tested: f64| self.after_deductions(after_penalty(tested), tested) > best;
            if !is_better(all) {
                continue;
            }
            let Some(suites) = &version.suites else {
                if version.is_replaced {
                    ruling
                        .flag("an older download has earlier work that was never graded, and may earn more");
                    continue;
                }
                ruling.doubts.push(Reason::UngradedEarlierWork);
                return Some(at);
            };
            let (points, time) = (after_penalty(version.earned()), self.rules.show(&time(version)));
            if !version.is_replaced && self.is_undecided(suites) {
                ruling.flag(format!("some tests of its earlier work ({time}) are undecided"));
            }
            if !is_better(version.earned()) {
                continue;
            }

            let text = if version.is_rewritten {
                format!(
                    "work that was authored earlier ({time}), and is on another branch or was amended or rebased, would earn {points}"
                )
            } else if !self.extensions.is_empty() && unextended.contains(&(at, percent)) {
                format!(
                    "the work within its extension counts, but earlier work earns more: {points} against {latest}"
                )
            } else if version.is_replaced || self.is_overruled || percent.is_none() {
                let is_undated = version.at.is_none() && graded.origin.attachment.is_none();
                let proviso = if is_undated { ", if that was punctual" } else { "" };
                format!(
                    "the late upload counts, but an earlier one earned more: {points} against {latest}{proviso}"
                )
            } else {
                // A problem of the latest work may be why it earns less.
                ruling.doubts.extend(graded.concerns());
                if graded.replaced_hash.is_some() {
                    ruling.flag("the replacement counts as late, so earlier work earns more and counts");
                }
                let note = format!(
                    "earlier work earns more, so it counts and its tests are shown: {points} points ({time}) against {latest} for the latest work"
                );
                count(graded, at, percent.unwrap_or(0.0), note);
                continue;
            };
            ruling.doubts.push(Reason::BetterEarlierWork { text, points: points.to_string() });
        }
        if let Some(version) = graded.versions.iter().find(|version| version.counts) {
            ruling.time += &format!("; the earlier work that counts: {}", self.rules.show(&time(version)));
        }
        None
    }

    fn after_deductions(&self, points: f64, tested: f64) -> f64 {
        total([points, -cents(tested * self.deducted / 100.0)]).max(0.0)
    }

    fn penalty(&self, time: Time) -> Option<f64> {
        self.rules.least_penalty(time, self.extensions).ok()
    }

    /// A commit that restores or merges older files has their time. Returns the penalty of the last time at which other work stood.
    fn penalty_of_revert(&self, graded: &Graded) -> Option<f64> {
        graded.origin.commit.as_ref()?.unchanged_since?;
        let ends = graded
            .versions
            .iter()
            .filter(|version| !version.is_rewritten)
            .filter_map(|version| version.until.clone());
        self.penalty(Time::At(ends.max()?))
    }

    /// Returns the versions to compare, each with its penalty if that is known, the smallest first.
    fn candidates(&self, versions: &[Version], latest: f64) -> Vec<(usize, Option<f64>)> {
        if latest == 0.0 {
            return Vec::new();
        }
        let mut all =
            Vec::from_iter(versions.iter().map(|version| self.penalty(time(version))).enumerate().rev());
        let goes_on_later = |&(at, percent): &(usize, Option<f64>)| {
            versions[at].until.clone().is_some_and(|until| self.penalty(Time::At(until)) > percent)
        };
        all.retain(|one| one.1 < Some(latest) && (!versions[one.0].is_rewritten || goes_on_later(one)));
        let kind = |&(at, percent): &(usize, Option<f64>)| {
            (percent, versions[at].is_replaced, versions[at].is_rewritten)
        };
        all.dedup_by(|older, newer| {
            kind(older) == kind(newer)
                && !versions[older.0].is_replaced
                && (versions[older.0].is_rewritten || !goes_on_later(older))
        });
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

/// Puts the results of a version, with its own late penalty, in the place of the latest work's.
fn count(graded: &mut Graded, at: usize, percent: f64, note: String) {
    for (other, version) in graded.versions.iter_mut().enumerate() {
        version.counts = other == at;
    }
    graded.counted = Some(earlier_folder(&graded.name, &graded.versions[at].id));
    graded.suites = graded.versions[at].suites.clone().unwrap_or_default();
    graded.notes = vec![note];
    graded.refused = None;
    graded.doubts.clear();

    graded.origin.late = percent > 0.0;
    graded.deductions.clear();
    graded.deduct_percent(percent, "the earlier work was late too");
}
