//! Converts the grading folder of release 2026.8 or before. This is the only code that knows those formats.
//!
//! All old files move to `before-conversion/` first, and are only read there. The settings are written last, so an interrupted
//! conversion begins again. The old grades become those of the last run, so the run that follows prints each one that changes.

mod log;
mod marks;
mod reports;
mod roster;
mod uploads;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use host::output;
use serde::de::DeserializeOwned;

use crate::console::note;
use crate::generate;
use crate::grade::compute::Cohort;
use crate::grade::compute::grades::Grades;
use crate::grade::folder::{Folder, REPORTS, SETTINGS};
use crate::grade::marks::{FILE as MARKS, Marks, in_file};
use crate::grade::report::summary;
use crate::grade::run::exam;
use crate::grade::settings::{self, Seed, Settings};
use crate::grade::store::results::Results;
use crate::grade::store::{files, stored};
use crate::grade::testing;
use log::Log;
use reports::Reports;

const BACKUP: &str = "before-conversion";

/// The version that all old files have.
const SCHEMA: u32 = 1;

/// The old files besides the reports. The log comes last, since it marks the folder as old.
const FILES: [&str; 7] =
    ["class.json", "downloads.json", "earlier.json", "roster.json", "ties.json", "submissions", log::FILE];

/// Returns whether it is the grading folder of any release.
pub(crate) fn has_begun(folder: &Folder) -> bool {
    settings::are_in(folder) || is_needed(folder)
}

pub(crate) fn is_needed(folder: &Folder) -> bool {
    !settings::are_in(folder) && (log::is_in(&folder.0) || log::is_in(&folder.join(BACKUP)))
}

pub(crate) fn if_needed(folder: &Folder) -> Result<()> {
    if !is_needed(folder) {
        return Ok(());
    }
    let old = &folder.join(BACKUP);
    move_aside(folder, old)
        .and_then(|()| convert(folder, old))
        .with_context(|| format!("cannot convert `{}`", folder.0.display()))?;
    note(format!("converted the folder of an earlier release; its files are in `{}`", old.display()));
    Ok(())
}

fn move_aside(folder: &Folder, old: &Path) -> Result<()> {
    if !log::is_in(&folder.0) {
        return Ok(());
    }
    // A folder that cannot be converted stays as it is.
    if !old.exists() {
        Log::read(&folder.0)?;
        marks::read(&folder.join(MARKS)).with_context(|| in_file(&folder.join(MARKS)))?;
        for name in
            ["store", "results", "mailed", SETTINGS].into_iter().filter(|name| folder.join(name).exists())
        {
            files::set_aside(&folder.join(name))?;
        }
    }

    fs::create_dir_all(old)?;
    for name in REPORTS.into_iter().chain(FILES).filter(|name| folder.join(name).exists()) {
        ensure!(!old.join(name).exists(), "`{}` is in the way", old.join(name).display());
        fs::rename(folder.join(name), old.join(name))?;
    }
    Ok(())
}

fn convert(folder: &Folder, old: &Path) -> Result<()> {
    let log = Log::read(old)?;
    let reports = Reports::read(old);
    let mut settings = settings(folder, &log)?;
    let grading = log.grading(&settings);
    let results = Results { folder, grading: &grading };
    folder.make_store()?;

    let roster = roster::convert(old, &reports)?;
    settings.column = roster.as_ref().and_then(|roster| roster.new.kept.column.clone());
    let marks_file = [old.join(MARKS), folder.join(MARKS)].into_iter().find(|path| path.exists());
    let mut document = marks_file.as_deref().map(marks::read).transpose()?.unwrap_or_default();
    let mut converted = uploads::convert(old, &log, &mut document, results)?;

    let scales = roster::Scales::of(roster.as_ref(), &document, grading.points());
    let roster = roster.map(|roster| roster.new);
    let mut pending = marks::respell(&mut document, &log, &scales)?;
    let respelled = Marks::parse(&document.to_string()).with_context(|| in_file(&folder.join(MARKS)))?;
    let students = converted.assign(roster.as_ref(), &respelled);
    pending.resolve(&mut document, &converted, &students, roster.as_ref());

    // Marks with an error are reported by the run that follows, and need their reviews again.
    let marks = Marks::parse(&document.to_string())?;
    if let Ok(cohort) = marks.check().and_then(|()| Cohort::new(&converted.uploads, roster.as_ref(), &marks))
        && let Ok(grades) = Grades::of(&cohort, &grading, &testing::tested(&cohort, results))
    {
        pending.review(&mut document, &cohort, &grades, &reports);
    }

    converted.uploads.write(folder)?;
    roster.iter().try_for_each(|roster| roster.write(folder))?;
    stored::write(&folder.stored(testing::FILE), &grading)?;
    stored::write(&folder.stored(summary::LAST), &reports.grades(&converted.uploads, &students, scales.old))?;
    if let Some(path) = marks_file {
        output::replace(&old.join(MARKS), &fs::read(path)?)?;
    }
    if !document.is_empty() || folder.join(MARKS).exists() {
        output::replace(&folder.join(MARKS), marks::text(&document).as_bytes())?;
    }
    settings.write(folder)
}

/// Returns the options of the old runs, and takes over their copy of the handout.
fn settings(folder: &Folder, log: &Log) -> Result<Settings> {
    let grading = &log.header.grading;
    if let Ok(handout) = generate::read_handout(&folder.scratch().join("handout")) {
        folder.make_store()?;
        handout.sync(&folder.stored(exam::HANDOUT), &|_| false)?;
    }
    // If the link is gone, the setting still keeps a later run from grading without them.
    let link = std::path::absolute(folder.scratch().join("hidden"))?;
    let hidden = log.hidden.as_ref().map(|_| fs::read_link(&link).unwrap_or(link));

    let limits = grading.conditions.as_ref();
    Ok(Settings {
        suites: Some(grading.suites.keys().cloned().collect()),
        hidden,
        seed: limits.and_then(|limits| limits.seed).map(Seed),
        memory: limits.map(|limits| limits.memory_mib),
        compile_memory: limits.map(|limits| limits.compile_memory_mib.unwrap_or(limits.memory_mib)),
        seconds: limits.map(|limits| limits.suite_seconds),
        compile_seconds: limits.map(|limits| limits.compile_seconds),
        budget: limits.and_then(|limits| limits.budget_seconds),
        visibility: grading.shown.visibility,
        hidden_visibility: grading.shown.hidden_visibility,
        ..Settings::default()
    })
}

/// Reads an old JSON file, which the folder may lack.
fn read<T: DeserializeOwned>(old: &Path, name: &str) -> Result<Option<T>> {
    stored::read_if_present(&old.join(name))
}
