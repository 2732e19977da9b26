//! The late policy in `marks.toml`: the share that a late upload loses.
//!
//! Each source of an upload's time allows a range of late days: an exact time allows one number, Moodle's truncated "1 day late" one or
//! two, Canvas's `LATE` any above zero. The ranges are intersected. The grade is then computed for both ends, and flagged if they differ.

use anyhow::{Context, Result, ensure};
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Span, Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};

use super::typed::Typed;
use crate::console::count;
use crate::grade::intake::dates::{self, DAY, Written};

/// The late days of an upload after the end of the late period.
pub(crate) const CLOSED: u32 = u32::MAX;

/// The most late days within that period.
const MOST_DAYS: u32 = CLOSED - 1;

/// The greatest plausible distance between a deadline and another time of its assignment.
pub(crate) const TERM: SignedDuration = SignedDuration::from_secs(120 * DAY);

/// Zones without daylight saving time, by which people mean places that have it.
pub(crate) const FIXED_ZONES: [&str; 3] = ["EST", "MST", "GMT"];

/// The table `[late]`. Percentages are of the points that the tests give.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Policy {
    due: Option<Typed>,
    /// The end of the late period.
    until: Option<Typed>,
    zone: Option<String>,
    grace_minutes: u32,
    /// Taken once.
    percent: f64,
    /// Taken for each calendar day or part of one.
    percent_per_day: f64,
    max_percent: Option<f64>,
    /// Whether the platform deducts instead of the grader.
    pub(crate) by_platform: bool,
}

/// The time of an upload, as far as one source knows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Time {
    /// A point in time, as it was written.
    At(String),
    /// Moodle's time of the last change, as it was written.
    Modified(String),
    /// The Unix times between which a commit's work was done. The first may be unknown.
    Committed(Option<i64>, i64),
    /// The days after the deadline, as they were written.
    Days(String),
    /// The hours, minutes and seconds after the deadline, as they were written.
    Lateness(String),
    /// The least and the most seconds after the deadline, or after the platform's extension.
    Delay([i64; 2], Option<String>),
    Punctual,
    Late,
    /// An empty cell under `days late`, which means on time unless another source has a time.
    Blank,
}

/// A later deadline.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Extension {
    Days(u32),
    Until(String),
    Unlimited,
}

/// A valid policy.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) policy: Policy,
    /// Without a deadline only delays are known, and count from an arbitrary instant.
    due: ZonedDateTime,
    until: Option<ZonedDateTime>,
}

/// The lateness of an upload.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lateness {
    /// The least and the most late days that its times allow.
    pub(crate) days: [u32; 2],
    /// The first and the last instant at which it may have arrived, if a source names a point in time.
    pub(crate) arrival: Option<[Timestamp; 2]>,
    /// Its times and its deadline, in words.
    pub(crate) time: String,
    pub(crate) deadline: String,
    /// The reason why some of its times are not used.
    pub(crate) problem: Option<String>,
}

impl Policy {
    /// Checks the numbers and the deadlines.
    pub(crate) fn rules(&self) -> Result<Rules> {
        let has_percentage = self.percent != 0.0 || self.percent_per_day != 0.0;
        ensure!(
            !(self.by_platform && has_percentage),
            "with `by_platform` and a percentage, students would lose points twice"
        );
        for percent in [self.percent, self.percent_per_day].into_iter().chain(self.max_percent) {
            ensure!((0.0..=100.0).contains(&percent), "{percent} is not a percentage from 0 to 100");
        }

        let until = self.until.as_deref().map(|text| self.deadline(text)).transpose()?;
        let due = self.due.as_deref().map(|text| self.deadline(text)).transpose()?.or(until.clone());
        ensure!(
            until.is_none() || due <= until,
            "`until` is the end of the late period, so it cannot be before `due`"
        );
        let due =
            due.unwrap_or(Timestamp::UNIX_EPOCH.to_zoned_datetime(self.zone()?.unwrap_or(TimeZone::UTC)));
        Ok(Rules { policy: self.clone(), due, until })
    }

    fn zone(&self) -> Result<Option<TimeZone>> {
        let named = |name: &str| {
            let is_fixed = FIXED_ZONES.iter().any(|fixed| fixed.eq_ignore_ascii_case(name));
            let zone = TimeZone::get(name).ok().filter(|_| !is_fixed);
            zone.with_context(|| {
                format!("`{name}` is not the time zone of a place, such as `America/New_York`")
            })
        };
        self.zone.as_deref().map(str::trim).map(named).transpose()
    }

    /// Reads a deadline. An offset alone does not say when the clocks change.
    fn deadline(&self, text: &str) -> Result<ZonedDateTime> {
        let written = Written::parse(text)?;
        let is_named =
            |zone: &TimeZone| zone.iana_name().is_some() || zone.to_fixed_offset().ok() == Some(Offset::UTC);
        let zone = self.zone()?.or(written.zone.clone().filter(is_named));
        written.deadline(
            &zone.with_context(|| {
                format!("the deadline `{text}` needs a `zone`, such as `America/New_York`")
            })?,
        )
    }
}

impl Rules {
    pub(crate) fn has_due(&self) -> bool {
        self.policy.due.is_some() || self.until.is_some()
    }

    /// Returns whether lateness can cost points.
    pub(crate) fn has_penalty(&self) -> bool {
        self.percent(MOST_DAYS) > 0.0 || self.until.is_some()
    }

    /// Returns the share that these late days cost.
    pub(crate) fn percent(&self, days: u32) -> f64 {
        let Policy { percent, percent_per_day, max_percent, .. } = self.policy;
        match days {
            0 => 0.0,
            CLOSED => 100.0,
            _ => (percent + percent_per_day * f64::from(days)).min(max_percent.unwrap_or(100.0)),
        }
    }

    /// Checks a time that staff have stated.
    pub(crate) fn check(&self, text: &str) -> Result<()> {
        ensure!(self.has_due(), "a point in time needs `due` in `[late]`");
        self.instants(&Time::At(text.to_owned())).map(drop)
    }

    /// Intersects the late days that the times of an upload allow. A time that contradicts the others widens the range instead.
    pub(crate) fn lateness(&self, times: &[Time], extensions: &[Extension]) -> Result<Lateness> {
        let times = Vec::from_iter(times.iter().filter(|time| **time != Time::Blank || times.len() == 1));
        let mut shown = Vec::from_iter(times.iter().map(|time| self.show(time)));
        shown.dedup();
        let time = shown.join("; ");
        let arrival = times.iter().rev().find_map(|time| self.arrival(time));
        let Some(deadlines) = self.extended(extensions)? else {
            return Ok(Lateness {
                arrival,
                time,
                deadline: "none, by an extension".to_owned(),
                ..Lateness::default()
            });
        };

        let mut problem = None;
        let mut days = [0, if self.until.is_some() { CLOSED } else { MOST_DAYS }];
        let mut contradicting = Vec::new();
        for time in times {
            match self.days(time, &deadlines) {
                Ok(own) if own[0] > days[1] || own[1] < days[0] => contradicting.push(own),
                Ok(own) => days = [days[0].max(own[0]), days[1].min(own[1])],
                Err(error) => problem = Some(format!("{error:#}")),
            }
        }
        for own in contradicting {
            days = [days[0].min(own[1]), days[1].max(own[0])];
            problem = Some("its times contradict each other".to_owned());
        }
        if !self.has_penalty() {
            days[1] = days[0];
        }

        let deadline = if self.has_due() { dates::show(&deadlines.due) } else { String::new() };
        Ok(Lateness { days, arrival, time, deadline, problem })
    }

    /// Returns the deadlines after the longest of some extensions; `None` if one is unlimited.
    fn extended(&self, extensions: &[Extension]) -> Result<Option<Deadlines>> {
        let later = |deadline: &ZonedDateTime| {
            extensions.iter().try_fold(deadline.clone(), |latest, extension| {
                anyhow::Ok(latest.max(match extension {
                    Extension::Days(days) => days_after(deadline, i64::from(*days))?,
                    Extension::Until(text) if self.has_due() => {
                        Written::parse(text)?.deadline(deadline.time_zone())?
                    }
                    // The platform has counted the delay from its own extension.
                    Extension::Until(_) | Extension::Unlimited => deadline.clone(),
                }))
            })
        };
        let deadlines =
            Deadlines { due: later(&self.due)?, until: self.until.as_ref().map(later).transpose()? };
        Ok((!extensions.contains(&Extension::Unlimited)).then_some(deadlines))
    }

    fn days(&self, time: &Time, deadlines: &Deadlines) -> Result<[u32; 2]> {
        let [first, last] = self.instants(time)?;
        Ok([
            first.map_or(Ok(0), |at| self.late_days(at, deadlines))?,
            last.map_or(Ok(CLOSED), |at| self.late_days(at, deadlines))?,
        ])
    }

    fn arrival(&self, time: &Time) -> Option<[Timestamp; 2]> {
        let (Time::At(text) | Time::Modified(text)) = time else { return None };
        Written::parse(text).and_then(|written| written.range(self.due.time_zone())).ok()
    }

    /// Returns the earliest and the latest instant that a source allows, where there is a bound.
    fn instants(&self, time: &Time) -> Result<[Option<Timestamp>; 2]> {
        let due = &self.due;
        let after = |start: &ZonedDateTime, seconds| {
            start.timestamp().checked_add(SignedDuration::from_secs(seconds)).ok()
        };
        Ok(match time {
            Time::At(_) | Time::Modified(_) | Time::Committed(..) if !self.has_due() => {
                anyhow::bail!("`[late]` has no `due`")
            }
            Time::At(text) | Time::Modified(text) => {
                let range = Written::parse(text)?.range(due.time_zone())?;
                ensure!(
                    range[0].duration_since(due.timestamp()).abs() < TERM,
                    "`{text}` is more than 120 days from the deadline"
                );
                range.map(Some)
            }
            Time::Committed(first, last) => {
                [*first, Some(*last)].map(|seconds| Timestamp::from_second(seconds?).ok())
            }
            Time::Days(text) => {
                let days = text.replace(',', ".").parse().ok().filter(|days: &f64| *days <= 120.0);
                let days = days
                    .with_context(|| format!("`{text:.100}` is not a number of days up to 120"))?
                    .max(0.0);
                [after(&days_after(due, days as i64)?, (days.fract() * DAY as f64) as i64); 2]
            }
            Time::Lateness(text) => {
                let seconds = dates::clock_duration(text)
                    .with_context(|| format!("`{text:.100}` is not a lateness, such as `26:05:00`"))?;
                [after(due, seconds).filter(|_| seconds > 0), after(due, seconds)]
            }
            Time::Delay(delay, Some(until)) if self.has_due() => {
                let start = Written::parse(until)?.deadline(due.time_zone())?;
                delay.map(|seconds| after(&start, seconds))
            }
            Time::Delay(delay, _) => delay.map(|seconds| after(due, seconds)),
            Time::Punctual | Time::Blank => [None, Some(due.timestamp())],
            Time::Late => [Some(end_of(due) + SignedDuration::from_secs(1)), None],
        })
    }

    /// Counts the calendar days, or parts of one, from a deadline and its grace period to an instant.
    fn late_days(&self, at: Timestamp, deadlines: &Deadlines) -> Result<u32> {
        let at = at.checked_sub(SignedDuration::from_mins(self.policy.grace_minutes.into()))?;
        if deadlines.until.as_ref().is_some_and(|until| at > end_of(until)) {
            return Ok(CLOSED);
        }

        let mut days = (at.duration_since(deadlines.due.timestamp()).as_secs() / DAY - 1).max(0);
        while at > end_of(&days_after(&deadlines.due, days)?) {
            days += 1;
        }
        Ok(u32::try_from(days)?)
    }

    fn show(&self, time: &Time) -> String {
        let in_zone = |at: Timestamp| dates::show(&at.to_zoned_datetime(self.due.time_zone().clone()));
        match time {
            Time::At(text) | Time::Modified(text) => text.clone(),
            Time::Committed(first, last) => {
                let show = |seconds| Timestamp::from_second(seconds).map(in_zone).unwrap_or_default();
                match first {
                    Some(first) if first == last => format!("committed {}", show(*last)),
                    Some(first) => format!("authored {}, amended or rebased {}", show(*first), show(*last)),
                    None => format!("committed {} or earlier, since the clone is shallow", show(*last)),
                }
            }
            Time::Days(days) => format!("{days} days late"),
            Time::Lateness(text) => format!("{text} late"),
            Time::Delay([least, _], _) => format!("{:#} late", SignedDuration::from_secs(*least)),
            Time::Punctual | Time::Blank => "on time".to_owned(),
            Time::Late => "late".to_owned(),
        }
    }
}

impl Lateness {
    /// Returns the grounds of its least penalty, for the student.
    pub(crate) fn grounds(&self, percent: f64) -> String {
        let delay = match self.days {
            [CLOSED, _] => "after the late period".to_owned(),
            [least, most] if least == most => format!("{} late", count(least as usize, "day")),
            _ => "late".to_owned(),
        };
        let due = if self.deadline.is_empty() { String::new() } else { format!(", due {}", self.deadline) };
        format!("{delay} ({percent} %); submitted: {}{due}", self.time)
    }
}

/// The deadline of some students, and the end of their late period.
struct Deadlines {
    due: ZonedDateTime,
    until: Option<ZonedDateTime>,
}

/// Returns the last instant that meets a deadline. One at 23:59 lasts until 23:59:59.
fn end_of(deadline: &ZonedDateTime) -> Timestamp {
    let rest = if deadline.second() == 0 { 59 } else { 0 };
    deadline.timestamp().checked_add(SignedDuration::new(rest, 999_999_999)).unwrap_or(Timestamp::MAX)
}

fn days_after(time: &ZonedDateTime, days: i64) -> Result<ZonedDateTime> {
    Ok(time.checked_add(Span::new().try_days(days)?)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: &str = "due = 2026-03-07T23:59:00\nzone = 'America/New_York'\npercent_per_day = 10\n";

    fn rules(policy: &str) -> Result<Rules> {
        toml_edit::de::from_str::<Policy>(policy)?.rules()
    }

    fn at(text: &str) -> Time {
        Time::At(text.to_owned())
    }

    #[test]
    fn days_end_with_the_deadlines_minute_on_the_wall_clock() {
        let rules = rules(&format!("{POLICY}until = '2026-03-10 23:59'")).unwrap();
        // The clocks go forward on the eighth.
        for (time, days) in [
            ("2026-03-07 23:59:59", 0),
            ("2026-03-08T04:59:30Z", 0),
            ("2026-03-08 00:00", 1),
            ("2026-03-08 23:59:30", 1),
            ("2026-03-09 00:10", 2),
            ("2026-03-10 23:59:59", 3),
            ("2026-03-11 00:00", CLOSED),
        ] {
            assert_eq!(rules.lateness(&[at(time)], &[]).unwrap().days, [days; 2], "{time}");
        }
    }

    #[test]
    fn the_longest_extension_moves_both_deadlines_and_never_back() {
        let rules = rules(&format!("{POLICY}until = '2026-03-08 23:59'\ngrace_minutes = 15")).unwrap();
        let until = |text: &str| Extension::Until(text.to_owned());
        for (extensions, days) in [
            (vec![], CLOSED),
            (vec![Extension::Days(1)], 1),
            (vec![Extension::Days(1), until("2026-03-10 00:00")], 0),
            (vec![until("2026-03-01 12:00"), Extension::Days(1)], 1),
            (vec![Extension::Unlimited], 0),
        ] {
            assert_eq!(
                rules.lateness(&[at("2026-03-10 00:10")], &extensions).unwrap().days,
                [days; 2],
                "{extensions:?}"
            );
        }
    }

    #[test]
    fn sources_narrow_the_days_down_and_a_contradiction_widens_them() {
        let rules = rules(POLICY).unwrap();
        let one_day = Time::Delay([DAY - 3600, DAY - 1], None);
        for (times, days, has_problem) in [
            (vec![], [0, MOST_DAYS], false),
            (vec![Time::Blank], [0, 0], false),
            (vec![Time::Blank, Time::Late], [1, MOST_DAYS], false),
            (vec![one_day.clone()], [1, 2], false),
            (vec![one_day, at("2026-03-08 23:59")], [1, 1], false),
            (vec![Time::Days("2".to_owned()), Time::Late], [2, 2], false),
            (vec![Time::Lateness("00:00:00".to_owned())], [0, 0], false),
            (vec![at("2026-03-09 12:00"), Time::Punctual], [0, 2], true),
            (vec![at("2025-03-07 12:00")], [0, MOST_DAYS], true),
            (vec![at("3/8/2026 12:00")], [0, MOST_DAYS], true),
        ] {
            let lateness = rules.lateness(&times, &[]).unwrap();
            assert_eq!((lateness.days, lateness.problem.is_some()), (days, has_problem), "{times:?}");
        }
    }

    #[test]
    fn a_wrong_policy_is_refused_with_its_cause() {
        for (policy, cause) in [
            ("due = 2026-03-01T23:59:00", "needs a `zone`"),
            ("due = 2026-03-01T23:59:00-05:00", "needs a `zone`"),
            ("due = 2026-03-01\nzone = 'UTC'", "needs a time of day"),
            ("zone = 'EST'", "not the time zone of a place"),
            ("zone = 'America/Los_Angels'", "not the time zone of a place"),
            ("percent = 110", "not a percentage"),
            ("percent = 10\nby_platform = true", "twice"),
            ("due = 2026-03-02T12:00:00Z\nuntil = 2026-03-01T12:00:00Z", "before `due`"),
        ] {
            let error = format!("{:#}", rules(policy).unwrap_err());
            assert!(error.contains(cause), "{policy}: {error}");
        }
    }
}
