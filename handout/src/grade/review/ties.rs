//! Ties each mark, and each time in the roster, to the upload that it was about.
//!
//! Neither names an upload, only a student. So the folder of results remembers the student's uploads at the time when a statement
//! first appeared. The statement is stale once they differ, and until it is changed or made once more. A review is also tied
//! to the questions in the last report before it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::grade::intake::dates::Written;
use crate::grade::marks::Marks;
use crate::grade::marks::late::{Ruling, Time};
use crate::grade::marks::names::{Names, Target};
use crate::grade::review::falls::Baselines;
use crate::grade::roster::{Entry, Matches, Roster};
use crate::grade::store::grades::{Graded, Version};
use crate::grade::store::stored;

/// The file's name, in the folder of results.
const FILE: &str = "ties.json";
const SCHEMA: u32 = 1;

pub(crate) type Asked = BTreeMap<String, BTreeSet<String>>;

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Ties {
    schema: u32,
    statements: BTreeMap<String, Tie>,
    /// The questions about each submission or student at the last report, answered or not. Older folders lack them.
    #[serde(default)]
    pub(crate) asked: Option<Asked>,
    /// For each submission with a `[[team]]`, the rows that it matched by itself when that was written.
    #[serde(default)]
    pub(crate) authors: BTreeMap<String, BTreeSet<String>>,
    /// The rows and submissions that each name in the marks meant when it last fitted.
    #[serde(default)]
    pub(crate) meant: BTreeMap<String, BTreeSet<String>>,
    #[serde(default)]
    pub(crate) baselines: Baselines,
    #[serde(default)]
    pub(crate) times: Times,
}

/// The times of the latest uploads. The roster and the marks no longer have these once a student uploads again.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Times(BTreeMap<String, Vec<Time>>);

impl Times {
    fn key(graded: &Graded) -> String {
        serde_json::json!([graded.name, graded.uploaded(), graded.origin.order()]).to_string()
    }

    pub(crate) fn of(&self, graded: &Graded) -> &[Time] {
        self.0.get(&Self::key(graded)).map_or(&[], Vec::as_slice)
    }

    /// Records the current times, except the `stale` ones, which are those of other uploads.
    pub(crate) fn update(&mut self, class: &[Graded], rulings: &[Ruling], stale: &BTreeSet<Target>) {
        let entry = |(at, graded): (usize, &Graded)| {
            let is_stale = stale.contains(&Target::Submission(at));
            let times = if is_stale { self.of(graded) } else { &rulings[at].times };
            (Self::key(graded), times.to_vec())
        };
        self.0 = class.iter().enumerate().map(entry).collect();
    }

    /// Makes a version of the same files at the time when they were first uploaded, if that is known.
    pub(crate) fn add_first_upload(&self, graded: &mut Graded) {
        let version = Version {
            suites: Some(graded.suites.clone()),
            times: self.of(graded).to_vec(),
            folder: Some(graded.folder().to_owned()),
            ..Version::of(graded.hash.clone(), &graded.origin)
        };
        graded.versions.extend((!version.times.is_empty() && graded.refused.is_none()).then_some(version));
    }

    /// Puts back the times that were recorded before.
    pub(crate) fn restore(&mut self, before: Self) {
        self.0.extend(before.0);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tie {
    /// The number of times that the statement is made.
    count: usize,
    /// The things that it may be about, one a line.
    about: String,
    /// The questions that a review answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    answers: Option<BTreeSet<String>>,
}

/// The statements that were about other uploads.
#[derive(Debug, Default)]
pub(crate) struct Stale {
    /// The names in `[[reviewed]]` whose reviews no longer count.
    pub(crate) reviews: BTreeSet<String>,
    /// The doubts about all other statements, which still apply.
    pub(crate) doubts: BTreeMap<Target, BTreeSet<String>>,
    /// The submissions whose time is one of these.
    pub(crate) times: BTreeSet<Target>,
    /// The submissions whose files were graded before the upload that the roster now shows.
    pub(crate) repeated: BTreeSet<usize>,
}

impl Ties {
    /// Reads the ties in a folder of results, which may have none.
    pub(crate) fn read(folder: &Path) -> Result<Self> {
        let path = folder.join(FILE);
        if !path.exists() {
            return Ok(Self::default());
        }
        stored::read(&path, SCHEMA)
            .context("without `ties.json`, all marks count as being about the current uploads")
    }

    pub(crate) fn write(self, folder: &Path) -> Result<()> {
        stored::write(&folder.join(FILE), &Self { schema: SCHEMA, ..self })
    }

    /// Returns the questions that the review of a name answers: those that had been asked about its subjects when it was written.
    /// Without a record of these, they are the `presumed` ones.
    pub(crate) fn answers(
        &mut self,
        name: &str,
        subjects: &[String],
        presumed: &Asked,
    ) -> Option<&mut BTreeSet<String>> {
        let asked = self.asked.as_ref().unwrap_or(presumed);
        let questions =
            || subjects.iter().filter_map(|subject| asked.get(subject)).flatten().cloned().collect();
        Some(self.statements.get_mut(&statement("reviewed", "", name))?.answers.get_or_insert_with(questions))
    }

    /// Ties new statements to the current uploads, forgets those that are gone, and returns the stale ones.
    pub(crate) fn update(&mut self, uploads: Uploads<'_>, marks: &Marks, names: &Names) -> Stale {
        let old = std::mem::take(&mut self.statements);
        let stated = marks.with_stated_time(names);
        let mut update = Update { old, new: &mut self.statements, uploads, stated, stale: Stale::default() };
        update.marks(marks, names);
        if let Some((roster, matches)) = uploads.matched {
            for (row, entry) in &matches.entries {
                let is_uploader = entry.submission.is_some_and(|at| entry.own.contains_key(&at));
                let has_a_say = is_uploader || entry.own.is_empty() && !roster.times(*row).is_empty();
                update.row(roster, *row, entry, has_a_say, marks);
            }
        }
        update.stale
    }
}

/// The current uploads of a class.
#[derive(Clone, Copy)]
pub(crate) struct Uploads<'a> {
    pub(crate) class: &'a [Graded],
    pub(crate) matched: Option<(&'a Roster, &'a Matches)>,
    /// Whether all are graded, so that the other students have none.
    pub(crate) is_complete: bool,
}

impl Uploads<'_> {
    /// Returns the hashes of the submissions that count for no student, one a line, if they are known.
    fn unmatched(self) -> Option<String> {
        let (_, matches) = self.matched.filter(|_| self.is_complete)?;
        let counted: BTreeSet<usize> =
            matches.entries.values().filter_map(|entry| entry.submission).collect();
        let others = (0..self.class.len()).filter(|at| !counted.contains(at));
        Some(Vec::from_iter(others.map(|at| &**self.class[at].uploaded())).join("\n"))
    }

    /// Returns a hash of everything that some students have uploaded, if that is known.
    fn of(self, targets: &BTreeSet<Target>, table: &str) -> Option<String> {
        let mut all = BTreeSet::new();
        for target in targets {
            let Target::Submission(at) = *target else { continue };
            let members = self.matched.into_iter().flat_map(|(_, matches)| matches.members(at));
            all.extend(members.flat_map(|(_, entry)| &entry.candidates).chain([&at]));
        }
        let each = Vec::from_iter(all.iter().map(|at: &usize| &self.class[*at]).map(|one| {
            // A replacement changes the files, but not the time.
            let hash = if table == "submitted" { one.uploaded() } else { &one.hash };
            (hash, &one.refused, &one.origin.uploads, one.origin.order())
        }));
        (self.is_complete || !all.is_empty())
            .then(|| format::hash(serde_json::json!(each).to_string().as_bytes()))
    }
}

struct Update<'a> {
    old: BTreeMap<String, Tie>,
    new: &'a mut BTreeMap<String, Tie>,
    uploads: Uploads<'a>,
    /// The submissions whose time a person has stated.
    stated: BTreeSet<Target>,
    stale: Stale,
}

impl Update<'_> {
    /// Returns whether a statement was about something else. While its subject is unknown, its tie stays as it is.
    fn is_stale(&mut self, statement: String, count: usize, now: Option<String>) -> bool {
        let old = self.old.get(&statement).filter(|tie| tie.count >= count);
        let Some(about) = old.map(|tie| &tie.about).or(now.as_ref()).cloned() else { return false };
        let is_stale = now.is_some_and(|now| now != about && about.lines().all(|one| one != now));
        self.new.insert(statement, Tie { count, about, answers: old.and_then(|tie| tie.answers.clone()) });
        is_stale
    }

    fn doubt(&mut self, target: Target, doubt: &str) {
        self.stale.doubts.entry(target).or_default().insert(doubt.to_owned());
    }

    fn marks(&mut self, marks: &Marks, names: &Names) {
        for ((table, content, name), count) in marks.statements() {
            let targets = names.students(name).ok();
            let now = targets.as_ref().and_then(|targets| self.uploads.of(targets, table));
            if !self.is_stale(statement(table, &content, name), count, now) {
                continue;
            }
            if table == "submitted" {
                self.stale.times.extend(targets.iter().flatten());
            }
            if table == "reviewed" {
                self.stale.reviews.insert(name.to_owned());
            } else {
                let doubt = format!("the upload has changed since its `[[{table}]]`, which still applies");
                targets.into_iter().flatten().for_each(|target| self.doubt(target, &doubt));
            }
        }
    }

    /// Checks that a row's time and its upload change together.
    fn row(&mut self, roster: &Roster, row: usize, entry: &Entry, has_a_say: bool, marks: &Marks) {
        let (key, times) = (roster.key(row), roster.times(row));
        if times.is_empty() && !roster.is_on_time_by_default() {
            return;
        }
        let texts = times.iter().filter_map(|clue| match &clue.value {
            Time::At(text) => Some(instant(text)),
            Time::Days(text) | Time::Lateness(text) => Some(text.clone()),
            Time::Delay(..) | Time::Punctual | Time::Late => None,
        });
        let time = format!("time {}: {key}", Vec::from_iter(texts).join(", "));
        let Some(at) = entry.submission else {
            // Otherwise the time is about an upload that has yet to be downloaded.
            let is_about_download =
                entry.problem.is_some() || times.iter().all(|clue| clue.value.is_no_delay());
            self.is_stale(time, 1, self.uploads.unmatched().filter(|_| is_about_download));
            return;
        };
        let graded = &self.uploads.class[at];
        let hash = graded.uploaded();
        let target = Target::Submission(at);
        let is_stated = self.stated.contains(&target);
        // Whichever of the two has changed alone stays untied, so that the other can catch up.
        if self.is_stale(time.clone(), 1, Some(hash.clone())) {
            // A point in time says nothing without a deadline.
            let is_dated = graded.origin.is_dated() && (graded.origin.at.is_none() || marks.has_due());
            let is_wrong = has_a_say && !is_stated && !is_dated;
            self.stale.times.extend(is_wrong.then_some(target));
            if is_wrong && (marks.has_late_policy() || marks.platform_deducts()) {
                self.doubt(target, "the upload has changed, but its time in the roster has not");
            }
        } else if self.is_stale(format!("upload {hash}: {key}"), 1, roster.modified(row).map(instant)) {
            self.new.remove(&time);
            // A stated time outranks the one that an earlier roster gave these files, which may have been outdated.
            if !is_stated {
                self.stale.times.insert(target);
                self.stale.repeated.insert(at);
            }
            self.doubt(target, "the roster shows a new upload, but the download has the same files");
        }
    }
}

fn statement(table: &str, content: &str, name: &str) -> String {
    format!("{table} {content}: {name}")
}

/// Returns the same text for each spelling of a time, since spreadsheets change that.
fn instant(text: &str) -> String {
    let range = Written::parse(text).and_then(|written| written.range(&TimeZone::UTC));
    range.map_or_else(|_| text.to_owned(), |[first, _]| first.to_string())
}
