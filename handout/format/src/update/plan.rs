//! Plans an update: a step for each file of a copy.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::news::{CHANGES, news};
use super::{Dependencies, Files, NewFile, UpdateError, at, write};
use crate::choice::Choice;
use crate::handout::{Handout, is_graded, is_own_test, original};
use crate::hash::hash;
use crate::vendor::{self, SETTINGS, VENDORED};

/// The folder that keeps replaced files which the student had changed, and new skeletons of files that the student has changed.
const ASIDE: &str = "target/handout-update";

/// A step for one file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// A file of the course that is new or changed.
    Write(String),
    /// A skeleton that the student has not touched.
    Renew(String),
    /// A file of the course that was changed here; the changed one is kept aside.
    Replace(String),
    /// A file that is no longer in the handout.
    Remove(String),
    /// A file of the student, which stays; the new skeleton lies aside, to compare.
    Keep(String),
}

/// All that an update does.
#[derive(Debug)]
pub(super) struct Plan {
    steps: Vec<Step>,
    /// The student's declarations of modules that stay in files of the course.
    kept: BTreeMap<String, String>,
    /// Files that decide on points and differ between the versions; `None` if grading stays the same.
    grading: Option<Vec<String>>,
    /// Labs that the new version lacks.
    without: Vec<String>,
    /// The news of versions that this copy did not have, in lines.
    news: Vec<String>,
}

impl Plan {
    pub(super) fn new(
        copy: &Path,
        old: &Handout,
        new: &Handout,
        files: &Files,
        kept: BTreeMap<String, String>,
    ) -> Self {
        let both = old.course_files.keys().chain(new.course_files.keys());
        let differs = |path: &&String| old.course_files.get(*path) != new.course_files.get(*path);
        let grading = (old.edition.grading_hash != new.edition.grading_hash).then(|| {
            let mut grading: Vec<String> =
                both.filter(|path| is_graded(path)).filter(differs).cloned().collect();
            grading.sort();
            grading.dedup();
            grading
        });
        let old_changes = portable::read_text(copy.join(CHANGES)).ok();
        let news = files
            .get(CHANGES)
            .map(|file| news(old_changes.as_deref(), &String::from_utf8_lossy(&file.bytes)));
        Self {
            steps: steps(copy, old, new, files),
            kept,
            grading,
            without: old.labs.iter().filter(|lab| !new.labs.contains(lab)).cloned().collect(),
            news: news.unwrap_or_default(),
        }
    }

    /// Carries the update out. `HANDOUT.json` is written last: an update that was interrupted is completed by running it again.
    pub(super) fn carry_out(
        &self,
        copy: &Path,
        files: &Files,
        dependencies: &Dependencies,
    ) -> Result<(), UpdateError> {
        let settings = match dependencies {
            Dependencies::AsBefore => vendor::added_settings(copy).filter(|_| vendor::is_vendored(copy)),
            Dependencies::Vendored { folder, settings } => {
                swap(&copy.join(vendor::FOLDER), folder)?;
                Some(settings.clone())
            }
        };
        let aside = copy.join(ASIDE);
        // Skeletons of an earlier update are outdated now.
        let _not_there = fs::remove_dir_all(aside.join("skeletons"));
        let new = |root: &Path, path: &String| files.get(path).map_or(Ok(()), |file| write(root, path, file));
        for step in &self.steps {
            match step {
                Step::Write(path) | Step::Renew(path) => new(copy, path)?,
                Step::Keep(path) => new(&aside.join("skeletons"), path)?,
                Step::Remove(path) => {
                    let place = copy.join(path);
                    fs::remove_file(&place).map_err(at("remove", &place))?;
                }
                Step::Replace(path) => {
                    let place = copy.join(path);
                    keep(&place, &aside.join("yours").join(path))?;
                    fs::remove_file(&place).map_err(at("remove", &place))?;
                    new(copy, path)?;
                }
            }
        }
        for step in &self.steps {
            if let Step::Remove(path) | Step::Replace(path) = step {
                remove_empty_folders(copy, path);
            }
        }
        if let (Some(settings), Some(file)) = (settings, files.get(SETTINGS)) {
            let bytes = [&file.bytes, VENDORED.as_bytes(), settings.as_bytes()].concat();
            write(copy, SETTINGS, &NewFile { bytes, executable: false })?;
        }
        new(copy, &Handout::FILE.to_owned())
    }

    /// Returns what was done, or would be, in lines.
    pub(super) fn report(&self, dry_run: bool) -> Vec<String> {
        let (would, will, place) =
            if dry_run { ("would be ", "would go to", "would lie in") } else { ("", "are in", "is") };
        let is_written = |step: &&Step| matches!(step, Step::Write(path) | Step::Renew(path) if path != Handout::ORIGINALS);
        let written = self.steps.iter().filter(is_written).count();
        let many = if written == 1 { "" } else { "s" };
        let removed = self.steps.iter().filter(|step| matches!(step, Step::Remove(_))).count();
        let mut lines = vec![format!("{written} file{many} {would}written, {removed} {would}removed")];
        lines.extend(self.steps.iter().filter_map(|step| match step {
            Step::Write(_) | Step::Remove(_) => None,
            Step::Renew(path) => Some(format!("still as it was handed out, so {would}renewed: {path}")),
            Step::Replace(path) if self.kept.contains_key(path) => Some(format!(
                "{would}replaced, except for `{}`: {path} (your versions {will} {ASIDE}/yours)",
                self.kept[path]
            )),
            Step::Replace(path) => {
                Some(format!("replaced although you changed it: {path} (your versions {will} {ASIDE}/yours)"))
            }
            Step::Keep(path) => Some(format!(
                "yours, and it stays: {path}; the course changed its skeleton, the new one {place} \
                 {ASIDE}/skeletons/{path}"
            )),
        }));
        lines.extend(self.without.iter().map(|lab| {
            format!("the new version has no lab `{lab}`; what you wrote stays in labs/{lab}/src")
        }));
        lines.extend(self.news.iter().cloned());
        lines.push(match &self.grading {
            Some(files) => format!("GRADING CHANGES: {}", files.join(", ")),
            None => "grading does not change".to_owned(),
        });
        lines
    }
}

fn steps(copy: &Path, old: &Handout, new: &Handout, files: &Files) -> Vec<Step> {
    let here = |path: &str| fs::read(copy.join(path)).ok();
    let mut steps = Vec::new();
    for (path, file) in files.iter().filter(|(path, _)| *path != Handout::FILE) {
        let new_hash = hash(&file.bytes);
        let before = old.course_files.get(path).or_else(|| old.student_files.get(path));
        let here = here(path);
        let untouched =
            here.as_ref().is_none_or(|here| before.is_some_and(|before| is_untouched(path, here, before)));
        let step = if here.as_ref().is_some_and(|here| original(path, here, &new_hash).is_some()) {
            continue;
        } else if new.student_files.contains_key(path) || is_own_test(path) {
            match before {
                // Deleted on purpose, or the skeleton is the same as before: nothing to report.
                Some(before) if here.is_none() || *before == new_hash => continue,
                None if here.is_none() => Step::Write,
                _ if untouched => Step::Renew,
                _ => Step::Keep,
            }
        } else if untouched {
            Step::Write
        } else {
            Step::Replace
        };
        steps.push(step(path.clone()));
    }
    for (path, before) in old.course_files.iter().filter(|(path, _)| !files.contains_key(*path)) {
        if let Some(here) = here(path) {
            if is_untouched(path, &here, before) {
                steps.push(Step::Remove(path.clone()));
            } else if !is_own_test(path) {
                steps.push(Step::Replace(path.clone()));
            }
        }
    }
    steps.sort();
    steps
}

/// Returns whether a file is as it was handed out, apart from a choice.
fn is_untouched(path: &str, bytes: &[u8], before: &str) -> bool {
    let only_chosen =
        |choice: Choice| choice.labs().any(|lab| hash(choice.switched_to(lab).as_bytes()) == before);
    original(path, bytes, before).is_some() || Choice::of(path, bytes).is_some_and(only_chosen)
}

/// Removes the folders around a file that is gone, as far as they are empty.
fn remove_empty_folders(copy: &Path, path: &str) {
    for folder in Path::new(path).ancestors().skip(1) {
        if folder.as_os_str().is_empty() || fs::remove_dir(copy.join(folder)).is_err() {
            return;
        }
    }
}

/// Copies a file without overwriting the one that an earlier update has kept there.
fn keep(place: &Path, kept: &Path) -> Result<(), UpdateError> {
    if let Some(folder) = kept.parent() {
        fs::create_dir_all(folder).map_err(at("make", folder))?;
    }
    let mut free = kept.to_owned();
    let mut number = 1;
    while free.exists() {
        number += 1;
        free = PathBuf::from(format!("{}.{number}", kept.display()));
    }
    fs::copy(place, &free).map(drop).map_err(at("keep aside", place))
}

/// Puts a folder in the place of another, if there is one. The other lies in the first one's place then.
fn swap(place: &Path, made: &Path) -> Result<(), UpdateError> {
    let old = made.with_extension("old");
    let there = place.exists();
    if there {
        fs::rename(place, &old).map_err(at("move", place))?;
    }
    fs::rename(made, place).map_err(|error| {
        if there {
            let _back = fs::rename(&old, place);
        }
        at("move", made)(error)
    })
}
