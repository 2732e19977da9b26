//! Lists and tidies the folders of a copy or of a grading.

use std::fs;
use std::io;
use std::path::Path;

use host::os::files::shown;
use walkdir::{DirEntry, WalkDir};

/// Returns the paths of everything below a folder but folders, sorted and with `/` between the parts. Links are not followed, the
/// paths that `skip` accepts are not entered, and a missing folder is empty.
///
/// # Errors
///
/// A folder cannot be read.
pub fn paths_below(root: &Path, skip: &dyn Fn(&str) -> bool) -> io::Result<Vec<String>> {
    if !root.is_dir() {
        return Ok(Vec::new());
    }
    let path_of = |entry: &DirEntry| shown(entry.path().strip_prefix(root).unwrap_or(entry.path()));

    let mut paths = Vec::new();
    for entry in WalkDir::new(root).min_depth(1).into_iter().filter_entry(|entry| !skip(&path_of(entry))) {
        // The library's own message lacks the cause.
        let entry =
            entry.map_err(|error| error.into_io_error().unwrap_or_else(|| io::ErrorKind::Other.into()))?;
        if !entry.file_type().is_dir() {
            paths.push(path_of(&entry));
        }
    }

    paths.sort();
    Ok(paths)
}

/// Removes the folders around a file that is gone, as far as they are empty.
pub fn remove_empty_folders(copy: &Path, path: &str) {
    for folder in Path::new(path).ancestors().skip(1) {
        if folder.as_os_str().is_empty() || fs::remove_dir(copy.join(folder)).is_err() {
            return;
        }
    }
}

/// Returns the folders around a path with slashes, from the innermost: `a/b` and `a` for `a/b/c`.
pub fn folders_around(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(|(at, _)| &path[..at])
}
