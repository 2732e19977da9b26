//! Points in time and delays as course platforms write them, in seconds.

use anyhow::{Context, Result};
use toml_edit::{Datetime, Offset};

pub(crate) const DAY: i64 = 24 * 3600;

/// Returns the minutes by which a time is ahead of UTC, if it says.
pub(crate) fn offset(time: &Datetime) -> Option<i64> {
    time.offset.map(|offset| match offset {
        Offset::Z => 0,
        Offset::Custom { minutes } => minutes.into(),
    })
}

/// Returns the Unix time of a date with a time of day. `zone` is its [`offset`] unless it has one.
pub(crate) fn seconds(at: &Datetime, zone: i64) -> Option<i64> {
    let (date, time) = at.date.zip(at.time)?;
    // Years begin in March, so that a leap day is the last of its year.
    let (year, month) = (i64::from(date.year) - i64::from(date.month < 3), (i64::from(date.month) + 9) % 12);
    let days = 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + i64::from(date.day)
        - 719_469;
    let minutes = i64::from(time.hour) * 60 + i64::from(time.minute) - offset(at).unwrap_or(zone);
    Some(days * DAY + minutes * 60 + i64::from(time.second.unwrap_or(0)))
}

/// Reads `2026-03-01 23:59`, with or without seconds and an offset. Other orders of day and month are ambiguous.
pub(crate) fn parse(text: &str, zone: i64) -> Result<i64> {
    let (date, time) = text.trim().split_once([' ', 'T']).unwrap_or_default();
    let mut time = time.replace(' ', "").replace("UTC", "Z");
    if time.is_ascii() && time.rfind(['+', '-']).is_some_and(|at| at + 5 == time.len()) {
        time.insert(time.len() - 2, ':');
    }
    let zero = if time.find(':') == Some(1) { "0" } else { "" };
    let at = format!("{}T{zero}{time}", date.replace('/', "-")).parse().ok();
    at.and_then(|at| seconds(&at, zone))
        .with_context(|| format!("`{text}` is not a time such as `2026-03-01 23:59 -08:00`"))
}

/// Reads the delay in a status of Moodle: `Submitted for grading - 1 day 2 hours late`.
pub(crate) fn moodle_delay(status: &str) -> Option<i64> {
    let Some((before, _)) = status.split_once(" late") else {
        return status.starts_with("Submitted").then_some(0);
    };
    let words: Vec<&str> = before.split_whitespace().collect();
    let units = [("year", 365 * DAY), ("day", DAY), ("hour", 3600), ("min", 60), ("sec", 1)];
    let amount = |pair: &[&str]| {
        let (_, unit) = units.iter().find(|(name, _)| pair[1].starts_with(name))?;
        Some(i64::from(pair[0].parse::<u16>().ok()?) * unit)
    };
    words.windows(2).filter_map(amount).reduce(|a, b| a + b)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_platforms_write_them() {
        for text in [
            "2024-03-01T07:59:00Z",
            "2024-02-29 23:59:00 -0800",
            "2024-03-01 07:59:00.123456000 Z",
            "2024/03/01 8:59",
            "2024-03-01 07:59:00 UTC",
        ] {
            assert_eq!(parse(text, 60).unwrap(), 1_709_279_940, "{text}");
        }
        for text in ["03/01/2024 08:59", "2024-03-01", "2024-03-01 8:59 PM", ""] {
            assert!(parse(text, 0).is_err(), "{text}");
        }
        let delays =
            ["Submitted for grading - 1 day 2 hours late - Graded", "Submitted for grading", "Draft"]
                .map(moodle_delay);
        assert_eq!(delays, [Some(DAY + 7200), Some(0), None]);
    }
}
