//! The staff's decisions, as they are written in `marks.toml`: the late policy, extensions, hand marks and answers to flags.

pub(super) mod late;
pub(super) mod typed;

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use host::output;
use serde::Deserialize;
use toml_edit::{DocumentMut, Item};

use crate::grade::folder::Folder;
use late::Policy;
use typed::Typed;

pub(crate) const FILE: &str = "marks.toml";

/// The file that a grading folder begins with.
const TEMPLATE: &str = include_str!("template.toml");

/// See the module.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Marks {
    /// The score for passing all tests, if that is not the export's maximum.
    pub(crate) out_of: Option<f64>,
    pub(crate) late: Option<Policy>,
    pub(crate) extension: Vec<Extension>,
    pub(crate) submitted: Vec<Submitted>,
    pub(crate) waive: Vec<Waive>,
    pub(crate) adjust: Vec<HandMark>,
    pub(crate) total: Vec<HandMark>,
    pub(crate) comment: Vec<Comment>,
    pub(crate) discard: Vec<Discard>,
    pub(crate) team: Vec<Team>,
    pub(crate) overwrite: Vec<Overwrite>,
    reviewed: Vec<Reviewed>,
}

/// A later deadline for some students and their teams. With neither `days` nor `until`, they are never late.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Extension {
    pub(crate) students: Vec<Typed>,
    pub(crate) days: Option<u32>,
    pub(crate) until: Option<Typed>,
    #[serde(rename = "why")]
    _for_the_record: Option<String>,
}

/// The time of an upload, in place of all other sources.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Submitted {
    /// Its ID, or the name of a student who has no other.
    pub(crate) upload: Typed,
    pub(crate) at: Typed,
}

/// A test that gives points whatever its result is.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Waive {
    /// Its suite and its name, or the beginning of its name up to an underscore.
    pub(crate) test: String,
    /// Everybody without this key.
    pub(crate) students: Option<Vec<Typed>>,
    /// The points; by default all points of the test.
    pub(crate) earned: Option<f64>,
    /// The points for work that earned fewer.
    pub(crate) at_least: Option<f64>,
    pub(crate) why: String,
}

/// A score on the gradebook's scale, or a share: to add to some grades, or to set them to.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct HandMark {
    pub(crate) students: Vec<Typed>,
    pub(crate) score: Option<f64>,
    /// The maximum that the score is out of, if not the gradebook's.
    pub(crate) of: Option<f64>,
    pub(crate) percent: Option<f64>,
    pub(crate) why: String,
}

/// A comment in the feedback of some students, or of all who share a failure.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Comment {
    #[serde(default)]
    pub(crate) students: Vec<Typed>,
    pub(crate) cluster: Option<Typed>,
    pub(crate) text: String,
}

/// Uploads that do not count, by their IDs, the names of their submissions, or the numbers of their downloads.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Discard {
    pub(crate) uploads: Vec<Typed>,
    #[serde(rename = "why")]
    _for_the_record: Option<String>,
}

/// The authors of a submission, in place of those that its name gives.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Team {
    pub(crate) submission: Typed,
    pub(crate) students: Vec<Typed>,
}

/// A grade on the platform that the computed one may replace.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Overwrite {
    pub(crate) students: Vec<Typed>,
    pub(crate) platform_grade: Typed,
}

/// Flags that a person has looked at.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Reviewed {
    flags: Vec<Typed>,
    /// The beginnings of flags that are settled for the whole class.
    reasons: Vec<String>,
}

impl Marks {
    /// Reads the marks of a folder, which may have none.
    pub(crate) fn read(folder: &Folder) -> Result<Self> {
        let path = folder.join(FILE);
        let read = || {
            let text = host::read_text(&path)?;
            ensure!(
                !text.trim().is_empty(),
                "it is empty, as after a failed save; restore it, or delete it if you want no marks"
            );
            let marks = Self::parse(&text)?;
            marks.check().map(|()| marks)
        };
        if is_present(&path) { read().with_context(|| in_file(&path)) } else { Ok(Self::default()) }
    }

    /// Gives a folder a file that explains itself, unless it has one.
    pub(crate) fn begin(folder: &Folder) -> Result<()> {
        let path = folder.join(FILE);
        if is_present(&path) { Ok(()) } else { Ok(output::replace(&path, TEMPLATE.as_bytes())?) }
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        let document: DocumentMut = text.parse().map_err(|error| match text.find(['\u{a0}', '“', '”']) {
            Some(_) => {
                anyhow::anyhow!("{error}\nThe file has a no-break space or a curly quote; type a plain one.")
            }
            None => anyhow::Error::new(error),
        })?;
        let tables = || document.iter().filter_map(|(_, item)| Item::as_array_of_tables(item)).flatten();
        let mut all = tables().chain(document.iter().filter_map(|(_, item)| item.as_table()));
        ensure!(
            !all.any(|table| table.contains_key("out_of")),
            "`out_of` has to stand before the first table"
        );
        if let Some((name, _)) = document.iter().find(|(name, item)| *name != "late" && item.is_table()) {
            bail!("only `[late]` has single brackets; write `[[{name}]]`");
        }
        if tables().any(|table| table.contains_key("points")) {
            bail!(
                "hand marks have no `points`; write `score`, on the gradebook's scale, in `[[total]]` or `[[adjust]]`"
            );
        }
        Ok(toml_edit::de::from_str(text)?)
    }

    /// Checks the values that are wrong for any class.
    pub(crate) fn check(&self) -> Result<()> {
        let rules = self.late.clone().unwrap_or_default().rules().context("`[late]`")?;
        ensure!(self.out_of.is_none_or(|most| most > 0.0 && most.is_finite()), "`out_of` must be above 0");

        let is_idle = self.late.as_ref().is_none_or(|policy| policy.by_platform && !rules.has_due());
        ensure!(
            !is_idle || self.extension.is_empty(),
            "`[[extension]]` needs a `[late]` of your own; with `by_platform`, grant it there"
        );
        for Extension { days, until, .. } in &self.extension {
            ensure!(days.is_none() || until.is_none(), "`[[extension]]` has `days` or `until`, not both");
            ensure!(
                days.is_none_or(|days| days <= 3650),
                "`[[extension]]` has too many `days`; leave the key out for no limit"
            );
            until.iter().try_for_each(|until| rules.check(until)).context("`[[extension]]`")?;
            rules.lateness(
                &[],
                &Vec::from_iter(until.iter().map(|until| late::Extension::Until(until.to_string()))),
            )?;
        }
        for Submitted { upload, at } in &self.submitted {
            rules.check(at).with_context(|| format!("`[[submitted]]` of `{}`", &**upload))?;
        }

        for Waive { test, earned, at_least, .. } in &self.waive {
            ensure!(
                earned.is_none() || at_least.is_none(),
                "`[[waive]]` of `{test}` has `earned` or `at_least`, not both"
            );
        }
        for HandMark { score, of, why, .. } in self.adjust.iter().chain(&self.total) {
            let is_valid = of.is_none_or(|of| of > 0.0 && of.is_finite() && score.is_some());
            ensure!(is_valid, "`of` for `{why}` must be above 0, and needs a `score`");
        }
        for HandMark { score, percent, why, .. } in &self.adjust {
            let is_valid = score.xor(*percent).is_some_and(f64::is_finite)
                && percent.is_none_or(|percent| percent.abs() <= 100.0);
            ensure!(
                is_valid,
                "`[[adjust]]` for `{why}` needs either a `score`, or a `percent` from -100 to 100"
            );
        }
        for HandMark { score, percent, why, .. } in &self.total {
            let is_valid = score.xor(*percent).is_some_and(|value| (0.0..=1e6).contains(&value));
            ensure!(is_valid, "`[[total]]` for `{why}` needs either a `score` or a `percent`, from 0");
        }

        for Comment { students, cluster, text } in &self.comment {
            ensure!(
                students.is_empty() != cluster.is_none(),
                "`[[comment]]` needs either `students` or `cluster`"
            );
            ensure!(!text.trim().is_empty(), "`[[comment]]` has an empty text");
        }
        ensure!(
            self.team.iter().all(|team| !team.students.is_empty()),
            "`[[team]]` needs students; `[[discard]]` drops a submission"
        );
        Ok(())
    }

    /// Returns the IDs of the flags that a person has looked at.
    pub(crate) fn reviewed_flags(&self) -> impl Iterator<Item = &str> {
        self.reviewed.iter().flat_map(|mark| &mark.flags).map(|id| id.trim())
    }

    /// Returns the beginnings of the flags that are settled for the whole class.
    pub(crate) fn reviewed_reasons(&self) -> impl Iterator<Item = &str> {
        self.reviewed
            .iter()
            .flat_map(|mark| &mark.reasons)
            .map(String::as_str)
            .filter(|reason| !reason.is_empty())
    }
}

/// Returns the beginning of an error about the marks.
pub(crate) fn in_file(path: &Path) -> String {
    format!("no grades were written, because of `{}`", path.display())
}

/// A broken link counts, or all its marks would be undone.
fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Returns a TOML string that a terminal and a page show unchanged.
pub(crate) fn quoted(text: &str) -> String {
    let spell = |c: char| {
        let plain = c.to_string();
        let is_invisible =
            c.is_control() || c.is_whitespace() && c != ' ' || host::printable(&plain) != plain;
        match c {
            '"' | '\\' => format!("\\{c}"),
            _ if is_invisible => format!("\\U{:08X}", u32::from(c)),
            _ => plain,
        }
    };
    format!("\"{}\"", String::from_iter(text.chars().map(spell)))
}
