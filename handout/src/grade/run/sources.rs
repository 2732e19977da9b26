//! Keeps the graded files beside their results, so that a replay or a regrade needs no download.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use format::GradedTree;

use crate::grade::intake::{Content, Course};
use crate::grade::store::grades::{EARLIER, Graded};
use crate::tree::{File, Tree};

const SOURCES: &str = "sources";
const HASH: &str = "sources.hash";

/// Removes the last results from a folder, except those of earlier work, and keeps the files that are graded next.
pub(crate) fn keep(graded: &GradedTree, folder: &Path) -> Result<()> {
    fs::create_dir_all(folder)?;
    for entry in fs::read_dir(folder)?.flatten() {
        if !entry.file_name().to_string_lossy().starts_with(EARLIER) {
            fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path()))?;
        }
    }

    fs::write(folder.join(HASH), graded.hash())?;
    // The users that tests run as must not read them.
    DirBuilder::new().mode(0o700).create(folder.join(SOURCES))?;
    let files = graded.taken.clone().into_iter();
    Tree(files.map(|(path, bytes)| (path, File { bytes, executable: false })).collect())
        .write(&folder.join(SOURCES))
}

/// Reads the files in a submission's folder.
pub(crate) fn read(folder: &Path, course: &Course) -> Result<Content> {
    let sources =
        Tree::read(&folder.join(SOURCES), &|_| false).context("these results lack the graded files")?;
    let files = sources.0.into_iter().map(|(path, file)| (path, file.bytes)).collect();
    Ok(Content { tree: GradedTree::new(&course.handout, &course.files, &files), ..Content::default() })
}

/// Returns whether the files of some earlier work were edited. The log has no hash of a commit's files.
pub(crate) fn are_edited(content: &Content, folder: &Path) -> bool {
    fs::read_to_string(folder.join(HASH)).is_ok_and(|hash| hash != content.tree.hash())
}

/// Reads the files of a submission, unless somebody has edited them to try a fix.
pub(crate) fn unchanged(graded: &Graded, out: &Path, course: &Course) -> Result<Content> {
    ensure!(graded.refused.is_none(), "the last one was refused");
    let folder = out.join("submissions").join(&graded.name);
    let content = read(&folder, course)?;
    ensure!(content.tree.hash() == graded.hash, "`{}` was edited", folder.join(SOURCES).display());
    Ok(content)
}
