//! Links events to the lab's source code.
//!
//! The engine records the locations of sends, timers, `persist` and panics, and the handler is found by its name. A replay with coverage
//! counters adds the lines that [ran](add_executed). All of those are facts. Which of them assign a wrong field is read from the source text.

mod assignments;
mod dispatch;
mod executed;
mod hazards;
mod locate;
mod scan;
mod suspects;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use host::os::files::canonical;

use crate::file::relative_path;
use crate::model::Model;

pub use dispatch::handling;
pub use executed::{Executed, add_executed};
pub use hazards::hazards;
pub use locate::{complete, handlers};
pub(crate) use suspects::first_event;
pub(crate) use suspects::suspects;

/// The size of the largest source file that is read, in bytes.
const SOURCE_MAX: u64 = 1 << 20;

/// Returns the path of a source file that a trace names. Traces are untrusted, so it must be a Rust file inside `root`.
pub fn source_path(root: &Path, file: &str) -> Option<PathBuf> {
    let path = canonical(&root.join(relative_path(file)?)).ok()?;
    let is_small = path.metadata().is_ok_and(|about| about.is_file() && about.len() <= SOURCE_MAX);
    (is_small && path.extension()? == "rs" && path.starts_with(canonical(root).ok()?)).then_some(path)
}

/// Reads the file at a [`source_path`].
pub fn source(root: &Path, file: &str) -> Option<String> {
    host::read_lossy(source_path(root, file)?).ok()
}

/// Returns the digest of a [`source`].
pub fn digest(text: &str) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
}

/// Returns those of some files that a student writes: in a handout those that are not the course's, else those with a solution.
pub fn students_files(root: &Path, files: impl Iterator<Item = String>) -> BTreeSet<String> {
    let handout = fs::read(root.join("HANDOUT.json")).ok();
    let handout: Option<serde_json::Value> = handout.and_then(|json| serde_json::from_slice(&json).ok());
    let has_solution = |file: &str| source(root, file).is_some_and(|text| text.contains("SOLUTION"));
    let is_own = |file: &String| match &handout {
        Some(handout) => handout["course_files"].get(file).is_none(),
        None => has_solution(file),
    };
    files.filter(is_own).collect()
}

/// Whether a file belongs to the embedded protocol. Every step of the application passes through it, so having run does not make it suspect.
pub(crate) fn is_embedded(model: &Model, file: &str) -> bool {
    model.layers().is_some() && file.starts_with("labs/") && !is_of_lab(file, &model.file().origin.lab)
}

/// Whether a file is in the folder of a lab. The earlier labs that it builds on have been tested by their own suites.
pub(crate) fn is_of_lab(file: &str, lab: &str) -> bool {
    file.split('/').take(2).eq(["labs", lab])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rust_files_inside_the_workspace_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let (root, outside) = (dir.path().join("root"), dir.path().join("outside.rs"));
        fs::create_dir(&root).unwrap();
        for path in [&outside, &root.join("a.rs"), &root.join("a.txt")] {
            fs::write(path, "\u{feff}a\r\nb\r\n").unwrap();
        }
        #[cfg(unix)]
        std::os::unix::fs::symlink(&outside, root.join("link.rs")).unwrap();
        assert_eq!(source(&root, "x/../a.rs").as_deref(), Some("a\nb\n"));
        for file in ["a.txt", "../outside.rs", "link.rs", outside.to_str().unwrap(), ""] {
            assert_eq!(source(&root, file), None, "{file}");
        }
    }
}
