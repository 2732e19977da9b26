//! Reads the work that students have mailed, which staff put into `mailed/LOGIN/`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use format::Files;

use super::node::{self, is_clutter};
use super::submission::{Content, Submission};
use super::{Course, find};
use crate::tree::Tree;

/// The files of one student.
#[derive(Debug)]
pub(crate) struct Mailed {
    submission: Submission,
    /// A hash of the files as they came, by which a later run recognizes them.
    pub(crate) hash: String,
}

impl Mailed {
    /// Returns the student, as the folder's name gives them.
    pub(crate) fn student(&self) -> &str {
        &self.submission.name
    }

    /// Reads it. Students often mail only the file that they have corrected, so the others are the `earlier` ones.
    pub(crate) fn read_over(&self, earlier: &Files, course: &Course) -> Result<Content> {
        self.submission.read_over(earlier, course)
    }
}

/// Returns the work in a folder, which need not exist.
pub(crate) fn all(folder: &Path, course: &Course) -> Result<Vec<Mailed>> {
    let mut paths =
        Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()));
    paths.retain(|path| !is_clutter(&node::text(path.file_name().unwrap_or_default())));
    paths.sort();

    let mut all = Vec::new();
    for path in paths {
        let hash = hash(&path).with_context(|| format!("cannot read `{}`", path.display()))?;
        let submission = find::single(&[path], course)?.submissions.pop();
        all.extend(submission.zip(hash).map(|(submission, hash)| Mailed { submission, hash }));
    }
    Ok(all)
}

/// Returns the hash of a file or a folder, unless the folder is empty.
fn hash(path: &Path) -> Result<Option<String>> {
    if !path.is_dir() {
        return Ok(Some(format::hash(&fs::read(path)?)));
    }
    let files = Tree::read(path, &is_clutter)?.0;
    let plain = files.iter().map(|(path, file)| (path.as_str(), &*file.bytes, false));
    Ok((!files.is_empty()).then(|| format::hash_files(plain)))
}
