//! The late policy in `marks.toml`: the share that a late submission loses.

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use toml_edit::Datetime;

use crate::console::count;
use crate::grade::dates::{self, DAY};
use crate::grade::grades::Graded;

/// The table `[late]`. Percentages are of the points that the submission earned.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Policy {
    due: Option<Datetime>,
    grace_minutes: u32,
    /// Taken once.
    percent: f64,
    /// Taken for each day or part of one.
    percent_per_day: f64,
    max_percent: Option<f64>,
}

/// A later deadline for some submissions. With neither `days` nor `until`, they are never late.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Extension {
    pub(crate) submissions: Vec<String>,
    days: Option<u32>,
    until: Option<Datetime>,
    #[serde(rename = "why")]
    _for_the_record: Option<String>,
}

/// The time of a submission.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Time {
    /// A point in time, as it was written.
    At(String),
    /// The seconds after the deadline.
    Delay(i64),
}

impl Policy {
    /// Checks the numbers and the deadline.
    pub(crate) fn check(&self) -> Result<()> {
        for percent in [self.percent, self.percent_per_day].into_iter().chain(self.max_percent) {
            ensure!((0.0..=100.0).contains(&percent), "{percent} is not a percentage from 0 to 100");
        }
        self.due.map_or(Ok(()), |_| self.due().map(drop))
    }

    /// Returns the deadline and its time zone.
    fn due(&self) -> Result<(i64, i64)> {
        let due = self.due.as_ref().and_then(|due| dates::seconds(due, 0).zip(dates::offset(due)));
        due.context("`[late]` needs a deadline with a time zone, such as `due = 2026-03-01T23:59:00-08:00`")
    }

    /// Takes the penalty off a submission. `time` takes precedence over the platform's.
    ///
    /// # Errors
    ///
    /// The time is unknown. If the platform says that it is late, the least possible penalty has been taken.
    pub(crate) fn apply(
        &self,
        graded: &mut Graded,
        time: Option<&Time>,
        extension: Option<&Extension>,
    ) -> Result<()> {
        let extra = match extension.map(|extension| (extension.days, extension.until)) {
            None => 0,
            Some((Some(days), None)) => i64::from(days) * DAY,
            Some((None, Some(until))) => {
                let (due, zone) = self.due()?;
                dates::seconds(&until, zone).context("`until` needs a date and a time of day")? - due
            }
            Some((Some(_), Some(_))) => bail!("an extension has `days` or `until`, not both"),
            Some((None, None)) => {
                graded.origin.late = false;
                return Ok(());
            }
        };
        let allowed = extra + i64::from(self.grace_minutes) * 60;
        let delay = match time.cloned().or_else(|| graded.origin.at.clone().map(Time::At)) {
            Some(Time::Delay(delay)) => delay,
            Some(Time::At(text)) => {
                self.due().and_then(|(due, zone)| Ok(dates::parse(&text, zone)? - due))?
            }
            None if graded.origin.late => {
                if allowed == 0 {
                    graded.deduct_percent(self.penalty(1), "late");
                }
                ensure!(
                    allowed == 0 && self.percent_per_day == 0.0,
                    "late by an unknown time, so the least penalty applies; add `[[submitted]]`"
                );
                return Ok(());
            }
            // Canvas marks every late upload.
            None if graded.origin.attachment.is_some() || graded.earned() == 0.0 => 0,
            None => bail!("the time is unknown; add `[[submitted]]`, or a column `submitted` to the roster"),
        };
        graded.origin.late = delay > allowed;
        if graded.origin.late {
            let days = (delay - allowed).unsigned_abs().div_ceil(DAY.unsigned_abs()) as usize;
            graded.deduct_percent(self.penalty(days), &format!("{} late", count(days, "day")));
        }
        Ok(())
    }

    fn penalty(&self, days: usize) -> f64 {
        (self.percent + self.percent_per_day * days as f64).min(self.max_percent.unwrap_or(100.0))
    }
}
