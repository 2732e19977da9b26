//! Keeps the graded files beside their results, so that a replay or a regrade needs no download.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use format::{GradedTree, paths_below};
use portable::output;

use crate::grade::intake::{Content, Course};
use crate::grade::store::files::{self, save};
use crate::grade::store::grades::{EARLIER, Graded, earlier_folder};
use crate::tree::{File, Tree};

const SOURCES: &str = "sources";
const HASH: &str = "sources.hash";
/// The folder in which sources are made or deleted, so that an interrupted run leaves no part of them under their own name.
const UNFINISHED: &str = ".sources.part";

/// Removes the last results from a folder, except those of earlier work, and keeps the files that are graded next.
pub(crate) fn keep(graded: &GradedTree, folder: &Path) -> Result<()> {
    remove_results(folder)?;

    let files = graded.taken.clone().into_iter();
    let files = Tree(files.map(|(path, bytes)| (path, File { bytes, executable: false })).collect());
    store(&files, &graded.hash(), folder)
}

/// Copies the graded files and the traces to the folder of a version. The files come last, since they show that the copy is whole.
pub(crate) fn set_aside(from: &Path, to: &Path) -> Result<()> {
    copy_results(&from.join("traces"), &to.join("traces"))?;
    copy_sources(from, to)
}

/// Replaces the results in a submission's folder by those in another, and adds the earlier work that the other has.
pub(crate) fn copy_all(from: &Path, to: &Path) -> Result<()> {
    for entry in fs::read_dir(from).with_context(|| format!("cannot read `{}`", from.display()))? {
        let name = entry?.file_name();
        if name.to_string_lossy().starts_with(EARLIER) && from.join(&name).is_dir() {
            copy_all(&from.join(&name), &to.join(&name))?;
        }
    }

    remove_results(to)?;
    copy_results(from, to)?;
    copy_sources(from, to)
}

/// Returns the files in a submission's folder, without sources and earlier work.
fn results(folder: &Path) -> Result<Vec<String>> {
    let is_work = |path: &str| [SOURCES, EARLIER, UNFINISHED].iter().any(|start| path.starts_with(start));
    let mut paths = paths_below(folder, &|path| is_work(path) || output::is_bookkeeping(Path::new(path)))?;
    paths.retain(|path| folder.join(path).is_file());
    Ok(paths)
}

fn remove_results(folder: &Path) -> Result<()> {
    for path in results(folder)? {
        output::remove(&folder.join(path))?;
    }
    Ok(())
}

fn copy_results(from: &Path, to: &Path) -> Result<()> {
    results(from)?.iter().try_for_each(|path| files::copy(&from.join(path), &to.join(path)))
}

fn copy_sources(from: &Path, to: &Path) -> Result<()> {
    if !exist(from) {
        return Ok(());
    }

    // With their old hash, edited files are recognized in the copy too.
    let files = Tree::read(&from.join(SOURCES), &|_| false)?;
    let hash = fs::read_to_string(from.join(HASH)).unwrap_or_else(|_| files.hash());
    store(&files, &hash, to)
}

/// Makes some files the sources in a folder. `hash` is that of the upload.
fn store(files: &Tree, hash: &str, folder: &Path) -> Result<()> {
    if have_hash(folder, &files.hash()) {
        return save(&folder.join(HASH), hash);
    }
    retire(folder)?;

    let part = folder.join(UNFINISHED);
    let _not_there = fs::remove_dir_all(&part);
    fs::create_dir_all(&part)?;
    // The users that tests run as must not read them.
    fs::set_permissions(&part, Permissions::from_mode(0o700))?;
    files.write(&part)?;

    save(&folder.join(HASH), hash)?;
    Ok(fs::rename(part, folder.join(SOURCES))?)
}

/// Moves the sources in a folder out of the way. They may be the only copy of an upload, or have somebody's fix.
fn retire(folder: &Path) -> Result<()> {
    let sources = folder.join(SOURCES);
    if sources.symlink_metadata().is_err() {
        return Ok(());
    }
    let Ok(files) = Tree::read(&sources, &|_| false) else { return files::set_aside(&sources) };

    let hash = files.hash();
    let earlier = folder.join(earlier_folder(".", &hash));
    if have_hash(&earlier, &hash) {
        let part = folder.join(UNFINISHED);
        let _not_there = fs::remove_dir_all(&part);
        return Ok(fs::rename(sources, part)?);
    }

    let is_edited = fs::read_to_string(folder.join(HASH)).ok().as_ref() != Some(&hash);
    if is_edited || exist(&earlier) {
        return files::set_aside(&sources);
    }
    save(&earlier.join(HASH), hash)?;
    Ok(fs::rename(sources, earlier.join(SOURCES))?)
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
