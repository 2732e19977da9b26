//! Finds the workspace of the labs, and lists the labs.

use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::shell::program::Standalone;

/// A folder with a `Cargo.toml` and `labs/`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workspace {
    /// The folder.
    pub root: PathBuf,
}

/// The reason why a lab or the workspace was not found.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WorkspaceError {
    /// Neither this folder nor one above it is a workspace.
    #[error(
        "no folder with a `Cargo.toml` and `labs/` here or above `{here}`; run this in your copy of the labs"
    )]
    NotFound {
        /// The folder in which the search began.
        here: String,
    },
    /// The workspace has no such lab.
    #[error("unknown lab `{lab}`; known labs: {known}")]
    NoSuchLab {
        /// The name of the lab.
        lab: String,
        /// The names of the existing labs.
        known: String,
    },
    /// The lab has no driver.
    #[error("the lab `{lab}` has no driver: `labs/{lab}/driver/` is missing")]
    NoDriver {
        /// The name of the lab.
        lab: String,
    },
}

impl Workspace {
    /// The workspace around `here`; otherwise the one in which this program was built. For a [`Standalone`] program,
    /// the [project](Self::of_project).
    pub fn find(here: &Path) -> Result<Self, WorkspaceError> {
        if Standalone::get().is_some() {
            return Ok(Self::of_project(here));
        }
        Self::around(here)
            .or_else(|| Self::of_this_program().ok())
            .ok_or_else(|| WorkspaceError::NotFound { here: here.display().to_string() })
    }

    /// The cargo workspace around `here`, with or without labs; otherwise that folder itself.
    pub fn of_project(here: &Path) -> Self {
        let root = here.ancestors().find(|dir| dir.join("Cargo.lock").is_file());
        Self { root: root.unwrap_or(here).to_owned() }
    }

    /// The workspace that this program was built in: the one whose cargo started it, or else the one around its file.
    ///
    /// # Errors
    ///
    /// When it is not there any more.
    pub fn of_this_program() -> Result<Self, WorkspaceError> {
        // Not `env!`: a copy of the workspace reuses this crate's build.
        let here = env::var_os("CARGO_MANIFEST_DIR")
            .map_or_else(|| env::current_exe().unwrap_or_default(), PathBuf::from);
        Self::around(&here).ok_or_else(|| WorkspaceError::NotFound { here: here.display().to_string() })
    }

    fn around(here: &Path) -> Option<Self> {
        let root =
            here.ancestors().find(|dir| dir.join("Cargo.toml").is_file() && dir.join("labs").is_dir())?;
        Some(Self { root: root.to_owned() })
    }

    /// The names of the labs: the folders of `labs/` that are crates, sorted.
    pub fn labs(&self) -> Vec<String> {
        let Ok(entries) = fs::read_dir(self.root.join("labs")) else { return Vec::new() };
        let mut labs: Vec<String> = entries
            .filter_map(Result::ok)
            .filter(|entry| entry.path().join("Cargo.toml").is_file())
            .filter_map(|entry| entry.file_name().into_string().ok())
            .collect();
        labs.sort();
        labs
    }

    /// Checks that a lab exists and has a driver.
    pub fn check(&self, lab: &str) -> Result<(), WorkspaceError> {
        let known = self.labs();
        if !known.iter().any(|name| name == lab) {
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            return Err(WorkspaceError::NoSuchLab { lab: lab.to_owned(), known });
        }
        let driver = self.root.join("labs").join(lab).join("driver");
        if driver.is_dir() { Ok(()) } else { Err(WorkspaceError::NoDriver { lab: lab.to_owned() }) }
    }

    /// The title of a lab: the first heading of its README.
    pub fn about(&self, lab: &str) -> Option<String> {
        let readme = crate::read_lossy(self.root.join("labs").join(lab).join("README.md")).ok()?;
        let heading = readme.lines().find_map(|line| line.strip_prefix("# "))?;
        Some(heading.trim().to_owned())
    }

    /// The default path of a trace.
    pub fn trace_path(&self, name: &str) -> PathBuf {
        self.traces().join(format!("{name}.json"))
    }

    /// The default folder of traces. In a copy of the labs it is always `target/traces`, as their pages say.
    pub(crate) fn traces(&self) -> PathBuf {
        if Standalone::get().is_some() {
            self.project_traces()
        } else {
            self.root.join("target").join("traces")
        }
    }

    /// The folder of traces of a user's own project, which follows `CARGO_TARGET_DIR`.
    pub fn project_traces(&self) -> PathBuf {
        let given = env::var_os("CARGO_TARGET_DIR").and_then(|folder| std::path::absolute(folder).ok());
        given.unwrap_or_else(|| self.root.join("target")).join("traces")
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Creates a workspace for one test.
    fn workspace() -> (TempDir, Workspace) {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().to_owned();
        for lab in ["raft", "pingpong", "paxos"] {
            fs::create_dir_all(root.join("labs").join(lab)).unwrap();
            fs::write(root.join("labs").join(lab).join("Cargo.toml"), "").unwrap();
        }
        fs::create_dir_all(root.join("labs/notes")).unwrap();
        fs::create_dir_all(root.join("labs/raft/driver")).unwrap();
        fs::write(root.join("labs/raft/README.md"), "<!-- note -->\n# Lab 2: Raft\n\n# More\n").unwrap();
        fs::write(root.join("Cargo.toml"), "").unwrap();
        (dir, Workspace { root })
    }

    #[test]
    fn labs_are_folders_with_a_manifest() {
        let (_dir, workspace) = workspace();
        assert_eq!(workspace.labs(), ["paxos", "pingpong", "raft"]);
        assert_eq!(workspace.about("raft").as_deref(), Some("Lab 2: Raft"));
        assert_eq!(workspace.about("paxos"), None);
        assert_eq!(Workspace::find(&workspace.root.join("labs/raft/driver")), Ok(workspace));
    }

    #[test]
    fn says_what_is_missing() {
        let (_dir, workspace) = workspace();
        assert_eq!(workspace.check("raft"), Ok(()));
        insta::assert_snapshot!(workspace.check("rafd").unwrap_err(), @"unknown lab `rafd`; known labs: paxos, pingpong, raft");
        insta::assert_snapshot!(workspace.check("../raft").unwrap_err(), @"unknown lab `../raft`; known labs: paxos, pingpong, raft");
        insta::assert_snapshot!(workspace.check("paxos").unwrap_err(), @"the lab `paxos` has no driver: `labs/paxos/driver/` is missing");
    }
}
