//! Brings a copy of the handout to a new version. What the student wrote stays; files of the course are replaced.

mod news;
mod plan;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use crate::choice::Choice;
use crate::graded::{self, lab_of, modules};
use crate::handout::{Handout, HandoutError, original};
use crate::paths::paths_below;
use crate::vendor;

use host::os::files::{is_executable, set_mode};
use host::output;
pub use news::{CHANGES, sections};
use plan::Plan;

/// The reason for a copy to stay as it is.
#[derive(Debug, thiserror::Error)]
pub enum UpdateError {
    /// The copy or the new version is not a handout.
    #[error(transparent)]
    Handout(#[from] HandoutError),
    /// A file or folder cannot be read or written.
    #[error("cannot {doing} `{path}`: {error}")]
    Io {
        /// The activity that failed.
        doing: &'static str,
        /// The file or folder.
        path: String,
        /// The system's reason.
        error: io::Error,
    },
    /// A file of the new version does not have the hash that its `HANDOUT.json` says.
    #[error("`{0}` is not as the course made it; get the new handout again, and do not work in it before")]
    Altered(String),
    /// The new version is the copy.
    #[error("that is your copy itself; unpack the new handout beside it, and name that folder")]
    Itself,
    /// The copy has its dependencies in it, but not those of the new version.
    #[error(
        "your copy has its dependencies in `vendor`, and the new version needs others, which it does not bring along.\n\
         Nothing was changed. Ask the course for the handout with dependencies (a folder `vendor` is in it). Or, if you have a \
         network: delete the folder `vendor`, and in `.cargo/config.toml` everything below the line that names it; then run \
         this again"
    )]
    OtherDependencies,
}

/// Adds the activity and the file to an error.
fn at(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> UpdateError {
    let path = path.display().to_string();
    move |error| UpdateError::Io { doing, path, error }
}

/// A file of the new version.
#[derive(Clone, Debug, PartialEq, Eq)]
struct NewFile {
    bytes: Vec<u8>,
    executable: bool,
}

/// Files by their path, with `/` between folders.
type Files = BTreeMap<String, NewFile>;

/// The source of the dependencies after the update.
#[derive(Debug)]
enum Dependencies {
    /// From the same place as before: the registry, or the folder `vendor`, which has them all.
    AsBefore,
    /// From this folder, which takes the place of `vendor`.
    Vendored { folder: PathBuf, settings: String },
}

/// An update of a copy. It has a folder in the copy for what is being made, which is removed with the value: what is made there
/// is put in its place by renaming, so either all of it is there or nothing.
#[derive(Debug)]
pub struct Update {
    copy: PathBuf,
    scratch: PathBuf,
}

impl Update {
    /// Begins an update.
    ///
    /// # Errors
    ///
    /// The copy is missing or cannot be written.
    pub fn of(copy: &Path) -> Result<Self, UpdateError> {
        let scratch = copy.join(format!(".handout-update-{}", std::process::id()));
        // Left by a killed program with the same number.
        let _not_there = fs::remove_dir_all(&scratch);
        fs::create_dir(&scratch).map_err(at("make", &scratch))?;
        Ok(Self { copy: copy.to_owned(), scratch })
    }

    /// Returns the folder for what is being made, such as an unpacked archive.
    pub fn scratch(&self) -> &Path {
        &self.scratch
    }

    /// Brings the copy to the version in a folder, and returns what was done, in lines. A dry run returns what would be done.
    ///
    /// # Errors
    ///
    /// The copy is unchanged then, unless the disk is full or the like; the same update completes it later.
    pub fn bring_to(&self, new: &Path, dry_run: bool) -> Result<Vec<String>, UpdateError> {
        if new.canonicalize().ok() == self.copy.canonicalize().ok() {
            return Err(UpdateError::Itself);
        }
        let (old, handout) = (Handout::read(&self.copy)?, Handout::read(new)?);
        let mut files = read_files(new, &handout)?;
        self.keep_choices(&handout, &mut files);
        let kept = self.keep_modules(&old, &handout, &mut files);
        let mut plan = Plan::new(&self.copy, &old, &handout, &files, kept)?;
        if vendor::brought_along(new).is_some() {
            plan.replace_dependencies(&self.copy)?;
        }
        if !dry_run {
            plan.carry_out(&self.copy, &files, &self.dependencies(new, &files)?)?;
        }
        let mut lines = vec![format!("{} → {}", old.edition.name(), handout.edition.name())];
        lines.extend(plan.report(dry_run));
        Ok(lines)
    }

    /// Builds the new manifests on the labs that the student has chosen.
    fn keep_choices(&self, handout: &Handout, files: &mut Files) {
        for (path, file) in files {
            if let Some(choice) = Choice::of(path, &file.bytes)
                && let Some(lab) = fs::read(self.copy.join(path)).ok().and_then(|own| choice.stated_in(&own))
                && (lab == Choice::IDEAL || handout.labs.iter().any(|known| known == lab))
            {
                file.bytes = choice.switched_to(lab).into_bytes();
            }
        }
    }

    /// Adds to the new files of the course the lines that declare the student's modules, as graders do. Returns these lines by file.
    fn keep_modules(&self, old: &Handout, new: &Handout, files: &mut Files) -> BTreeMap<String, String> {
        let course: graded::Files =
            files.iter().map(|(path, file)| (path.clone(), file.bytes.clone())).collect();
        let mut own = graded::Files::new();
        for lab in &new.labs {
            let folder = format!("labs/{lab}/src");
            let paths = paths_below(&self.copy.join(&folder), &|_| false).unwrap_or_default();
            own.extend(paths.into_iter().map(|path| (format!("{folder}/{path}"), Vec::new())));
        }
        own.retain(|path, _| old.may_be_students(path) && new.may_be_students(path));

        let mut kept = BTreeMap::new();
        for (path, file) in files {
            if lab_of(path).is_none() || !path.ends_with(".rs") || !new.course_files.contains_key(path) {
                continue;
            }
            let Ok(here) = fs::read(self.copy.join(path)) else { continue };

            let lines = modules::added(path, &course, &here, &own);
            if !lines.is_empty() {
                file.bytes = modules::with_lines(&file.bytes, &lines);
                kept.insert(path.clone(), lines.join(" "));
            }
        }
        kept
    }

    fn dependencies(&self, new: &Path, files: &Files) -> Result<Dependencies, UpdateError> {
        if let Some((vendor, settings)) = vendor::brought_along(new) {
            let folder = self.scratch.join(vendor::FOLDER);
            copy_folder(&vendor, &folder)?;
            return Ok(Dependencies::Vendored { folder, settings });
        }
        let lock =
            files.get("Cargo.lock").map(|file| String::from_utf8_lossy(&file.bytes)).unwrap_or_default();
        if vendor::is_vendored(&self.copy) && !vendor::vendor_serves(&self.copy, &lock) {
            return Err(UpdateError::OtherDependencies);
        }
        Ok(Dependencies::AsBefore)
    }
}

impl Drop for Update {
    fn drop(&mut self) {
        let _gone = fs::remove_dir_all(&self.scratch);
    }
}

/// Reads the files that a handout's description names, as the course made them.
fn read_files(root: &Path, handout: &Handout) -> Result<Files, UpdateError> {
    let mut files = Files::new();
    let named = handout.student_files.iter().chain(&handout.course_files);
    let named = named.map(|(path, hash)| (path.as_str(), Some(hash)));
    for (path, expected) in named.chain([(Handout::FILE, None)]) {
        let place = root.join(path);
        let altered = || UpdateError::Altered(place.display().to_string());
        // A description could name files outside the handout.
        if !Path::new(path).components().all(|piece| matches!(piece, Component::Normal(_))) {
            return Err(altered());
        }
        let data = fs::symlink_metadata(&place).map_err(at("read", &place))?;
        if !data.is_file() {
            return Err(altered());
        }
        let bytes = fs::read(&place).map_err(at("read", &place))?;
        let bytes = match expected {
            Some(expected) => original(path, &bytes, expected).ok_or_else(altered)?,
            None => bytes,
        };
        files.insert(path.to_owned(), NewFile { bytes, executable: is_executable(&data) });
    }
    Ok(files)
}

/// Writes a file below a folder.
fn write(root: &Path, path: &str, file: &NewFile) -> Result<(), UpdateError> {
    let place = root.join(path);
    output::replace(&place, &file.bytes).map_err(at("write", &place))?;
    set_mode(&place, if file.executable { 0o755 } else { 0o644 }).map_err(at("write", &place))
}

fn copy_folder(from: &Path, to: &Path) -> Result<(), UpdateError> {
    fs::create_dir_all(to).map_err(at("make", to))?;
    for path in crate::paths_below(from, &|_| false).map_err(at("read", from))? {
        let (place, copy) = (from.join(&path), to.join(&path));
        fs::create_dir_all(copy.parent().unwrap_or(to)).map_err(at("make", &copy))?;
        fs::copy(&place, &copy).map_err(at("copy", &place))?;
    }
    Ok(())
}
