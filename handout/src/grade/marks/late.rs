//! The late policy in `marks.toml`: the share that a late submission loses.
//!
//! Each source of a submission's time allows a range of late days: an exact time allows one number, Moodle's truncated "1 day late"
//! one or two, Canvas's `LATE` any above zero. The ranges are intersected. If the intersection is empty the sources disagree, and if
//! it spans two penalties the time is not known well enough; both need a person. The same is computed for each extension, and for
//! each zone that the deadline may be in. The least penalty applies, and a person is asked if another would differ. A time that
//! is more than a term from the deadline is mistyped or misread, so it is left out and needs a person.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anyhow::{Context, Result, ensure};
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Span, Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};

use crate::console::count;
use crate::grade::intake::dates::{self, DAY, TERM, Written};
use crate::grade::marks::typed::Typed;
use crate::grade::review::reason::Reason;
use crate::grade::store::grades::Graded;

/// The table `[late]`. Percentages are of the points that the submission earned.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Policy {
    due: Option<Typed>,
    /// The name of the course's time zone.
    zone: Option<String>,
    grace_minutes: u32,
    /// Taken once.
    percent: f64,
    /// Taken for each calendar day or part of one.
    percent_per_day: f64,
    max_percent: Option<f64>,
    /// Whether the platform deducts instead of the grader.
    pub(super) by_platform: bool,
}

/// A fact and its source, in words.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Clue<T> {
    pub(crate) value: T,
    pub(crate) source: String,
}

impl<T> Clue<T> {
    pub(crate) fn new(value: T, source: impl Into<String>) -> Self {
        Self { value, source: source.into() }
    }
}

/// The time of a submission, as far as one source knows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Time {
    /// A point in time, as it was written.
    At(String),
    /// The days after the deadline, as they were written.
    Days(String),
    /// The hours, minutes and seconds after the deadline, as they were written.
    Lateness(String),
    /// The least and the most seconds after the deadline, or after the platform's extension.
    Delay([i64; 2], Option<String>),
    Punctual,
    Late,
}

impl Time {
    /// Returns whether it is late, if that shows without a deadline.
    fn is_late(&self) -> Option<bool> {
        match self {
            Self::At(_) => None,
            Self::Days(_) | Self::Lateness(_) => Some(!self.is_no_delay()),
            Self::Delay(..) | Self::Late => Some(true),
            Self::Punctual => Some(false),
        }
    }

    pub(crate) fn is_no_delay(&self) -> bool {
        matches!(self, Self::Days(text) | Self::Lateness(text) if text.chars().all(|c| "0:.,".contains(c)))
    }
}

/// Returns whether any of these times is late, or `None` if none tells without a deadline.
pub(crate) fn is_late(times: &[Time]) -> Option<bool> {
    times.iter().filter_map(Time::is_late).max()
}

/// A later deadline for one submission.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Extension {
    Days(u32),
    Until(String),
    Unlimited,
}

impl Extension {
    /// Returns the extended deadline, which is never earlier than `due`; `None` if there is no limit.
    fn of(&self, due: &ZonedDateTime) -> Result<Option<ZonedDateTime>> {
        Ok(match self {
            Self::Days(days) => Some(days_after(due, i64::from(*days))?),
            Self::Until(text) => Some(Written::parse(text)?.deadline(due.time_zone())?.max(due.clone())),
            Self::Unlimited => None,
        })
    }
}

/// Returns a deadline after the longest of some extensions; `None` if there is no limit.
pub(crate) fn extended(due: &ZonedDateTime, extensions: &[Clue<Extension>]) -> Result<Option<ZonedDateTime>> {
    let all: Option<Vec<ZonedDateTime>> =
        extensions.iter().map(|clue| clue.value.of(due)).collect::<Result<_>>()?;
    Ok(all.map(|all| all.into_iter().fold(due.clone(), ZonedDateTime::max)))
}

/// Returns a doubt about an extension whose end seems mistyped.
pub(crate) fn mistyped(due: &ZonedDateTime, extension: &Clue<Extension>) -> Option<Reason> {
    let source = &extension.source;
    let Extension::Until(text) = &extension.value else { return None };
    let written = Written::parse(text).ok()?;
    let until = written.deadline(written.zone.as_ref().unwrap_or(due.time_zone())).ok()?;
    if until.duration_since(due).abs() > TERM {
        return Some(Reason::Inspect(format!("an extension is far from the deadline: {source}")));
    }
    (until.time_zone().iana_name().is_some() && written.contradicts(&until))
        .then(|| Reason::Inspect(format!("the offset of an extension contradicts the time zone: {source}")))
}

fn days_after(time: &ZonedDateTime, days: i64) -> Result<ZonedDateTime> {
    Ok(time.checked_add(Span::new().try_days(days)?)?)
}

/// The sources for one submission.
#[derive(Debug, Default)]
pub(crate) struct Clues {
    /// The first one prevails in a conflict.
    pub(crate) times: Vec<Clue<Time>>,
    pub(crate) extensions: Vec<Clue<Extension>>,
    /// Whether it counts as on time if no source has a time.
    pub(crate) is_on_time_by_default: bool,
}

impl Clues {
    /// Returns the times without their sources.
    pub(crate) fn values(&self) -> Vec<Time> {
        if self.times.is_empty() && self.is_on_time_by_default {
            return vec![Time::Punctual];
        }
        self.times.iter().map(|clue| clue.value.clone()).collect()
    }
}

/// The percentage that some work loses.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Penalty {
    pub(crate) least: f64,
    /// Whether its times agree, and allow no other penalty.
    pub(crate) is_certain: bool,
}

/// The grounds of a submission's penalty, in words.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ruling {
    pub(crate) time: String,
    pub(crate) deadline: String,
    /// The times of the latest work.
    pub(crate) times: Vec<Time>,
    /// Whether the work that counts is late, or may be late on a platform that deducts.
    pub(crate) may_be_late: bool,
    /// The most test points of the earlier work that may be worth more, although it does not count.
    pub(crate) earlier_points: Option<f64>,
    /// Whether the platform calls that work late too.
    pub(crate) is_earlier_late: bool,
    /// The penalty of the latest work.
    pub(crate) percent: f64,
    /// The points after waivers and the late policy, before other marks.
    pub(crate) points: f64,
    /// The conflicts that need a person.
    pub(crate) doubts: Vec<Reason>,
    /// A doubt that needs no answer.
    pub(crate) warning: Option<String>,
    /// The information that the policy lacks.
    pub(crate) error: Option<Reason>,
}

impl Ruling {
    pub(crate) fn flag(&mut self, text: impl Into<String>) {
        self.doubts.push(Reason::inspect(text));
    }
}

/// A valid policy.
#[derive(Debug)]
pub(crate) struct Rules<'a> {
    policy: &'a Policy,
    /// The deadline in each zone that it may be in. Without one, only delays are known, and count from an arbitrary instant.
    dues: Vec<ZonedDateTime>,
}

/// The late days of a submission under one deadline.
#[derive(Clone, Debug)]
struct Days {
    least: u32,
    most: u32,
    /// Whether a source has the time to the minute.
    is_exact: bool,
    is_disputed: bool,
    deadline: String,
    until: Option<ZonedDateTime>,
}

const UNBOUNDED: u32 = u32::MAX;

/// Zones with a fixed offset, each with a place that people may mean by it, and that changes its clocks.
const PLACES: [(&str, &str); 3] =
    [("EST", "America/New_York"), ("MST", "America/Denver"), ("GMT", "Europe/London")];

impl Policy {
    pub(super) fn has_penalty(&self) -> bool {
        self.percent != 0.0 || self.percent_per_day != 0.0
    }

    /// Returns whether it has a penalty, and all work until `cut_off` is on time. Its last minute does not count: staff write one
    /// deadline as 23:59, 23:59:59 or midnight.
    pub(super) fn begins_after(&self, cut_off: &ZonedDateTime) -> bool {
        let Ok(rules) = self.rules() else { return false };
        let last = cut_off.saturating_sub(SignedDuration::from_mins(1)).timestamp();
        let days = rules.due().and_then(|due| rules.late_days(last, due).ok());
        self.has_penalty() && days == Some(0)
    }

    /// Checks the numbers and the deadline.
    pub(crate) fn rules(&self) -> Result<Rules<'_>> {
        ensure!(!self.by_platform, "with `by_platform` and a percentage, students would lose points twice");
        for percent in [self.percent, self.percent_per_day].into_iter().chain(self.max_percent) {
            ensure!((0.0..=100.0).contains(&percent), "{percent} is not a percentage from 0 to 100");
        }
        let zone = self.zone()?;
        let Some(due) = &self.due else {
            return Ok(Rules {
                policy: self,
                dues: vec![Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC)],
            });
        };
        let due = self.deadline(due)?;
        // Other times are in the course's zone, even if the deadline names another.
        let due = zone.map(|zone| due.with_time_zone(zone)).unwrap_or(due);
        let is_named = due.time_zone().iana_name().is_some() || due.offset() == Offset::UTC;
        Ok(Rules { policy: self, dues: if is_named { vec![due] } else { in_possible_zones(due) } })
    }

    fn zone(&self) -> Result<Option<TimeZone>> {
        let named = |name: &str| {
            TimeZone::get(name.trim())
                .ok()
                .with_context(|| format!("`{name}` is not a time zone, such as `America/New_York`"))
        };
        self.zone.as_deref().map(named).transpose()
    }

    /// Returns the place that a zone with a fixed offset may stand for, and the deadline there.
    fn due_in_place(&self) -> Option<(&'static str, ZonedDateTime)> {
        let name = self.zone.as_deref()?.trim();
        let (_, place) = PLACES.into_iter().find(|(fixed, _)| fixed.eq_ignore_ascii_case(name))?;
        let zone = TimeZone::get(place).ok()?;
        let due = Written::parse(self.due.as_deref()?).ok()?.deadline(&zone).ok()?;
        Some((place, due))
    }

    /// Reads a deadline, in its own zone or in the course's.
    pub(crate) fn deadline(&self, text: &str) -> Result<ZonedDateTime> {
        let written = Written::parse(text)?;
        let zone = written.zone.clone().or(self.zone()?).or(written.stated_offset().map(TimeZone::fixed));
        let zone = zone.with_context(|| {
            format!("the deadline `{text}` needs a time zone, such as `America/New_York`")
        })?;
        let due = written.deadline(&zone)?;
        ensure!(
            !written.contradicts(&due),
            "the offset of `{text}` contradicts its time zone, in which that is {}",
            dates::show(&due)
        );
        Ok(due)
    }
}

/// Returns a deadline with a bare offset, and the same in each zone that has this offset then and changes it within a term.
fn in_possible_zones(due: ZonedDateTime) -> Vec<ZonedDateTime> {
    let (at, database) = (due.timestamp(), jiff::tz::db());
    let zones = database.available().filter_map(|name| database.get(name.as_str()).ok());
    let mut by_changes = BTreeMap::new();
    for zone in zones.filter(|zone| zone.to_offset(at) == due.offset()) {
        let changes = zone.preceding(at).take(1).chain(zone.following(at).take(1));
        let changes = changes.map(|change| (change.timestamp(), change.offset().seconds()));
        let near: Vec<_> = changes.filter(|(when, _)| when.duration_since(at).abs() < TERM).collect();
        by_changes.insert(near, at.to_zoned_datetime(zone.clone()));
    }
    by_changes.insert(Vec::new(), due);
    by_changes.into_values().collect()
}

impl Rules<'_> {
    /// Returns the rules of `--deadline` alone: later work earns nothing.
    pub(crate) fn of_cut_off(cut_off: &ZonedDateTime) -> Self {
        static POLICY: LazyLock<Policy> =
            LazyLock::new(|| Policy { due: Some(Typed::default()), percent: 100.0, ..Policy::default() });
        Self { policy: &POLICY, dues: vec![cut_off.clone()] }
    }

    /// Returns the deadline, if the policy states one.
    pub(crate) fn due(&self) -> Option<&ZonedDateTime> {
        self.policy.due.as_ref().and(self.dues.first())
    }

    /// Returns whether all these times and extensions are valid.
    pub(crate) fn can_read(&self, clues: &Clues) -> bool {
        let due = &self.dues[0];
        extended(due, &clues.extensions).is_ok()
            && clues.times.iter().all(|clue| self.instants(&clue.value, due).is_ok())
    }

    /// Takes the penalty off a submission.
    pub(crate) fn apply(&self, graded: &mut Graded, clues: &Clues) -> Ruling {
        let default = Clue::new(Time::Punctual, "a blank `days late`");
        let mut times = self.usable(&clues.times);
        if times.is_empty() && clues.is_on_time_by_default {
            times.push(&default);
        }
        let mut ruling = Ruling {
            time: Vec::from_iter(times.iter().map(|clue| describe(clue))).join("; "),
            ..Ruling::default()
        };
        if let Err(error) = self.judge(graded, &times, &clues.extensions, &mut ruling) {
            ruling.error =
                Some(error.downcast().unwrap_or_else(|error| Reason::Inspect(format!("{error:#}"))));
        }
        // No penalty could change anything.
        if graded.tests().all(|(_, record)| record.earned == 0.0) && graded.versions.is_empty() {
            (ruling.doubts, ruling.error) = (Vec::new(), None);
            ruling.warning = None;
        }
        ruling
    }

    /// Without a deadline, leaves out the points in time if there are other times.
    fn usable<'c>(&self, times: &'c [Clue<Time>]) -> Vec<&'c Clue<Time>> {
        let is_relative = |clue: &Clue<Time>| !matches!(clue.value, Time::At(_));
        let keeps_all = self.policy.due.is_some() || !times.iter().any(is_relative);
        times.iter().filter(|clue| keeps_all || is_relative(clue)).collect()
    }

    fn judge(
        &self,
        graded: &mut Graded,
        times: &[&Clue<Time>],
        extensions: &[Clue<Extension>],
        ruling: &mut Ruling,
    ) -> Result<()> {
        let none = [Clue::new(Extension::Days(0), "`due`")];
        let extensions = if extensions.is_empty() { &none } else { extensions };
        let times = &self.plausible(times, extensions, ruling)?;
        if times.is_empty() && !ruling.doubts.is_empty() {
            return Ok(());
        }
        let mut by_zone = Vec::new();
        for due in &self.dues {
            let each = extensions.iter().map(|extension| self.days(due, extension, times));
            by_zone.push(self.least(each.collect::<Result<_>>()?));
        }
        let are_extensions_in_conflict = by_zone.iter().any(|(_, differs)| *differs);
        let (days, needs_zone) = self.least(by_zone.into_iter().map(|(days, _)| days).collect());
        ruling.deadline.clone_from(&days.deadline);
        if days.is_disputed {
            ruling.doubts.push(Reason::TimesDisagree { times: ruling.time.clone() });
        }
        if are_extensions_in_conflict {
            let sources = Vec::from_iter(extensions.iter().map(|clue| clue.source.as_str())).join("; ");
            ruling.flag(format!("its extensions disagree ({sources}), so the longest applies"));
        }
        if needs_zone {
            let advice = "so the least penalty applies; name the `zone` in `[late]`";
            ruling.flag(format!("a change of the clocks may decide its penalty, {advice}"));
        }
        ruling.warning = self.daylight_saving(&days, times, extensions);
        graded.origin.late = days.least > 0 || graded.origin.late && days.most > 0;
        let is_known = days.is_exact || days.least == days.most;
        if days.least > 0 {
            let why = if is_known {
                format!("{} late", count(days.least as usize, "day"))
            } else {
                "late".to_owned()
            };
            ruling.percent = self.penalty(days.least);
            graded.deduct_percent(ruling.percent, &why);
            if let Some(deduction) = graded.deductions.last_mut() {
                deduction.why += &self.grounds(times, &days);
            }
        }
        if !is_known && self.penalty(days.least) != self.penalty(days.most) {
            anyhow::bail!(if times.is_empty() { Reason::NoTime } else { Reason::UnknownDelay });
        }
        Ok(())
    }

    /// Returns a warning if the penalty would differ in the place that the zone may stand for.
    fn daylight_saving(
        &self,
        days: &Days,
        times: &[&Clue<Time>],
        extensions: &[Clue<Extension>],
    ) -> Option<String> {
        let (place, due) = self.policy.due_in_place()?;
        let each = extensions.iter().filter_map(|extension| self.days(&due, extension, times).ok());
        let there = self.penalty(each.map(|days| days.least).min()?);
        let here = self.penalty(days.least);

        (there != here).then(|| {
            format!("`zone` has no daylight saving time; with `{place}` the penalty would be {there}%, not {here}%")
        })
    }

    /// Returns the time and the deadline behind a penalty, for the student.
    fn grounds(&self, times: &[&Clue<Time>], days: &Days) -> String {
        let exact = times.iter().find(|clue| matches!(clue.value, Time::At(_)) && !days.is_disputed);
        let time = exact.or(times.first()).map(|clue| match clue.value {
            Time::At(_) => format!("; submitted {}", self.show(&clue.value)),
            _ => format!("; {}", describe(clue)),
        });
        let due = self.due().and(days.until.as_ref()).map(|until| format!(", due {}", dates::show(until)));
        time.into_iter().chain(due).collect()
    }

    /// Returns a time in the course's zone, or else as it was written.
    pub(crate) fn show(&self, time: &Time) -> String {
        let due = &self.dues[0];
        match (time, self.instants(time, due)) {
            (Time::At(_), Ok([Some(first), Some(last)])) if last.duration_since(first).as_secs() < 60 => {
                dates::show(&first.to_zoned_datetime(due.time_zone().clone()))
            }
            _ => in_words(time),
        }
    }

    /// Returns the penalty of work with these times, under the most lenient deadline.
    pub(crate) fn penalty_of(&self, times: &[Time], extensions: &[Clue<Extension>]) -> Result<Penalty> {
        let clues = Vec::from_iter(times.iter().map(|time| Clue::new(time.clone(), "")));
        let none = Clue::new(Extension::Days(0), "");
        let mut all = Vec::new();
        for due in &self.dues {
            for extension in extensions.iter().chain([&none]) {
                all.push(self.days(due, extension, &self.usable(&clues))?);
            }
        }

        let (days, _) = self.least(all);
        let least = self.penalty(days.least);
        let is_known = days.is_exact || least == self.penalty(days.most);
        Ok(Penalty { least, is_certain: is_known && !days.is_disputed })
    }

    /// Returns the times that are within a term of the deadline or of its extension, and notes a doubt about each other one.
    fn plausible<'c>(
        &self,
        times: &[&'c Clue<Time>],
        extensions: &[Clue<Extension>],
        ruling: &mut Ruling,
    ) -> Result<Vec<&'c Clue<Time>>> {
        let due = &self.dues[0];
        let Some(last) = extended(due, extensions)? else { return Ok(times.to_vec()) };
        let is_far = |at: Timestamp| {
            due.timestamp().duration_since(at) > TERM || at.duration_since(last.timestamp()) > TERM
        };
        let mut plausible = Vec::new();
        for clue in times {
            if self.instants(&clue.value, due)?.into_iter().flatten().any(is_far) {
                let time = describe(clue);
                ruling.flag(format!("a time is far from the deadline, so it is not used: {time}"));
            } else {
                plausible.push(*clue);
            }
        }
        Ok(plausible)
    }

    /// Returns the most lenient of some outcomes, and whether another has a different penalty.
    fn least(&self, mut all: Vec<Days>) -> (Days, bool) {
        all.sort_by_key(|days| (days.least, days.is_disputed, days.most));
        let differs = all.iter().any(|days| self.penalty(days.least) != self.penalty(all[0].least));
        (all.swap_remove(0), differs)
    }

    /// Intersects the ranges of all sources.
    fn days(&self, due: &ZonedDateTime, extension: &Clue<Extension>, times: &[&Clue<Time>]) -> Result<Days> {
        let is_relative = |clue: &&Clue<Time>| matches!(clue.value, Time::Delay(_, Some(_)) | Time::Punctual);
        let deadline = match &extension.value {
            // The platform has already counted from the extension.
            Extension::Until(_) if self.policy.due.is_none() && times.iter().any(is_relative) => {
                Some(due.clone())
            }
            Extension::Until(_) => self.needs_due().and_then(|()| extension.value.of(due))?,
            other => other.of(due)?,
        };
        let shown = match &deadline {
            None => format!("none ({})", extension.source),
            Some(deadline) if self.policy.due.is_none() && deadline == due => "the platform's".to_owned(),
            Some(_) if self.policy.due.is_none() => format!("the platform's, and {}", extension.source),
            Some(deadline) if deadline == due => format!("{} (`due`)", dates::show(due)),
            Some(deadline) => format!("{} ({})", dates::show(deadline), extension.source),
        };
        let mut days = Days {
            least: 0,
            most: UNBOUNDED,
            is_exact: false,
            is_disputed: false,
            deadline: shown,
            until: deadline.clone(),
        };
        let Some(deadline) = deadline else { return Ok(Days { most: 0, ..days }) };
        for clue in times {
            let instants = self.instants(&clue.value, due)?;
            let least = instants[0].map_or(Ok(0), |at| self.late_days(at, &deadline))?;
            let most = instants[1].map_or(Ok(UNBOUNDED), |at| self.late_days(at, &deadline))?;
            if least > days.most || most < days.least {
                let (before, after) = if least > days.most { (days.most, least) } else { (most, days.least) };
                days.is_disputed |= self.penalty(before) != self.penalty(after);
                continue;
            }
            (days.least, days.most) = (days.least.max(least), days.most.min(most));
            days.is_exact |=
                matches!(instants, [Some(first), Some(last)] if last.duration_since(first).as_secs() < 60);
        }
        Ok(days)
    }

    fn needs_due(&self) -> Result<()> {
        ensure!(self.policy.due.is_some(), Reason::NoDue);
        Ok(())
    }

    /// Returns the earliest and the latest instant that a source allows, where there is a bound.
    fn instants(&self, time: &Time, due: &ZonedDateTime) -> Result<[Option<Timestamp>; 2]> {
        let after = |start: &ZonedDateTime, seconds| {
            start.timestamp().checked_add(SignedDuration::from_secs(seconds)).ok()
        };
        Ok(match time {
            Time::At(text) => {
                self.needs_due().and_then(|()| Written::parse(text)?.range(due.time_zone()))?.map(Some)
            }
            Time::Days(text) => {
                let days = text.replace(',', ".").parse().ok().filter(|days: &f64| *days < 1e5);
                let days = days.with_context(|| format!("`{text}` is not a number of days"))?.max(0.0);
                [after(&days_after(due, days as i64)?, (days.fract() * DAY as f64) as i64); 2]
            }
            Time::Lateness(text) => {
                let seconds = dates::clock_duration(text)
                    .with_context(|| format!("`{text:.100}` is not a lateness, such as `26:05:00`"))?;
                [after(due, seconds).filter(|_| seconds > 0), after(due, seconds)]
            }
            Time::Delay(delay, Some(until)) if self.policy.due.is_some() => {
                let start = Written::parse(until)?.deadline(due.time_zone())?;
                delay.map(|seconds| after(&start, seconds))
            }
            Time::Delay(delay, _) => delay.map(|seconds| after(due, seconds)),
            Time::Punctual => [None, after(due, 0)],
            Time::Late => [after(due, 1), None],
        })
    }

    /// Counts the calendar days, or parts of one, from a deadline and its grace period to an instant.
    fn late_days(&self, at: Timestamp, deadline: &ZonedDateTime) -> Result<u32> {
        let at = at.checked_sub(SignedDuration::from_mins(self.policy.grace_minutes.into()))?;
        let mut days = (at.duration_since(deadline.timestamp()).as_secs() / DAY - 1).max(0);
        while at > days_after(deadline, days)?.timestamp() {
            days += 1;
        }
        Ok(u32::try_from(days)?)
    }

    fn penalty(&self, days: u32) -> f64 {
        let Policy { percent, percent_per_day, max_percent, .. } = self.policy;
        if days == 0 {
            0.0
        } else {
            (percent + percent_per_day * f64::from(days)).min(max_percent.unwrap_or(100.0))
        }
    }
}

/// Returns a time with its source.
pub(crate) fn describe(clue: &Clue<Time>) -> String {
    format!("{} by {}", in_words(&clue.value), clue.source)
}

fn in_words(time: &Time) -> String {
    match time {
        Time::At(text) => text.clone(),
        Time::Days(days) => format!("{days} days late"),
        Time::Lateness(text) => format!("{text} late"),
        Time::Delay([least, _], _) => format!("{:#} late", SignedDuration::from_secs(*least)),
        Time::Punctual => "on time".to_owned(),
        Time::Late => "late".to_owned(),
    }
}
