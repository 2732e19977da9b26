//! The grading folder: where its parts are, and where one may begin.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use host::output;

use crate::console::{listed, note};
use crate::grade::store::files;

pub(crate) const SETTINGS: &str = "settings.toml";
pub(crate) const GRADEBOOK: &str = "gradebook.csv";
pub(crate) const FEEDBACK: &str = "feedback.zip";
/// The feedback under the names of Moodle's groups.
pub(crate) const GROUP_FEEDBACK: &str = "feedback-by-group.zip";
pub(crate) const RESULTS: &str = "results.jsonl";

/// The reports at the top of the folder. Those for the platform come first.
pub(crate) const REPORTS: [&str; 7] =
    [GRADEBOOK, FEEDBACK, GROUP_FEEDBACK, "grades.csv", "index.html", "students.csv", RESULTS];

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn join(&self, path: impl AsRef<Path>) -> PathBuf {
        self.0.join(path)
    }

    /// Returns a path among the facts that the grader remembers.
    pub(crate) fn stored(&self, name: &str) -> PathBuf {
        self.join("store").join(name)
    }

    /// Returns a path among the builds, which can be deleted.
    pub(crate) fn scratch(&self) -> PathBuf {
        self.join(".work")
    }

    /// Checks that it is a grading folder, or can become one. It may contain the `given` paths.
    pub(crate) fn check(&self, has_begun: bool, given: &[&Path]) -> Result<()> {
        let name = self.0.display();
        ensure!(
            !self.0.is_file(),
            "`{name}` is a file; the grading folder comes first, as in `grade ../grades {name}`"
        );
        let danger = output::is_in_target(&self.0)
            .then(|| format!("`cargo clean` would delete `{name}` with the uploads and your marks; choose a folder outside `target`"));
        match danger {
            Some(danger) if !has_begun => bail!(danger),
            Some(danger) => note(format!("warning: {danger}")),
            None => {}
        }
        if has_begun {
            return Ok(());
        }

        // A first run may have ended before it wrote the settings.
        let is_ours = |entry: &str| {
            entry == "mailed" || entry == ".git" || entry == ".work" && self.scratch().join("lock").exists()
        };
        let given = Vec::from_iter(given.iter().filter_map(|path| path.canonicalize().ok()));
        let is_in_the_way = |entry: &String| match self.join(entry) {
            _ if ["store", "results", "submissions", SETTINGS].contains(&&**entry) => true,
            path if path.is_dir() => {
                !is_ours(entry) && !path.canonicalize().is_ok_and(|path| given.contains(&path))
            }
            _ => REPORTS.contains(&&**entry),
        };
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let taken = listed(
            entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).filter(is_in_the_way),
        );
        ensure!(
            taken.is_empty(),
            "`{name}` is not a grading folder, since it has {taken}; name a new folder first, and then the files"
        );
        Ok(())
    }

    /// Makes the folder, and keeps other graders out of it while the returned file is open.
    pub(crate) fn lock(&self) -> Result<File> {
        fs::create_dir_all(self.scratch()).with_context(|| format!("cannot make `{}`", self.0.display()))?;
        let file = File::create(self.scratch().join("lock"))?;

        // Some network file systems lack locks; grading continues without one.
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            note(format!("waiting for another `grade` or `replay` in `{}` …", self.0.display()));
            file.lock()?;
        }
        Ok(file)
    }

    /// Makes the folders with students' code and hidden tests.
    pub(crate) fn make_store(&self) -> Result<()> {
        ["store", "results", "submissions"].into_iter().try_for_each(|name| make_closed(&self.join(name)))
    }

    /// Deletes the files for the platform, so that outdated ones cannot be imported. Only a run that ends writes them again.
    pub(crate) fn withdraw_grades(&self) -> Result<()> {
        REPORTS[..3].iter().try_for_each(|name| files::discard(&self.join(name)))
    }
}

/// Makes a folder that the users who run tests cannot enter.
fn make_closed(path: &Path) -> Result<()> {
    DirBuilder::new()
        .mode(0o770)
        .recursive(true)
        .create(path)
        .with_context(|| format!("cannot make `{}`", path.display()))
}
