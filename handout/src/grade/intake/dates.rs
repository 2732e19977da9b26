//! Times as people and course platforms write them. Every unambiguous English spelling is read, and no ambiguous one.

use anyhow::{Context, Result, ensure};
use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::fmt::strtime;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

pub(crate) const DAY: i64 = 24 * 3600;

/// The formats of a time of day, each with the seconds by which the true time may be later.
const CLOCKS: [(&str, i64); 5] =
    [("%H:%M:%S", 0), ("%H:%M", 59), ("%I:%M:%S%p", 0), ("%I:%M%p", 59), ("%I%p", 59)];

/// The formats of a date whose parts are joined by `-`, with the name of its month first.
const DATES: [&str; 5] = ["%d-%m-%Y", "%m-%d-%Y", "%Y-%m-%d", "%b-%d-%Y", "%b-%Y-%d"];

/// Abbreviations with their hours ahead of UTC. Others, such as CST and IST, are read only if the course's zone uses them.
const ABBREVIATIONS: [(&str, i8); 18] = [
    ("z", 0),
    ("utc", 0),
    ("gmt", 0),
    ("aoe", -12),
    ("pst", -8),
    ("pdt", -7),
    ("mst", -7),
    ("mdt", -6),
    ("est", -5),
    ("edt", -4),
    ("cet", 1),
    ("cest", 2),
    ("eet", 2),
    ("eest", 3),
    ("jst", 9),
    ("kst", 9),
    ("aest", 10),
    ("aedt", 11),
];

/// The zones that people usually mean by those abbreviations that hold for a part of the year.
const SEASONAL: [&str; 6] = [
    "America/Los_Angeles",
    "America/Denver",
    "America/New_York",
    "Europe/Berlin",
    "Europe/Helsinki",
    "Australia/Sydney",
];

/// The greatest plausible distance between a deadline and another time of its assignment.
pub(crate) const TERM: SignedDuration = SignedDuration::from_secs(120 * DAY);

/// A time as it was written, which may lack a zone, seconds, or the time of day.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    text: String,
    civil: DateTime,
    /// The seconds by which the true time may be later.
    slack: i64,
    offset: Option<Offset>,
    pub(crate) zone: Option<TimeZone>,
    abbreviation: Option<String>,
}

impl Written {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        Parts::of(text)
            .and_then(|parts| parts.finish(text))
            .or_else(|| machine_readable(text))
            .with_context(|| format!("`{text:.100}` is not an unambiguous time, such as `2026-03-01 23:59`"))
    }

    /// Returns the earliest and the latest instant that it may mean. `zone` applies unless it has its own.
    pub(crate) fn range(&self, zone: &TimeZone) -> Result<[Timestamp; 2]> {
        let last = self.civil.checked_add(SignedDuration::from_secs(self.slack))?;
        Ok([self.instants(self.civil, zone)?[0], self.instants(last, zone)?[1]])
    }

    /// Returns it as a deadline. In the hour that repeats when clocks go back, that is the later instant.
    pub(crate) fn deadline(&self, zone: &TimeZone) -> Result<ZonedDateTime> {
        ensure!(self.slack < 60, "`{}` needs a time of day", self.text);
        Ok(self.instants(self.civil, zone)?[1].to_zoned_datetime(zone.clone()))
    }

    fn instants(&self, civil: DateTime, zone: &TimeZone) -> Result<[Timestamp; 2]> {
        let zone = self.zone.as_ref().unwrap_or(zone);
        if let Some(offset) = self.offset {
            return Ok([offset.to_timestamp(civil)?; 2]);
        }
        let ambiguous = zone.to_ambiguous_timestamp(civil);
        let both = [ambiguous.earlier()?, ambiguous.later()?];
        let Some(abbreviation) = &self.abbreviation else { return Ok(both) };
        let own = both
            .into_iter()
            .find(|at| zone.to_offset_info(*at).abbreviation().eq_ignore_ascii_case(abbreviation));
        let mut zones = SEASONAL.iter().filter_map(|name| TimeZone::get(name).ok()).chain([zone.clone()]);
        ensure!(
            own.is_some() || !zones.any(|zone| is_out_of_season(abbreviation, civil, &zone)),
            "the abbreviation in `{}` contradicts the time of year; name the zone, such as `America/New_York`",
            self.text
        );
        let known = ABBREVIATIONS.iter().find(|(name, _)| name == abbreviation);
        let known = known.and_then(|(_, hours)| Offset::constant(*hours).to_timestamp(civil).ok());
        let at = own
            .or(known)
            .with_context(|| format!("the time zone of `{}` is unknown or ambiguous", self.text))?;
        Ok([at; 2])
    }

    /// Returns whether it has a numeric offset that is neither UTC's nor that of a zone at this time.
    pub(crate) fn contradicts(&self, at: &ZonedDateTime) -> bool {
        self.offset.is_some_and(|offset| offset != at.offset() && offset != Offset::UTC)
    }

    /// Returns the offset that it states, as a number or by an abbreviation.
    pub(crate) fn stated_offset(&self) -> Option<Offset> {
        let known = ABBREVIATIONS.iter().find(|(name, _)| Some(*name) == self.abbreviation.as_deref());
        self.offset.or(known.map(|(_, hours)| Offset::constant(*hours)))
    }
}

/// Returns whether a zone uses an abbreviation only in the other part of the year. People write EST in April, and mean EDT.
fn is_out_of_season(abbreviation: &str, civil: DateTime, zone: &TimeZone) -> bool {
    let is_used = |civil: DateTime| {
        let ambiguous = zone.to_ambiguous_timestamp(civil);
        let mut instants = [ambiguous.earlier(), ambiguous.later()].into_iter().flatten();
        instants.any(|at| zone.to_offset_info(at).abbreviation().eq_ignore_ascii_case(abbreviation))
    };
    !is_used(civil) && [1, 7].into_iter().any(|month| is_used(Date::constant(civil.year(), month, 15).into()))
}

/// Reads a duration `H:M:S` as seconds.
pub(crate) fn clock_duration(text: &str) -> Option<i64> {
    let parts: Vec<u16> = text.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    (parts.len() == 3).then(|| parts.into_iter().fold(0, |sum, part| sum * 60 + i64::from(part)))
}

/// Formats an instant for reports.
pub(crate) fn show(at: &ZonedDateTime) -> String {
    at.strftime("%Y-%m-%d %H:%M:%S %:z").to_string()
}

/// Reads Unix times and the compact form of ISO 8601.
fn machine_readable(text: &str) -> Option<Written> {
    let unix = text
        .parse()
        .ok()
        .filter(|_| text.len() == 10)
        .and_then(|seconds| Timestamp::from_second(seconds).ok());
    let (civil, offset) = match unix.or_else(|| text.parse().ok()) {
        Some(at) => (Offset::UTC.to_datetime(at), Some(Offset::UTC)),
        None => (text.parse().ok().filter(|_| text.contains('T'))?, None),
    };
    Some(Written { text: text.to_owned(), civil, slack: 0, offset, zone: None, abbreviation: None })
}

/// The words of a time, sorted by their meaning.
#[derive(Default)]
struct Parts {
    /// The numbers of the date in their order, after the month if that is a word.
    date: Vec<String>,
    has_dots: bool,
    weekday: Option<Weekday>,
    clock: Option<String>,
    offset: Option<Offset>,
    zone: Option<TimeZone>,
    abbreviation: Option<String>,
}

/// Fills a part; a second, different value makes the text invalid.
fn set<T: PartialEq>(part: &mut Option<T>, value: T) -> Option<()> {
    part.as_ref().is_none_or(|old| *old == value).then(|| *part = Some(value))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

impl Parts {
    fn of(text: &str) -> Option<Self> {
        // JavaScript spells the zone out after the offset.
        let text = text
            .split_once(" (")
            .filter(|(before, _)| before.contains("GMT"))
            .map_or(text, |(before, _)| before);
        let mut parts = Self::default();
        for word in
            text.split(|c: char| c.is_whitespace() || ",[]()".contains(c)).filter(|word| !word.is_empty())
        {
            if word.starts_with(char::is_alphabetic)
                && word.contains('/')
                && let Ok(zone) = TimeZone::get(word)
            {
                set(&mut parts.zone, zone)?;
                continue;
            }
            let word = word.to_lowercase().replace('−', "-").replace(".m.", "m");
            match word
                .split_once('t')
                .filter(|(date, time)| date.ends_with(char::is_numeric) && time.contains(':'))
            {
                Some((date, time)) => parts.add(date).and_then(|()| parts.add(time))?,
                None => parts.add(&word)?,
            }
        }
        Some(parts)
    }

    fn add(&mut self, word: &str) -> Option<()> {
        let (digits, rest) = word
            .split_at(word.find(|c: char| !c.is_ascii_digit() && !":.".contains(c)).unwrap_or(word.len()));
        let signed = ["gmt", "utc"].iter().find_map(|name| word.strip_prefix(name)).unwrap_or(word);
        match word {
            "" | "at" | "of" | "on" | "the" | "-" | "@" => {}
            "noon" => return self.add("12pm"),
            "am" | "pm" => self.clock = Some(self.clock.take().or_else(|| self.date.pop())? + word),
            _ if signed.starts_with(['+', '-']) => set(&mut self.offset, offset(signed)?)?,
            _ if digits.contains(':') || !digits.is_empty() && matches!(rest, "am" | "pm") => {
                // Only seconds have a fraction.
                let fraction = digits.split_once('.').filter(|_| digits.matches(':').count() == 2);
                set(&mut self.clock, fraction.map_or(digits, |(whole, _)| whole).to_owned())?;
                return self.add(rest);
            }
            _ => {
                self.has_dots |= word.matches('.').count() >= 2;
                for piece in word.split(['-', '/', '.']).filter(|piece| !piece.is_empty()) {
                    self.add_to_date(piece)?;
                }
            }
        }
        Some(())
    }

    fn add_to_date(&mut self, piece: &str) -> Option<()> {
        let number =
            ["st", "nd", "rd", "th"].iter().find_map(|ending| piece.strip_suffix(ending)).unwrap_or(piece);
        // The first three letters of a month or a weekday are enough, but the rest must be English too.
        let name = |short, long| {
            let named = strtime::parse(short, piece.get(..3)?).ok()?;
            named.to_string(long).ok()?.to_lowercase().starts_with(piece).then_some(named)
        };
        if is_digits(number) {
            self.date.push(number.to_owned());
        } else if name("%b", "%B").is_some() {
            self.date.insert(0, piece[..3].to_owned());
        } else if let Some(day) = name("%a", "%A") {
            set(&mut self.weekday, day.weekday()?)?;
        } else {
            let is_zone = piece.len() <= 4
                && self.clock.is_some()
                && piece.bytes().all(|byte| byte.is_ascii_alphabetic());
            is_zone.then(|| set(&mut self.abbreviation, piece.to_owned()))??;
        }
        Some(())
    }

    /// Returns the only date that the parts can mean. With dots between them, the day precedes the month.
    fn date(&self) -> Option<Date> {
        let text = self.date.join("-");
        let formats = DATES.iter().filter(|format| !(self.has_dots && format.starts_with("%m")));
        let mut dates = formats.filter_map(|format| Date::strptime(format, &text).ok()).filter(|date| {
            date.year() >= 1000 && self.weekday.is_none_or(|weekday| weekday == date.weekday())
        });
        dates.next().filter(|date| dates.all(|other| other == *date))
    }

    fn finish(self, text: &str) -> Option<Written> {
        let (date, clock) = (self.date()?, self.clock.as_deref());
        let (civil, slack) = match clock {
            None => (date.into(), DAY - 1),
            Some("24:00") => (date.tomorrow().ok()?.into(), 59),
            Some("24:00:00") => (date.tomorrow().ok()?.into(), 0),
            Some(clock) => CLOCKS.iter().find_map(|(format, slack)| {
                Some((date.to_datetime(Time::strptime(format, clock).ok()?), *slack))
            })?,
        };
        let Self { offset, zone, abbreviation, .. } = self;
        Some(Written { text: text.to_owned(), civil, slack, offset, zone, abbreviation })
    }
}

/// Reads `-8`, `-0800` or `-08:00`.
fn offset(text: &str) -> Option<Offset> {
    let (sign, rest) = (if text.starts_with('-') { -1 } else { 1 }, &text[1..]);
    let compact = || rest.split_at_checked(2).filter(|_| rest.len() == 4);
    let (hours, minutes) = rest.split_once(':').or_else(compact).unwrap_or((rest, "0"));
    let number =
        |text: &str, most: i32| text.parse::<i32>().ok().filter(|number| is_digits(text) && *number <= most);
    Offset::from_seconds(sign * (number(hours, 14)? * 3600 + number(minutes, 59)? * 60)).ok()
}

/// Reads the delay in a status of Moodle, `Submitted for grading - 1 day 2 hours late`, as the least and the most seconds. Moodle
/// truncates to the largest unit and the one after it.
pub(crate) fn moodle_delay(status: &str) -> Option<[i64; 2]> {
    const UNITS: [(&str, i64); 5] =
        [("year", 365 * DAY), ("day", DAY), ("hour", 3600), ("min", 60), ("sec", 1)];
    let words: Vec<&str> = status.split_once(" late")?.0.split_whitespace().collect();
    let amount = |pair: &[&str]| {
        let unit = UNITS.iter().position(|(name, _)| pair[1].starts_with(name))?;
        Some((unit, i64::from(pair[0].parse::<u16>().ok()?) * UNITS[unit].1))
    };
    let (unit, least) = words.windows(2).filter_map(amount).reduce(|(unit, a), (_, b)| (unit, a + b))?;
    Some([least, least + UNITS.get(unit + 1).map_or(0, |(_, size)| size - 1)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(text: &str) -> Result<[Timestamp; 2]> {
        Written::parse(text)?.range(&TimeZone::get("America/Chicago").unwrap())
    }

    #[test]
    fn unambiguous_spellings_are_read() {
        for text in [
            "2024-03-14T02:00:00Z",
            "2024-03-14t02:00z",
            "20240314T020000Z",
            "1710381600",
            "2024-03-14 02:00:00.123456000 Z",
            "2024-03-14 2:00 GMT",
            "2024-03-13 18:00:00 -0800",
            "2024-03-13T19:00:00-07:00[America/Los_Angeles]",
            "2024-03-14 07:30 UTC+5:30",
            "2024-03-14 03:00 Europe/Berlin",
            "2024/03/13 21:00",
            "2024-03-13 9:00\u{202f}PM",
            "2024-03-13 9 p.m. CDT",
            "2024-03-13 7pm PDT",
            "2024-03-13 7pm MST America/Phoenix",
            "2024-03-13 24:00 -02",
            "2024-03-14 12:00 AM -02",
            "13.3.2024 21:00",
            "13/03/2024 21:00",
            "3/13/2024 9:00:00 PM",
            "13-Mar-2024 21:00",
            "Wednesday, 13 March 2024, 9:00 PM",
            "March 13th, 2024 at 9:00pm",
            "Wed, 13 Mar 2024 21:00:00 -0500",
            "Wed Mar 13 21:00:00 2024 -0500",
            "Wed Mar 13 2024 21:00:00 GMT-0500 (Central Daylight Time)",
        ] {
            assert_eq!(range(text).unwrap()[0].as_second(), 1_710_381_600, "{text}");
        }
    }

    #[test]
    fn ambiguous_and_impossible_times_are_refused() {
        for text in [
            "",
            "yes",
            "5",
            "03/01/2024 08:59",
            "3/3/26 23:30",
            "Mar 1 23:59",
            "2024-02-30 10:00",
            "2024-03-01 13:00 AM",
            "2024-03-01 10:00 IST",
            "2024-04-01 10:00 EST",
            "2024-04-01 10:00 CST",
            "2024-01-10 10:00 CEST",
            "2024-07-01 10:00 GMT Europe/London",
            "2024-03-01 10:00 +99",
            "2024-03-01 10:00 Mars/Olympus",
            "Monday, 13 March 2024, 9:00 PM",
            "2024-03-01 midnight",
            "3 marraskuuta 2024 10:00",
        ] {
            assert!(range(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_time_is_as_exact_as_its_text() {
        let width = |text| range(text).map(|[first, last]| last.as_second() - first.as_second()).unwrap();
        let texts = [
            "2024-03-01 10:00:00",
            "2024-03-01 10:00",
            "2024-03-10",
            "2024-11-03 01:30:00",
            "2024-11-03 01:30:00 CST",
        ];
        assert_eq!(texts.map(width), [0, 59, DAY - 3601, 3600, 0]);
        let statuses =
            ["Submitted for grading - 1 day 2 hours late - Graded", "1 day late", "3 secs late", "Draft"];
        assert_eq!(
            statuses.map(moodle_delay),
            [Some([DAY + 7200, DAY + 10_799]), Some([DAY, DAY + 3599]), Some([3, 3]), None]
        );
    }
}
