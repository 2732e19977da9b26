//! Plans an update: a step for each file of a copy.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use host::output;

use super::news::{CHANGES, news};
use super::{Dependencies, Files, NewFile, UpdateError, at, write};
use crate::handout::{Handout, is_filled_in, original};
use crate::hash::hash;
use crate::paths::{paths_below, remove_empty_folders};
use crate::vendor::{self, SETTINGS, VENDORED};

/// The folder that keeps replaced files which the student had changed, and new skeletons of files that the student has changed.
/// It is hidden, so that graders do not take it for a second copy of a lab.
const ASIDE: &str = ".set-aside";

/// The most files that a report names one by one.
const NAMED_FILES: usize = 3;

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
    /// The student's changes to dependencies that are replaced.
    vendored: Vec<String>,
    /// The student's declarations of modules that stay in files of the course.
    kept: BTreeMap<String, String>,
    /// Files that decide on points and differ between the versions; `None` if grading stays the same.
    grading: Option<BTreeSet<String>>,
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
    ) -> Result<Self, UpdateError> {
        let graded = [old, new]
            .into_iter()
            .flat_map(|handout| handout.course_files.keys().filter(|path| handout.is_graded(path)));
        let differs = |path: &&String| old.course_files.get(*path) != new.course_files.get(*path);
        let grading = (old.edition.grading_hash != new.edition.grading_hash)
            .then(|| graded.filter(differs).cloned().collect());
        let old_changes = host::read_lossy(copy.join(CHANGES)).ok();
        let news = files
            .get(CHANGES)
            .map(|file| news(old_changes.as_deref(), &String::from_utf8_lossy(&file.bytes)));
        Ok(Self {
            steps: steps(copy, old, new, files)?,
            vendored: Vec::new(),
            kept,
            grading,
            without: old.labs.iter().filter(|lab| !new.labs.contains(lab)).cloned().collect(),
            news: news.unwrap_or_default(),
        })
    }

    /// Plans to keep what the student has changed in the vendored dependencies, since others take their place.
    pub(super) fn replace_dependencies(&mut self, copy: &Path) -> Result<(), UpdateError> {
        self.vendored = vendor::edits_of_vendored(copy).map_err(at("read", &copy.join(vendor::FOLDER)))?;
        self.vendored.retain(|path| !self.steps.contains(&Step::Replace(path.clone())));
        Ok(())
    }

    /// Carries the update out. `HANDOUT.json` is written last: an update that was interrupted is completed by running it again.
    pub(super) fn carry_out(
        &self,
        copy: &Path,
        files: &Files,
        dependencies: &Dependencies,
    ) -> Result<(), UpdateError> {
        let aside = copy.join(ASIDE);
        let replaced = self.steps.iter().filter_map(|step| match step {
            Step::Replace(path) => Some(path),
            _ => None,
        });
        for path in replaced.chain(&self.vendored) {
            keep(&copy.join(path), &aside.join("yours").join(path))?;
        }

        let settings = match dependencies {
            Dependencies::AsBefore => vendor::added_settings(copy).filter(|_| vendor::is_vendored(copy)),
            Dependencies::Vendored { folder, settings } => {
                swap(&copy.join(vendor::FOLDER), folder)?;
                Some(settings.clone())
            }
        };
        let skeletons = aside.join("skeletons");
        remove_outdated(&skeletons)?;
        for step in &self.steps {
            let (Step::Write(path)
            | Step::Renew(path)
            | Step::Replace(path)
            | Step::Remove(path)
            | Step::Keep(path)) = step;
            match (step, files.get(path)) {
                (Step::Keep(_), Some(file)) => {
                    let place = skeletons.join(path);
                    output::write_over(&place, &file.bytes).map_err(at("write", &place))?;
                }
                (_, Some(file)) if path == SETTINGS => {
                    write(copy, path, &with_settings(file, settings.as_deref()))?
                }
                (_, Some(file)) => write(copy, path, file)?,
                (_, None) => {
                    let place = copy.join(path);
                    fs::remove_file(&place).map_err(at("remove", &place))?;
                }
            }
        }
        for step in &self.steps {
            if let Step::Remove(path) | Step::Replace(path) = step {
                remove_empty_folders(copy, path);
            }
        }

        if let Some(file) = files.get(SETTINGS).filter(|_| settings.is_some()) {
            write(copy, SETTINGS, &with_settings(file, settings.as_deref()))?;
        }
        write(copy, Handout::FILE, &files[Handout::FILE])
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
        lines.extend(self.vendored.iter().map(|path| {
            format!("replaced with the dependencies: {path} (your versions {will} {ASIDE}/yours)")
        }));
        lines.extend(self.without.iter().map(|lab| {
            format!("the new version has no lab `{lab}`; what you wrote stays in labs/{lab}/src")
        }));
        lines.extend(self.news.iter().cloned());
        lines.push(match &self.grading {
            Some(files) => format!("GRADING CHANGES: {}", summary(files)),
            None => "grading does not change".to_owned(),
        });
        lines
    }
}

/// Names a few files one by one, and more of them by their number and their top folders.
fn summary(files: &BTreeSet<String>) -> String {
    if files.len() <= NAMED_FILES {
        return Vec::from_iter(files.iter().map(String::as_str)).join(", ");
    }

    let places = BTreeSet::from_iter(files.iter().map(|path| match path.split_once('/') {
        Some(("labs", rest)) if let Some((lab, _)) = rest.split_once('/') => format!("labs/{lab}/"),
        Some((top, _)) => format!("{top}/"),
        None => path.clone(),
    }));
    format!("{} files, in {}", files.len(), Vec::from_iter(places).join(", "))
}

fn steps(copy: &Path, old: &Handout, new: &Handout, files: &Files) -> Result<Vec<Step>, UpdateError> {
    let is_replaceable = |path: &str| {
        let place = copy.join(path);
        output::is_replaceable(&place, |here| old.is_untouched(path, here)).map_err(at("read", &place))
    };

    let mut steps = Vec::new();
    for (path, file) in files.iter().filter(|(path, _)| *path != Handout::FILE) {
        let new_hash = hash(&file.bytes);
        let before = old.course_files.get(path).or_else(|| old.student_files.get(path));
        let here = fs::read(copy.join(path)).ok();
        let is_free = is_replaceable(path)?;
        let step = if here.as_ref().is_some_and(|here| original(path, here, &new_hash).is_some()) {
            continue;
        } else if new.student_files.contains_key(path) || is_filled_in(path) {
            match (before, here) {
                // Deleted on purpose, or the skeleton is the same as before: nothing to report.
                (Some(_), None) => continue,
                (Some(before), _) if *before == new_hash => continue,
                (None, None) if is_free => Step::Write,
                (_, Some(here)) if is_free && !here.is_empty() => Step::Renew,
                _ => Step::Keep,
            }
        } else if is_free {
            Step::Write
        } else if path.ends_with(".md") && before == Some(&new_hash) {
            // The course has no news for this page, so the student's notes on it stay.
            continue;
        } else {
            Step::Replace
        };
        steps.push(step(path.clone()));
    }

    for path in old.course_files.keys().filter(|path| !files.contains_key(*path) && copy.join(path).is_file())
    {
        if is_replaceable(path)? {
            steps.push(Step::Remove(path.clone()));
        } else if !is_filled_in(path) {
            steps.push(Step::Replace(path.clone()));
        }
    }
    steps.sort();
    Ok(steps)
}

/// Returns cargo's settings with those for vendored dependencies, if there are any.
fn with_settings(file: &NewFile, vendored: Option<&str>) -> NewFile {
    let added = vendored.map(|settings| format!("{VENDORED}{settings}")).unwrap_or_default();
    NewFile { bytes: [&file.bytes, added.as_bytes()].concat(), executable: false }
}

/// Removes the skeletons of an earlier update, unless the student has worked in them.
fn remove_outdated(skeletons: &Path) -> Result<(), UpdateError> {
    for path in paths_below(skeletons, &|_| false).map_err(at("read", skeletons))? {
        let place = skeletons.join(path);
        output::remove(&place).map_err(at("remove", &place))?;
    }
    Ok(())
}

/// Copies a file without overwriting the one that an earlier update has kept there.
fn keep(place: &Path, kept: &Path) -> Result<(), UpdateError> {
    let bytes = fs::read(place).map_err(at("keep aside", place))?;

    let mut free = kept.to_owned();
    let mut number = 1;
    while !output::is_replaceable(&free, |old| old == bytes).map_err(at("read", &free))? {
        number += 1;
        free = PathBuf::from(format!("{}.{number}", kept.display()));
    }
    output::replace(&free, &bytes).map_err(at("keep aside", place))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_files_are_counted() {
        let files = ["Cargo.toml", "labs/a/course/lib.rs", "labs/clippy.toml", "tests/a.rs", "tests/a/b.rs"];
        assert_eq!(
            summary(&files.map(str::to_owned).into()),
            "5 files, in Cargo.toml, labs/, labs/a/, tests/"
        );
    }
}
