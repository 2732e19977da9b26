//! Converts the submissions of an old log into uploads, with their files and their results.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::Deserialize;
use serde_json::json;
use toml_edit::DocumentMut;

use super::log::{Log, Record, Version};
use super::marks::{self, Replace};
use super::reports::Reports;
use crate::grade::compute::students::Students;
use crate::grade::compute::times;
use crate::grade::intake::origin::{Commit, Origin};
use crate::grade::marks::Marks;
use crate::grade::marks::late::Time;
use crate::grade::roster::Roster;
use crate::grade::store::grades::{CARRIED, Graded, SuiteGrade, total};
use crate::grade::store::results::Results;
use crate::grade::store::uploads::{Dated, Download, Mail, Upload, Uploads, Work};
use crate::grade::store::{stored, work};

/// The beginning of the flags that `ties.json` raised about marks and times that were older than their upload.
const STALE: &str = "the upload has changed";

/// The same for a newer time. It is raised anew if the upload's own time is known.
const NEWER: &str = "the roster shows a new upload";

#[derive(Default, Deserialize)]
#[serde(default)]
struct Downloads {
    questions: BTreeMap<String, serde::de::IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Ties {
    /// The times of the latest uploads.
    times: BTreeMap<String, Vec<Time>>,
}

/// See the module. Uploads are positions.
#[derive(Default)]
pub(super) struct Converted {
    pub(super) uploads: Uploads,
    /// The upload that the marks of each submission were about.
    pub(super) latest: BTreeMap<String, usize>,
    /// The uploads that did not count and now would, with the reason.
    pub(super) discarded: BTreeMap<usize, &'static str>,
    /// The uploads that a later download lacked.
    pub(super) withdrawn: BTreeSet<usize>,
    /// The times that rosters and marks gave the uploads.
    times: Vec<(usize, Vec<Time>)>,
}

struct Converter<'a> {
    old: &'a Path,
    results: Results<'a>,
    converted: Converted,
}

/// Converts all submissions, and takes `[[replace]]` out of the marks.
pub(super) fn convert(
    old: &Path,
    log: &Log,
    marks: &mut DocumentMut,
    results: Results<'_>,
) -> Result<Converted> {
    let mut converter = Converter { old, results, converted: Converted::default() };
    let replacements = marks::take_replacements(marks)?;
    let is_spare = |record: &&Record| {
        record.is_replacement || replacements.iter().any(|mark| *mark.with == record.graded.name)
    };
    let ties: Ties = super::read(old, "ties.json")?.unwrap_or_default();
    let reports = Reports::read(old);

    for record in log.records.values().filter(|record| !is_spare(record)) {
        let mut graded = record.graded.clone();
        if record.carried.as_ref().is_some_and(|tests| *tests != log.fingerprint()) {
            for SuiteGrade { problem, .. } in &mut graded.suites {
                *problem =
                    Some(problem.as_ref().map_or(CARRIED.to_owned(), |own| format!("{CARRIED}: {own}")));
            }
        }
        let flags = reports
            .students
            .iter()
            .filter(|line| line.submission == graded.name)
            .flat_map(|line| line.flags.split("; "));
        let times = ties.times.get(&json!([graded.name, graded.hash, graded.origin.order()]).to_string());
        let stale =
            flags.filter(|flag| flag.starts_with(STALE) || flag.starts_with(NEWER) && times.is_none());
        let stale = BTreeSet::from_iter(stale.map(str::to_owned));

        let known = converter.converted.uploads.all.len();
        for version in &record.versions {
            converter.add_version(version, &graded, times.map_or(&[], Vec::as_slice))?;
        }
        let at = converter.add(&graded, converter.folder(&graded.name), None)?;
        converter.converted.uploads.all[at].earlier_flags.extend(stale);
        converter.converted.times.extend(times.map(|times| (at, times.clone())));
        converter.converted.latest.insert(graded.name, at);
        if record.is_withdrawn {
            converter.converted.withdrawn.extend(known..converter.converted.uploads.all.len());
        }
    }

    let mut unused = BTreeMap::from_iter(log.records.iter().filter(|(_, record)| is_spare(record)));
    for mark in &replacements {
        if let Some(record) = unused.remove(&mark.with.to_string()) {
            converter.replace(mark, &record.graded)?;
        }
    }
    for Record { graded, .. } in unused.into_values() {
        let at = converter.add(graded, converter.folder(&graded.name), None)?;
        converter.converted.discarded.insert(at, "a mailed file that did not count");
    }

    let uploads = &mut converter.converted.uploads;
    let downloads: Downloads = super::read(old, "downloads.json")?.unwrap_or_default();
    let strays = downloads
        .questions
        .keys()
        .filter_map(|question| question.strip_suffix(": not graded, as it belongs to no submission"));
    uploads.number(Download {
        uploads: (0..uploads.all.len()).collect(),
        strays: strays.map(str::to_owned).collect(),
    });
    uploads.handouts.insert(results.grading.grading_hash.clone());
    uploads.handouts.extend(
        super::read::<serde_json::Value>(old, "earlier.json")?
            .and_then(|earlier| Some(earlier["grading"]["grading_hash"].as_str()?.to_owned())),
    );
    Ok(converter.converted)
}

impl Converter<'_> {
    fn folder(&self, name: &str) -> PathBuf {
        self.old.join("submissions").join(name)
    }

    /// Adds an upload, with the sources and the traces in its old folder.
    fn add(&mut self, graded: &Graded, folder: PathBuf, mail: Option<Mail>) -> Result<usize> {
        let Graded { name, hash, refused, origin, notes, doubts, suites, .. } = graded.clone();
        if let Some(files) = work::read_at(&folder.join("sources")).filter(|files| work::hash(files) == hash)
        {
            work::keep(self.results.folder, &files)?;
        }
        for result in suites.iter().filter(|_| refused.is_none()) {
            self.add_result(&hash, result, &folder)?;
        }

        let work = Work { hash, refused, notes, doubts, ..Work::default() };
        Ok(self.converted.uploads.add(Upload::new(&name, origin, Some(work), mail)))
    }

    /// Caches a result, if it has all tests. Of two for the same files, the better stays.
    fn add_result(&self, hash: &str, result: &SuiteGrade, folder: &Path) -> Result<()> {
        let earned = |result: &SuiteGrade| total(result.tests.iter().map(|record| record.earned));
        let tests = self.results.grading.suites.get(&result.suite);
        let is_whole = tests.is_some_and(|tests| {
            tests.iter().all(|worth| result.tests.iter().any(|record| record.test == worth.test))
        });
        if !is_whole
            || self.results.get(hash, &result.suite).is_some_and(|known| earned(&known) >= earned(result))
        {
            return Ok(());
        }

        let traces = result
            .tests
            .iter()
            .flat_map(|record| [&record.trace, &record.page, &record.transcript])
            .flatten()
            .cloned();
        let outputs = ["output", "compiler"].map(|kind| format!("{}-{kind}.txt", result.suite));
        for path in traces.chain(outputs).filter_map(|path| crate::manifest::normal(&path)) {
            if let Ok(bytes) = std::fs::read(folder.join(&path)) {
                stored::write_bytes(&self.results.place(hash, &result.suite).join(&path), bytes)?;
            }
        }
        self.results.put(hash, result)
    }

    /// Adds an earlier upload or commit. `times` are those of the `latest` one.
    fn add_version(&mut self, version: &Version, latest: &Graded, times: &[Time]) -> Result<()> {
        let folder = self.folder(&latest.name).join(format!("earlier-{:.12}", version.id));
        let mut graded = Graded {
            origin: version.origin(&latest.origin),
            suites: version.suites.clone().unwrap_or_default(),
            ..Graded::new(&latest.name, version.id.clone())
        };

        if latest.origin.commit.is_some() {
            // The repository has the commits that were never tested.
            let time = graded.origin.at.take().and_then(|at| at.parse::<jiff::Timestamp>().ok());
            let Some(time) = time.filter(|_| version.suites.is_some() && !version.is_rewritten) else {
                return Ok(());
            };
            graded.origin.commit =
                Some(Commit { id: version.id.clone(), time: time.as_second(), ..Commit::default() });
            graded.hash = std::fs::read_to_string(folder.join("sources.hash")).unwrap_or(graded.hash);
        }

        let is_unordered =
            graded.origin.order() == Origin::default().order() && graded.origin.commit.is_none();
        let at = self.add(&graded, folder, None)?;
        if is_unordered && (version.times.is_empty() || version.times == times) && graded.hash != latest.hash
        {
            self.converted.discarded.insert(at, "a later upload replaced it");
        }
        self.converted.times.push((at, version.times.clone()));
        Ok(())
    }

    /// Adds a mailed file, which counted in place of its upload even if it earned less.
    fn replace(&mut self, mark: &Replace, mailed: &Graded) -> Result<()> {
        let all = &self.converted.uploads.all;
        let is_meant = |upload: &Upload| {
            let is_named = upload.name == *mark.submission
                || upload.origin.aliases().any(|alias| alias == *mark.submission);
            let hash = upload.work.as_ref().map(|work| format!("{:.8}", work.hash));
            is_named && upload.mail.is_none() && (mark.upload.is_none() || hash == mark.upload)
        };
        let Some(original) = all.iter().rposition(is_meant) else {
            return self.add(mailed, self.folder(&mailed.name), None).map(drop);
        };

        let (name, corrects) = (all[original].name.clone(), Some(all[original].id.clone()));
        let earlier_mails =
            (0..all.len()).filter(|at| all[*at].mail.as_ref().is_some_and(|mail| mail.corrects == corrects));
        let replaced = Vec::from_iter(earlier_mails.chain([original]));
        self.converted.discarded.extend(replaced.iter().map(|at| (*at, "a mailed file replaced it")));

        let mail = Mail { student: name.clone(), hash: mailed.hash.clone(), corrects, rivals: Vec::new() };
        let graded = Graded { name: name.clone(), origin: Origin::default(), ..mailed.clone() };
        let at = self.add(&graded, self.folder(&mailed.name), Some(mail))?;
        self.converted.discarded.remove(&at);
        self.converted
            .latest
            .entry(name)
            .and_modify(|latest| *latest = if replaced.contains(latest) { at } else { *latest });
        Ok(())
    }
}

impl Converted {
    /// Finds the students, and ties the times of rosters to them.
    pub(super) fn assign(&mut self, roster: Option<&Roster>, marks: &Marks) -> Students {
        let students = Students::of(&self.uploads, roster, marks, &mut Vec::new());
        for (at, times) in self.times.iter().filter(|(_, times)| !times.is_empty()) {
            let (upload, keys) = (
                &self.uploads.all[*at].id,
                students.authors[*at].iter().map(|author| &students.all[*author].key),
            );
            let dated =
                |key: &String| Dated { upload: upload.clone(), student: key.clone(), times: times.clone() };
            self.uploads.dates.extend(Vec::from_iter(keys.map(dated)));
        }
        if let Some(roster) = roster {
            let dates =
                times::observe(&self.uploads, &students, roster, &self.latest.values().copied().collect());
            self.uploads.dates.extend(dates);
        }

        // The upload of a student who left the course counts for the team. Staff have removed any other on purpose.
        let is_by_former =
            |at: &usize| students.authors[*at].iter().any(|author| students.all[*author].has_left);
        self.discarded.extend(
            self.withdrawn
                .iter()
                .filter(|at| !is_by_former(at))
                .map(|at| (*at, "it was removed from its download")),
        );
        students
    }
}
