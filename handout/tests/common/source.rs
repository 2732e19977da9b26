//! A copy of this repository in which the engine and the labs are not optimized. Labs 0 and 1 are too small to repay that.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use toml_edit::{DocumentMut, value};

/// Copies the tracked files of a repository, and changes their profile.
pub(crate) fn unoptimized(root: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    let listed = Command::new("git").arg("-C").arg(root).args(["ls-files", "-z"]).output().unwrap();
    assert!(listed.status.success(), "{listed:?}");
    for path in String::from_utf8(listed.stdout).unwrap().split_terminator('\0') {
        let to = copy.path().join(path);
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        fs::copy(root.join(path), to).unwrap();
    }
    let path = copy.path().join("Cargo.toml");
    let mut manifest: DocumentMut = fs::read_to_string(&path).unwrap().parse().unwrap();
    let profile = &mut manifest["profile"]["dev"];
    profile["opt-level"] = value(0);
    for package in ["framework", "search"] {
        profile["package"][package]["opt-level"] = value(0);
    }
    fs::write(path, manifest.to_string()).unwrap();
    copy
}
