//! The marks that change a submission's total: the late policy with its extensions, deductions, and points given by hand.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::Deserialize;

use super::commit::{check_commit, doubt_about_age, doubts_without_commit};
use super::{Applied, Fault, Marks, Waive};
use crate::grade::intake::origin::Origin;
use crate::grade::marks::late::{self, Clue, Clues, Policy, Rules, Ruling, Time};
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::typed::Typed;
use crate::grade::marks::versions::{Comparison, Tests};
use crate::grade::review::paste;
use crate::grade::review::reason::Reason;
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Adjustment, Version, total};

/// Fewer submissions may all be late by chance.
const SMALLEST_CLASS: usize = 10;

/// A later deadline for some students and their teams. With neither `days` nor `until`, they are never late.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Extension {
    submissions: Vec<Typed>,
    days: Option<u32>,
    until: Option<Typed>,
    #[serde(rename = "why")]
    _for_the_record: Option<String>,
}

/// The time of a submission, in place of all other sources.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Submitted {
    submission: Typed,
    at: Typed,
}

/// Points or a share: to take off some submissions, or to set their totals to.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Deduct {
    submissions: Vec<Typed>,
    points: Option<f64>,
    percent: Option<f64>,
    why: String,
}

/// Points given by hand, such as for a design document.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Award {
    submissions: Vec<Typed>,
    points: f64,
    why: String,
}

impl Marks {
    /// Counts the marks that are about an upload, by table, content and student.
    pub(crate) fn statements(&self) -> BTreeMap<(&'static str, String, &str), usize> {
        let mut all: Vec<(_, _, &[Typed])> = Vec::new();
        all.extend(self.reviews().map(|mark| ("reviewed", String::new(), &*mark.submissions)));
        for Award { submissions, points, why } in &self.award {
            all.push(("award", format!("{points} {why}"), submissions));
        }
        for (table, marks) in [("deduct", &self.deduct), ("total", &self.total)] {
            for Deduct { submissions, points, percent, why } in marks {
                all.push((table, format!("{} {why}", points.or(*percent).unwrap_or_default()), submissions));
            }
        }
        for Waive { test, why, submissions, .. } in &self.waive {
            all.push(("waive", format!("{test} {why}"), submissions.as_deref().unwrap_or_default()));
        }
        for Submitted { submission, at } in &self.submitted {
            all.push(("submitted", at.to_string(), std::slice::from_ref(submission)));
        }
        let disowned = self.team.iter().filter(|mark| mark.members.is_empty());
        all.extend(disowned.map(|mark| ("team", String::new(), std::slice::from_ref(&mark.submission))));
        let mut counts = BTreeMap::new();
        for (table, content, names) in all {
            for name in names {
                *counts.entry((table, content.clone(), &**name)).or_default() += 1;
            }
        }
        counts
    }

    pub(crate) fn has_late_policy(&self) -> bool {
        self.own_policy().is_some()
    }

    pub(crate) fn platform_deducts(&self) -> bool {
        self.late.as_ref().is_some_and(|policy| policy.by_platform && !policy.has_penalty())
    }

    pub(crate) fn has_teams(&self) -> bool {
        !self.team.is_empty()
    }

    /// Returns the late policy, unless the platform applies it.
    pub(super) fn own_policy(&self) -> Option<&Policy> {
        self.late.as_ref().filter(|_| !self.platform_deducts())
    }

    /// Returns whether the late policy is valid and has a deadline, so that `[[submitted]]` can settle a time.
    pub(crate) fn has_due(&self) -> bool {
        self.late.as_ref().is_some_and(|policy| policy.rules().is_ok_and(|rules| rules.due().is_some()))
    }

    /// Returns the submissions that `[[submitted]]` names.
    pub(crate) fn with_stated_time(&self, names: &Names) -> BTreeSet<Target> {
        let named = self.submitted.iter().filter_map(|mark| names.submission(&mark.submission).ok());
        named.map(Target::Submission).collect()
    }

    /// Adds the extensions to the clues of each submission.
    pub(crate) fn extend(&self, names: &Names, clues: &mut BTreeMap<usize, Clues>, applied: &mut Applied) {
        for mark in &self.extension {
            let clue = match (mark.days, mark.until.as_deref()) {
                (Some(days), None) => {
                    Clue::new(late::Extension::Days(days), format!("`[[extension]]` with days = {days}"))
                }
                (None, Some(until)) => Clue::new(
                    late::Extension::Until(until.to_owned()),
                    format!("`[[extension]]` until {until}"),
                ),
                (None, None) => Clue::new(late::Extension::Unlimited, "`[[extension]]` without a limit"),
                (Some(_), Some(_)) => {
                    applied.fail(Fault::Invalid, "extension: it has `days` or `until`, not both".to_owned());
                    continue;
                }
            };
            for target in applied.each("extension", names, &mark.submissions) {
                applied.extended.insert(target);
                if let Target::Submission(at) = target {
                    clues.entry(at).or_default().extensions.push(clue.clone());
                }
            }
        }
    }

    /// Applies the late policy, the awards and the deductions, after the waivers. `clues` are those of the roster. Returns a ruling
    /// for each submission.
    pub(crate) fn adjust(
        &self,
        class: &mut Class,
        names: &Names,
        clues: BTreeMap<usize, Clues>,
        applied: &mut Applied,
    ) -> Vec<Ruling> {
        let rulings = self.apply_policy(class, names, clues, applied);
        let awards = self.award.iter().map(|mark| (&*mark.why, &*mark.submissions));
        check_repeats("award", awards, names, applied);
        let deductions = self.deduct.iter().map(|mark| (&*mark.why, &*mark.submissions));
        check_repeats("deduct", deductions, names, applied);
        for mark in &self.award {
            if !(0.0..=1e6).contains(&mark.points) {
                applied.fail(
                    Fault::Invalid,
                    format!("award `{}`: give `points` from 0; `[[deduct]]` takes points off", mark.why),
                );
                continue;
            }
            for target in applied.each("award", names, &mark.submissions) {
                match target {
                    Target::Submission(at) => class.graded[at]
                        .awards
                        .push(Adjustment { points: mark.points, why: mark.why.clone() }),
                    Target::Absent(row) => *applied.awarded.entry(row).or_default() += mark.points,
                }
            }
        }
        for mark in &self.deduct {
            for target in applied.each("deduct", names, &mark.submissions) {
                match (target, mark.points, mark.percent) {
                    (Target::Submission(at), Some(points @ 0.0..), None) => {
                        class.graded[at].deduct(points, &mark.why)
                    }
                    (Target::Submission(at), None, Some(percent @ 0.0..=100.0)) => {
                        class.graded[at].deduct_percent(percent, &mark.why)
                    }
                    (Target::Absent(_), ..) => applied
                        .fail(Fault::Unfit, format!("deduct `{}`: it names a student without a submission", mark.why)),
                    _ => applied.fail(Fault::Invalid, format!(
                        "deduct `{}`: give either `points`, or `percent` up to 100; `[[award]]` adds points",
                        mark.why
                    )),
                }
            }
        }
        self.set_totals(class, names, &rulings, applied);
        check_maximum(class, applied);
        for graded in &class.graded {
            applied.done.extend(graded.adjustments().map(|line| format!("{}: {line}", graded.name)));
        }
        rulings
    }

    /// Applies `[[total]]` as the award or the deduction that leads to it.
    fn set_totals(&self, class: &mut Class, names: &Names, rulings: &[Ruling], applied: &mut Applied) {
        for Deduct { submissions, points, percent, why } in &self.total {
            let wanted = points.xor(percent.map(|percent| class.points() * percent / 100.0));
            let Some(wanted @ 0.0..=1e6) = wanted else {
                let problem = format!("total `{why}`: give either `points` or `percent`, from 0");
                applied.fail(Fault::Invalid, problem);
                continue;
            };

            for target in applied.each("total", names, submissions) {
                applied.totals.insert(target);
                match target {
                    Target::Submission(at) => {
                        if why == paste::EARLIER_WORK {
                            let best = self.best_points(class, at, &rulings[at]);
                            applied.earlier_totals.insert(at, (best > wanted).then_some(best));
                        }
                        class.graded[at].set_total(wanted, why);
                    }
                    Target::Absent(row) => *applied.awarded.entry(row).or_default() = wanted,
                }
            }
        }
    }

    /// Returns the most points that any version of a submission may be worth.
    fn best_points(&self, class: &Class, at: usize, ruling: &Ruling) -> f64 {
        let graded = &class.graded[at];
        let earlier = ruling.earlier_points.unwrap_or(0.0);
        if !self.platform_deducts() {
            return graded.earned().max(earlier);
        }

        // The latest upload was worth less after the platform's penalty, unless its results have changed since.
        let may_have_changed =
            class.earlier.is_some() || graded.tests().any(|(_, record)| record.waived.is_some());
        graded.earned_with(if may_have_changed { earlier.max(graded.tested()) } else { earlier })
    }

    fn deducted_percent(&self, names: &Names) -> BTreeMap<Target, f64> {
        let mut sums = BTreeMap::new();
        for mark in &self.deduct {
            for target in Applied::default().each("deduct", names, &mark.submissions) {
                *sums.entry(target).or_default() +=
                    mark.percent.filter(|it| (0.0..=100.0).contains(it)).unwrap_or(0.0);
            }
        }
        sums
    }

    fn apply_policy(
        &self,
        class: &mut Class,
        names: &Names,
        mut clues: BTreeMap<usize, Clues>,
        applied: &mut Applied,
    ) -> Vec<Ruling> {
        let mut stated = BTreeMap::new();
        self.extend(names, &mut stated, applied);
        for mark in &self.submitted {
            if let Some(at) = applied.one("submitted", names, &mark.submission) {
                stated
                    .entry(at)
                    .or_default()
                    .times
                    .push(Clue::new(Time::At(mark.at.to_string()), "`[[submitted]]`"));
            }
        }
        let rules = self.own_policy().map(|policy| policy.rules().map_err(|error| format!("{error:#}")));
        let cut_off = class.grading.deadline.as_deref().and_then(|text| self.deadline(text).ok());
        if rules.is_none() && (!self.extension.is_empty() && cut_off.is_none() || !self.submitted.is_empty())
        {
            let problem = if self.platform_deducts() {
                "have no effect with `by_platform`; enter them on the platform"
            } else {
                "need a table `[late]`"
            };
            applied.fail(Fault::Unfit, format!("`[[extension]]` and `[[submitted]]` {problem}"));
        }
        let due = rules.as_ref().and_then(|rules| rules.as_ref().ok()?.due());
        let of_cut_off = cut_off.as_ref().filter(|_| rules.is_none()).map(Rules::of_cut_off);
        let deducted = self.deducted_percent(names);
        let tests = Tests { grading: &class.grading, may_have_changed: class.earlier.is_some() };
        let mut rulings = Vec::new();
        for (at, graded) in class.graded.iter_mut().enumerate() {
            if applied.disowned.contains(&at) {
                rulings.push(Ruling::default());
                continue;
            }
            let own = stated.remove(&at).unwrap_or_default();
            let is_overruled = !own.times.is_empty() && graded.origin.is_dated();
            let mut clues = clues.remove(&at).unwrap_or_default();
            clues.times.extend(times(&graded.origin));
            clues.extensions.extend_from_slice(&own.extensions);
            if !own.times.is_empty() {
                // The stated time may be that of the last replacement, which makes earlier work of what that has set aside.
                let dated = |version| Version { times: clues.values(), ..version };
                graded.versions.extend(graded.set_aside.drain(..).map(dated));
                clues.times.clone_from(&own.times);
            }
            let plain = || Ruling {
                time: Vec::from_iter(clues.times.iter().map(late::describe)).join("; "),
                ..Ruling::default()
            };
            let mut ruling = match &rules {
                Some(Ok(rules)) => rules.apply(graded, &clues),
                Some(Err(error)) => Ruling { error: Some(Reason::inspect(error)), ..plain() },
                None => plain(),
            };
            if let Some((cut_off, commit)) = cut_off.as_ref().zip(graded.origin.commit.as_ref()) {
                check_commit(commit, late::extended(cut_off, &clues.extensions), &mut ruling);
                ruling.doubts.extend(doubt_about_age(commit, graded.origin.late, cut_off, due));
            }
            ruling.times = clues.values();
            let is_late = late::is_late(&ruling.times);
            let mut wanted = None;
            if self.platform_deducts() && graded.origin.late {
                graded.notes.push("these points are before the platform's late penalty".to_owned());
            }
            if self.platform_deducts() && is_late != Some(false) && graded.origin.commit.is_none() {
                wanted = tests.compare_for_platform(graded, &mut ruling);
            }
            ruling.doubts.extend(doubts_without_commit(graded, &clues.extensions));
            let valid = rules.as_ref().and_then(|rules| rules.as_ref().ok());
            if let Some(rules) = valid.or(of_cut_off.as_ref().filter(|_| graded.origin.commit.is_some())) {
                let comparison = Comparison {
                    rules,
                    times: &Vec::from_iter(times(&graded.origin).chain(clues.times.clone())),
                    extensions: &clues.extensions,
                    tests,
                    is_overruled,
                    deducted: deducted.get(&Target::Submission(at)).copied().unwrap_or_default(),
                };
                wanted = comparison.apply(graded, &mut ruling);
            }
            applied.wanted.extend(wanted.map(|version| (graded.name.clone(), version)));
            ruling.may_be_late = match valid {
                Some(_) => ruling.percent > 0.0 || graded.origin.late,
                None => is_late.unwrap_or(self.platform_deducts()),
            };
            if let Some(due) = due.or(cut_off.as_ref()) {
                ruling.doubts.extend(clues.extensions.iter().filter_map(|one| late::mistyped(due, one)));
            }
            applied.warnings.extend(ruling.warning.take().map(|text| (Target::Submission(at), text)));
            if let Some(error) = &ruling.error {
                // Other errors are those of the roster or the download.
                let in_force = valid.or(of_cut_off.as_ref());
                if in_force.is_none_or(|rules| *error == Reason::NoDue || !rules.can_read(&own)) {
                    applied.fault = Some(Fault::Invalid);
                }
                applied.unjudged.entry(error.clone()).or_default().push(at);
            }
            rulings.push(Ruling { points: graded.earned(), ..ruling });
        }

        let is_late = |at: usize| class.graded[at].origin.late || applied.disowned.contains(&at);
        if due.is_some() && class.graded.len() >= SMALLEST_CLASS && (0..class.graded.len()).all(is_late) {
            for ruling in &mut rulings {
                ruling.doubts.push(Reason::inspect("the whole class is late, so `due` may be wrong"));
            }
        }
        rulings
    }
}

/// Notices awards that raise a total above the points of all tests: a bonus, or points on another scale.
fn check_maximum(class: &Class, applied: &mut Applied) {
    let all = class.points();
    let awarded = class.graded.iter().enumerate().filter(|(_, graded)| !graded.awards.is_empty());
    let totals = awarded.map(|(at, graded)| (Target::Submission(at), graded.earned()));
    let absent = applied.awarded.iter().map(|(row, points)| (Target::Absent(*row), total([*points])));
    for (target, points) in totals.chain(absent).filter(|(_, points)| *points > all) {
        let warning = format!("an award raises the points above the maximum: {points} of {all}");
        applied.warnings.push((target, warning));
    }
}

/// Notices tables that may count one thing twice: those with the same reason, and those for different members of one team.
fn check_repeats<'a>(
    table: &str,
    marks: impl Iterator<Item = (&'a str, &'a [Typed])>,
    names: &Names,
    applied: &mut Applied,
) {
    let mut earlier: BTreeMap<Target, Vec<(&str, BTreeSet<&str>)>> = BTreeMap::new();
    for (why, students) in marks {
        let mut by_target: BTreeMap<Target, BTreeSet<&str>> = BTreeMap::new();
        for name in students {
            for target in names.students(name).unwrap_or_default() {
                by_target.entry(target).or_default().insert(name);
            }
        }
        for (target, named) in by_target {
            let others = earlier.entry(target).or_default();
            let is_repeated = others.iter().any(|(reason, other)| {
                reason.trim().eq_ignore_ascii_case(why.trim())
                    || other.is_disjoint(&named) && names.is_shared(target)
            });
            if is_repeated {
                let doubt = format!("several tables `[[{table}]]` add up, and may count one thing twice");
                applied.doubts.entry(target).or_default().insert(doubt);
            }
            others.push((why, named));
        }
    }
}

/// Returns the times in a download.
fn times(origin: &Origin) -> impl Iterator<Item = Clue<Time>> {
    let written = origin.at.clone().map(|at| Clue::new(Time::At(at), "the download"));
    let committed = origin.commit.as_ref().map(|commit| commit.unchanged_since.unwrap_or(commit.time));
    let committed = committed.and_then(|time| Timestamp::from_second(time).ok());
    let committed =
        committed.map(|at| Clue::new(Time::At(at.to_string()), "the commit, which its author can forge"));
    // Canvas marks every late upload.
    let flag = if origin.late { Some(Time::Late) } else { origin.attachment.map(|_| Time::Punctual) };
    [written, committed, flag.map(|flag| Clue::new(flag, "Canvas's file name"))].into_iter().flatten()
}
