//! Lists and tidies the folders of a copy or of a grading.

use std::fs;
use std::io;
use std::path::Path;

/// Returns the paths of everything below a folder but folders, sorted and with `/` between the parts. Links are not followed, the
/// paths that `skip` accepts are not entered, and a missing folder is empty.
///
/// # Errors
///
/// A folder cannot be read.
pub fn paths_below(root: &Path, skip: &dyn Fn(&str) -> bool) -> io::Result<Vec<String>> {
    let mut paths = Vec::new();
    let mut prefixes = Vec::from_iter(root.is_dir().then(String::new));
    while let Some(prefix) = prefixes.pop() {
        for entry in fs::read_dir(root.join(&prefix))? {
            let entry = entry?;
            let path = format!("{prefix}{}", entry.file_name().display());
            if skip(&path) {
                continue;
            }
            if entry.file_type()?.is_dir() {
                prefixes.push(path + "/");
            } else {
                paths.push(path);
            }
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
