//! Times as people and course platforms write them. A spelling with two meanings is refused.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail, ensure};
use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

pub(crate) const DAY: i64 = 24 * 3600;

const DATES: [&str; 12] = [
    "%Y-%m-%d", "%Y/%m/%d", "%d.%m.%Y", "%d/%m/%Y", "%m/%d/%Y", "%d-%m-%Y", "%m-%d-%Y", "%d %B %Y",
    "%d %b %Y", "%B %d %Y", "%b %d %Y", "%d-%b-%Y",
];
const CLOCKS: [&str; 7] =
    [" %H:%M:%S%.f", "t%H:%M:%S%.f", " %H:%M", " %I:%M:%S %p", " %I:%M %p", " %I %p", ""];
/// The format of `git log` and `date`.
const YEAR_LAST: &str = "%b %d %H:%M:%S %Y";

/// A time as it was written, which may lack a zone or the time of day.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    civil: DateTime,
    has_clock: bool,
    /// A named zone, or an offset.
    pub(crate) zone: Option<TimeZone>,
    abbreviation: Option<String>,
}

impl Written {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        let written = machine_readable(text).map_or_else(|| in_words(text), Ok);
        written.with_context(|| format!("`{text:.100}` is not a time such as `2026-03-01 23:59`"))
    }

    /// Returns the first and the last instant that it may mean. `zone` applies unless it has its own. A whole minute stands for all
    /// its seconds.
    pub(crate) fn range(&self, zone: &TimeZone) -> Result<[Timestamp; 2]> {
        let slack = match self.civil.second() {
            _ if !self.has_clock => DAY - 1,
            0 => 59,
            _ => 0,
        };
        let last = self.civil.checked_add(SignedDuration::from_secs(slack))?;
        Ok([self.instants(self.civil, zone)?[0], self.instants(last, zone)?[1]])
    }

    /// Returns it as a deadline. In the hour that repeats when clocks go back, that is the later instant.
    pub(crate) fn deadline(&self, zone: &TimeZone) -> Result<ZonedDateTime> {
        ensure!(self.has_clock, "the deadline {} needs a time of day", self.civil.date());
        Ok(self.instants(self.civil, zone)?[1].to_zoned_datetime(zone.clone()))
    }

    fn instants(&self, civil: DateTime, zone: &TimeZone) -> Result<[Timestamp; 2]> {
        let zone = self.zone.as_ref().unwrap_or(zone);
        let ambiguous = zone.to_ambiguous_timestamp(civil);
        let both = [ambiguous.earlier()?, ambiguous.later()?];
        let Some(abbreviation) = &self.abbreviation else { return Ok(both) };

        let fits =
            |at: &Timestamp| zone.to_offset_info(*at).abbreviation().eq_ignore_ascii_case(abbreviation);
        let at = both.into_iter().find(fits).with_context(|| {
            format!("the course's zone does not use `{abbreviation}` on {}; name a zone, such as `America/New_York`", civil.date())
        })?;
        Ok([at; 2])
    }
}

/// Reads ISO 8601 and Unix times.
fn machine_readable(text: &str) -> Option<Written> {
    if let (10, Ok(seconds)) = (text.len(), text.parse()) {
        let civil = TimeZone::UTC.to_datetime(Timestamp::from_second(seconds).ok()?);
        return Some(Written { civil, has_clock: true, zone: Some(TimeZone::UTC), abbreviation: None });
    }

    let pieces = Pieces::parse(text).ok()?;
    Some(Written {
        civil: pieces.date().to_datetime(pieces.time().unwrap_or_default()),
        has_clock: pieces.time().is_some(),
        zone: pieces.to_time_zone().ok()?.or(pieces.to_numeric_offset().map(TimeZone::fixed)),
        abbreviation: None,
    })
}

fn in_words(text: &str) -> Result<Written> {
    let mut words =
        Vec::from_iter(text.split(|c: char| c.is_whitespace() || c == ',').filter_map(plain_word));
    let zone = words.last().and_then(|word| zone(word));
    words.truncate(words.len() - usize::from(zone.is_some()));
    let abbreviation =
        words.pop_if(|word| word.chars().all(char::is_alphabetic) && !matches!(&**word, "am" | "pm"));

    let text = words.join(" ");
    let ends_day = text.ends_with(" 24:00") || text.ends_with(" 24:00:00");
    let text = if ends_day { text.replace(" 24:00", " 00:00") } else { text };

    let formats = DATES.iter().flat_map(|date| CLOCKS.map(|clock| format!("{date}{clock}")));
    let read = |format: String| Some((DateTime::strptime(&format, &text).ok()?, format.contains(['H', 'I'])));
    let mut readings = BTreeSet::from_iter(formats.chain([YEAR_LAST.to_owned()]).filter_map(read));
    readings.retain(|(civil, _)| civil.year() >= 1000);
    let (civil, has_clock) = match Vec::from_iter(readings)[..] {
        [only] => only,
        [] => bail!("it needs a day, a month and a year of four digits"),
        _ => bail!("its day and its month could be swapped"),
    };

    let civil = if ends_day { civil.tomorrow()? } else { civil };
    Ok(Written { civil, has_clock, zone, abbreviation: abbreviation.map(|word| word.to_uppercase()) })
}

/// Returns a word as the formats spell it, unless it says nothing.
fn plain_word(word: &str) -> Option<String> {
    let word = word.to_lowercase().replace(".m.", "m");
    let is_weekday = ["%A", "%a"].iter().any(|format| strtime::parse(format, &word).is_ok());
    let ordinal =
        ["st", "nd", "rd", "th"].iter().find_map(|ending| word.strip_suffix(ending)?.parse::<u8>().ok());
    match &*word {
        "" | "at" | "of" => None,
        _ if is_weekday => None,
        "sept" => Some("sep".to_owned()),
        "noon" => Some("12pm".to_owned()),
        _ => Some(ordinal.map_or(word, |day| day.to_string())),
    }
}

fn zone(word: &str) -> Option<TimeZone> {
    match word {
        "z" | "utc" => Some(TimeZone::UTC),
        _ if word.contains('/') => TimeZone::get(word).ok(),
        _ => {
            let offset = word.trim_start_matches("utc").trim_start_matches("gmt");
            let parsed = ["%z", "%:z", "%:::z"]
                .iter()
                .find_map(|format| strtime::parse(format, offset).ok()?.offset());
            parsed.map(TimeZone::fixed)
        }
    }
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
            "20240314T020000Z",
            "1710381600",
            "2024-03-14 02:00:00.123456000 Z",
            "2024-03-14 2:00 UTC",
            "2024-03-13 18:00:00 -0800",
            "2024-03-13T19:00:00-07:00[America/Los_Angeles]",
            "2024-03-14 07:30 UTC+05:30",
            "2024-03-14 03:00 Europe/Berlin",
            "2024/03/13 21:00",
            "2024-03-13 9:00\u{202f}PM",
            "2024-03-13 9 p.m. CDT",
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
        ] {
            assert_eq!(range(text).unwrap()[0].as_second(), 1_710_381_600, "{text}");
        }
    }

    #[test]
    fn ambiguous_and_impossible_times_are_refused_with_the_cause() {
        for (text, cause) in [
            ("", "a year"),
            ("yes", "a year"),
            ("46082.5", "a year"),
            ("03/01/2024 08:59", "could be swapped"),
            ("3/3/26 23:30", "four digits"),
            ("Mar 1 23:59", "a year"),
            ("2024-02-30 10:00", "a day"),
            ("2024-03-01 13:00 AM", "is not a time"),
            ("2024-03-01 10:00 IST", "does not use `IST`"),
            ("2024-04-01 10:00 CST", "does not use `CST`"),
            ("2024-07-01 10:00 GMT Europe/London", "does not use `GMT`"),
            ("2024-03-01 10:00 Mars/Olympus", "is not a time"),
        ] {
            let error = format!("{:#}", range(text).unwrap_err());
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn a_time_is_as_exact_as_its_text() {
        let width = |text| range(text).map(|[first, last]| last.as_second() - first.as_second()).unwrap();
        let texts = [
            "2024-03-01 10:00:01",
            "2024-03-01 10:00",
            "2024-03-10",
            "2024-11-03 01:30:01",
            "2024-11-03 01:30:01 CST",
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
