//! Compares a late submission with its earlier work, so that working on after the deadline never costs points.
//!
//! The last upload that was on time is compared, and every late one. A repository has too many commits for that, so there it is the last
//! commit with each smaller penalty on each branch. A version is graded only if it could earn more.

use crate::grade::marks::late::{self, Clue, Extension, Penalty, Rules, Ruling, Time};
use crate::grade::review::reason::{Reason, Stored};
use crate::grade::review::{machine, paste};
use crate::grade::store::grades::{
    Graded, Grading, SuiteGrade, Version, cause, cents, earlier_folder, total,
};

/// The tests that versions are compared on.
#[derive(Clone, Copy)]
pub(crate) struct Tests<'a> {
    pub(crate) grading: &'a Grading,
    /// Whether they follow an earlier grading, so that old results may be those of other tests.
    pub(crate) may_have_changed: bool,
}

impl Tests<'_> {
    /// Notes the best of the uploads that may be less late than the latest, whose penalty only the platform knows. Returns the
    /// position of a version that has to be graded first.
    pub(crate) fn compare_for_platform(self, graded: &Graded, ruling: &mut Ruling) -> Option<usize> {
        let is_late = |version: &Version| late::is_late(&times(version, graded));
        let uploads = Vec::from_iter(earlier(graded).filter(|(_, version)| !version.is_set_aside));
        let first = uploads.iter().rposition(|(_, version)| is_late(version) == Some(false)).unwrap_or(0);

        for (at, version) in uploads.into_iter().skip(first) {
            let doubt = self.doubt(version, "an earlier upload");
            ruling.doubts.extend(doubt.clone());
            if doubt == Some(Reason::UngradedEarlierWork) {
                return Some(at);
            }
            if note_points(ruling, version.earned()) {
                ruling.is_earlier_late = is_late(version) == Some(true);
            }
        }
        None
    }

    /// Returns a reason why a version may earn more than its results say.
    fn doubt(self, version: &Version, time: &str) -> Option<Reason> {
        let text = match (&version.suites, version.is_lost) {
            (None, false) => return Some(Reason::UngradedEarlierWork),
            (None, true) => {
                "an older download has earlier work that was never graded, and may earn more".to_owned()
            }
            (Some(_), true) if self.may_have_changed => {
                "an earlier upload may earn more on these tests, but its files were not kept".to_owned()
            }
            (Some(suites), false) if self.is_undecided(suites) => {
                format!("some tests of its earlier work ({time}) are undecided")
            }
            (Some(_), _) => return None,
        };
        Some(Reason::may_be_too_low(text))
    }

    fn is_undecided(self, suites: &[SuiteGrade]) -> bool {
        let tests =
            || suites.iter().flat_map(|grade| grade.tests.iter().map(|record| (&*grade.suite, record)));
        let causes = [cause::NOT_RUN, cause::TAMPERED, cause::REFUSED].map(Some);
        machine::concern(tests()).is_some()
            || tests().any(|(_, record)| causes.contains(&record.cause.as_deref()))
            || self.grading.missing_in(suites).next().is_some()
    }
}

/// A version to compare.
#[derive(Clone, Copy, PartialEq)]
struct Candidate {
    at: usize,
    /// `None` if the policy cannot judge its time.
    penalty: Option<Penalty>,
}

impl Candidate {
    fn percent(self) -> Option<f64> {
        self.penalty.map(|penalty| penalty.least)
    }

    fn is_certain(self) -> bool {
        self.penalty.is_some_and(|penalty| penalty.is_certain)
    }
}

/// The late policy as it applies to one submission.
pub(crate) struct Comparison<'a> {
    pub(crate) rules: &'a Rules<'a>,
    /// The times of the latest work, also those that a person has replaced.
    pub(crate) times: &'a [Clue<Time>],
    pub(crate) extensions: &'a [Clue<Extension>],
    pub(crate) tests: Tests<'a>,
    /// Whether a person has replaced the download's time, which puts its other times in doubt.
    pub(crate) is_overruled: bool,
    /// The percentage that `[[deduct]]` takes off later. It costs a version with more points more.
    pub(crate) deducted: f64,
}

impl Comparison<'_> {
    /// Gives a submission the points of its best version. Returns the position of a version that has to be graded first.
    pub(crate) fn apply(&self, graded: &mut Graded, ruling: &mut Ruling) -> Option<usize> {
        let all = self.tests.grading.points_in(false) + self.tests.grading.points_in(true);
        let latest = graded.earned();
        if ruling.percent > 0.0 && graded.origin.has_history() && !graded.knows_versions {
            ruling.doubts.push(Reason::UngradedEarlierWork);
        }

        let less_late =
            self.candidates(graded, self.penalty_of_revert(graded).unwrap_or(0.0).max(ruling.percent));
        // An extension or a stated time must not cost the points of work that was less late without it.
        let plain = Self { extensions: &[], ..*self };
        let penalties = self.times.iter().filter_map(|clue| plain.penalty(clue.value.clone()));
        let mut unextended = plain.candidates(graded, penalties.fold(f64::MIN_POSITIVE, f64::max));
        unextended
            .retain(|one| (self.is_overruled || !self.extensions.is_empty()) && !less_late.contains(one));

        for candidate in less_late.iter().chain(&unextended) {
            let version = &graded.versions[candidate.at];
            let percent = candidate.percent().unwrap_or(0.0);
            let after_penalty = |points: f64| total([points, -cents(points * percent / 100.0)]);
            let best = self.after_deductions(graded.earned(), graded.tested());
            let is_better = |tested: f64| self.after_deductions(after_penalty(tested), tested) > best;
            if !is_better(all) {
                continue;
            }

            let time = self.show(version, graded);
            let doubt = self.tests.doubt(version, &time);
            ruling.doubts.extend(doubt.clone());
            if doubt == Some(Reason::UngradedEarlierWork) {
                return Some(candidate.at);
            }
            if !is_better(version.earned()) {
                continue;
            }

            let points = after_penalty(version.earned());
            let text = if version.is_rewritten {
                format!(
                    "work that was authored earlier ({time}), and is on another branch or was amended or rebased, would earn {points}"
                )
            } else if !self.extensions.is_empty() && unextended.contains(candidate) {
                format!(
                    "the work within its extension counts, but earlier work earns more: {points} against {latest}"
                )
            } else if version.is_lost || version.is_set_aside || self.is_overruled || !candidate.is_certain()
            {
                let proviso = if times(version, graded).is_empty() { ", if that was punctual" } else { "" };
                format!(
                    "the late upload counts, but an earlier one earned more: {points} against {latest}{proviso}"
                )
            } else {
                let note = format!(
                    "earlier work earns more, so it counts and its tests are shown: {points} points ({time}) against {latest} for the latest work"
                );
                ruling.doubts.extend(concerns_that_stay(graded, version));
                count(graded, candidate.at, percent, note);
                continue;
            };
            note_points(ruling, points);
            let remedy = paste::alternative(&paste::total(&graded.name, &points.to_string()));
            ruling.doubts.push(Reason::MayBeTooLow { text, remedy });
        }

        if let Some(version) = graded.versions.iter().find(|version| version.counts) {
            ruling.time += &format!("; the earlier work that counts: {}", self.show(version, graded));
            // However late the latest work is, it earns less.
            if ruling.error == Some(Reason::UnknownDelay)
                && graded.versions.iter().rfind(|other| !other.is_set_aside) == Some(version)
            {
                ruling.error = None;
            }
        }
        None
    }

    /// Returns the most exact time of a version, in words.
    fn show(&self, version: &Version, graded: &Graded) -> String {
        let times = times(version, graded);
        let exact = times.iter().find(|time| matches!(time, Time::At(_)));
        exact.or(times.first()).map_or("an unknown time".to_owned(), |time| self.rules.show(time))
    }

    fn after_deductions(&self, points: f64, tested: f64) -> f64 {
        total([points, -cents(tested * self.deducted / 100.0)]).max(0.0)
    }

    fn penalty(&self, time: Time) -> Option<f64> {
        self.rules.penalty_of(&[time], self.extensions).ok().map(|penalty| penalty.least)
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

    /// Returns the versions to compare with work that has the `latest` penalty, the oldest first.
    fn candidates(&self, graded: &Graded, latest: f64) -> Vec<Candidate> {
        if latest == 0.0 {
            return Vec::new();
        }

        let versions = &graded.versions;
        let candidate = |at: usize| {
            let penalty = self.rules.penalty_of(&times(&versions[at], graded), self.extensions).ok();
            Candidate { at, penalty }
        };
        let goes_on_later = |one: &Candidate| {
            versions[one.at].until.clone().is_some_and(|until| self.penalty(Time::At(until)) > one.percent())
        };
        let are_commits = graded.origin.commit.is_some();
        let mut all = Vec::from_iter(earlier(graded).rev().map(|(at, _)| candidate(at)));
        all.retain(|one| one.percent() < Some(latest) || !are_commits && one.percent() == Some(latest));
        all.retain(|one| !versions[one.at].is_rewritten || goes_on_later(one));
        // If nothing else dates a replaced upload, the stated time is its own.
        all.retain(|one| !versions[one.at].is_set_aside || one.is_certain());

        let kind =
            |one: &Candidate| (one.penalty, versions[one.at].is_rewritten, versions[one.at].is_set_aside);
        all.dedup_by(|older, newer| {
            kind(older) == kind(newer)
                && (are_commits || older.is_certain() && older.percent() == Some(0.0))
                && (versions[older.at].is_rewritten || !goes_on_later(older))
        });
        all.reverse();
        all
    }
}

/// Notes the points of earlier work, and returns whether they are the most so far.
fn note_points(ruling: &mut Ruling, points: f64) -> bool {
    let is_best = points > ruling.earlier_points.unwrap_or(0.0);
    if is_best {
        ruling.earlier_points = Some(points);
    }
    is_best
}

/// Returns the earlier versions with their positions. Newer ones exist if staff have gone back to an older upload.
fn earlier(graded: &Graded) -> impl DoubleEndedIterator<Item = (usize, &Version)> {
    let latest =
        Some(graded.origin.order()).filter(|order| *order != (None, None) && graded.origin.commit.is_none());
    graded
        .versions
        .iter()
        .enumerate()
        .filter(move |(_, version)| latest.is_none_or(|order| version.order() <= order))
}

/// Returns the times of a version: those that it had as the latest work, or else that of its download.
fn times(version: &Version, graded: &Graded) -> Vec<Time> {
    // Canvas marks every late upload.
    let flag = if version.late { Some(Time::Late) } else { graded.origin.attachment.map(|_| Time::Punctual) };
    if version.times.is_empty() {
        version.at.clone().map(Time::At).or(flag).into_iter().collect()
    } else {
        version.times.clone()
    }
}

/// Returns the concerns about the latest work that matter although a version counts, since they may be why it earns less.
fn concerns_that_stay(graded: &Graded, version: &Version) -> Vec<Reason> {
    let mut concerns = graded.concerns();
    if version.folder.is_some() {
        concerns.retain(|concern| Stored::parse(&concern.stored()) != Stored::NewUpload);
    }
    concerns
}

/// Puts the results of a version, with its own late penalty, in the place of the latest work's.
fn count(graded: &mut Graded, at: usize, percent: f64, note: String) {
    for (other, version) in graded.versions.iter_mut().enumerate() {
        version.counts = other == at;
    }
    let Version { id, folder, suites, .. } = graded.versions[at].clone();
    graded.counted = Some(folder.unwrap_or_else(|| earlier_folder(&graded.name, &id)));
    graded.suites = suites.unwrap_or_default();
    graded.notes = vec![note];
    graded.refused = None;
    graded.doubts.clear();

    graded.origin.late = percent > 0.0;
    graded.deductions.clear();
    graded.deduct_percent(percent, "the earlier work was late too");
}
