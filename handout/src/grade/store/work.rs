//! The graded files of all uploads, by their hash.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use format::{Files, hash_files};

use crate::grade::folder::Folder;
use crate::tree::{File, Tree};

fn place(folder: &Folder, hash: &str) -> PathBuf {
    folder.stored("work").join(hash)
}

pub(crate) fn hash(files: &Files) -> String {
    hash_files(files.iter().map(|(path, bytes)| (path.as_str(), bytes.as_slice(), false)))
}

/// Keeps some files, and returns their hash. An interrupted run leaves no part of them under that name.
pub(crate) fn keep(folder: &Folder, files: &Files) -> Result<String> {
    let hash = hash(files);
    if read(folder, &hash).is_some() {
        return Ok(hash);
    }

    let part = tempfile::tempdir_in(folder.scratch())?;
    let tree = Tree(
        files
            .iter()
            .map(|(path, bytes)| (path.clone(), File { bytes: bytes.clone(), executable: false }))
            .collect(),
    );
    tree.write(&part.path().join("work"))?;

    let place = place(folder, &hash);
    fs::create_dir_all(folder.stored("work"))?;
    // Another thread may be keeping the same files.
    if fs::rename(part.path().join("work"), &place).is_err() && read(folder, &hash).is_none() {
        super::files::set_aside(&place)?;
        fs::rename(part.path().join("work"), &place)
            .with_context(|| format!("cannot write `{}`", place.display()))?;
    }
    Ok(hash)
}

/// Returns the files with a hash, unless they are gone or were edited.
pub(crate) fn read(folder: &Folder, hash: &str) -> Option<Files> {
    read_at(&place(folder, hash)).filter(|files| self::hash(files) == hash)
}

/// Returns the files in any folder.
pub(crate) fn read_at(place: &std::path::Path) -> Option<Files> {
    let tree = Tree::read(place, &|path| host::output::is_bookkeeping(path.as_ref())).ok()?;
    Some(tree.0.into_iter().map(|(path, file)| (path, file.bytes)).collect())
}
