//! Keeps the graded files beside their results, so that a replay or a regrade needs no download.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use format::GradedTree;

use crate::grade::intake::{Content, Course};
use crate::grade::store::grades::{EARLIER, Graded};
use crate::grade::store::stored;
use crate::tree::{File, Tree};

const SOURCES: &str = "sources";
const HASH: &str = "sources.hash";

/// Removes the last results from a folder, except those of earlier work, and keeps the files that are graded next.
pub(crate) fn keep(graded: &GradedTree, folder: &Path) -> Result<()> {
    // These may be the only copy, so an interrupted run must not lose them.
    let are_there = have_hash(folder, &graded.hash());
    fs::create_dir_all(folder)?;
    for entry in fs::read_dir(folder)?.flatten() {
        let name = entry.file_name();
        let stays = name.to_string_lossy().starts_with(EARLIER) || are_there && name == SOURCES;
        if !stays {
            fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path()))?;
        }
    }

    fs::write(folder.join(HASH), graded.hash())?;
    // The users that tests run as must not read them.
    fs::create_dir_all(folder.join(SOURCES))?;
    fs::set_permissions(folder.join(SOURCES), Permissions::from_mode(0o700))?;
    let files = graded.taken.clone().into_iter();
    Tree(files.map(|(path, bytes)| (path, File { bytes, executable: false })).collect())
        .sync(&folder.join(SOURCES), &|_| false)
}

/// Copies the graded files and the traces to the folder of a version. The files come last, since they show that the copy is whole.
pub(crate) fn set_aside(from: &Path, to: &Path) -> Result<()> {
    for name in ["traces", HASH, SOURCES].into_iter().filter(|name| from.join(name).exists()) {
        stored::copy(&from.join(name), &to.join(name))?;
    }
    Ok(())
}

pub(crate) fn exist(folder: &Path) -> bool {
    folder.join(SOURCES).is_dir()
}

/// Returns whether a folder has exactly the files of the upload with this hash.
pub(crate) fn have_hash(folder: &Path, hash: &str) -> bool {
    Tree::read(&folder.join(SOURCES), &|_| false).is_ok_and(|tree| tree.hash() == hash)
}

/// Reads the files in a submission's folder.
pub(crate) fn read(folder: &Path, course: &Course) -> Result<Content> {
    let sources =
        Tree::read(&folder.join(SOURCES), &|_| false).context("these results lack the graded files")?;
    let files = sources.0.into_iter().map(|(path, file)| (path, file.bytes)).collect();
    Ok(Content { tree: GradedTree::new(&course.handout, &course.files, &files), ..Content::default() })
}

/// Reads the files of some earlier work, unless they were edited. The log has no hash of a commit's files.
pub(crate) fn of_version(folder: &Path, course: &Course) -> Result<Content> {
    let is_edited = fs::read_to_string(folder.join(HASH)).is_ok_and(|hash| !have_hash(folder, &hash));
    ensure!(!is_edited, "undo the edits in `{}`", folder.display());
    read(folder, course)
}

/// Reads the files of a submission, unless somebody has edited them to try a fix.
pub(crate) fn unchanged(graded: &Graded, out: &Path, course: &Course) -> Result<Content> {
    ensure!(graded.refused.is_none(), "the last one was refused");
    let folder = out.join("submissions").join(&graded.name);
    let content = read(&folder, course)?;
    ensure!(content.tree.hash() == graded.hash, "`{}` was edited", folder.join(SOURCES).display());
    Ok(content)
}
