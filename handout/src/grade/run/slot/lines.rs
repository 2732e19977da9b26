//! Builds a suite with coverage counters, and replays a trace with it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::Result;
use host::counters;

use super::Slot;
use super::folder_limit::FolderLimit;
use super::run::plain_file;
use crate::cargo;
use crate::grade::run::time::{Budget, Deadline};
use crate::manifest::Suite;
use crate::sandbox::End;
use crate::sandbox::jail::{Limits, Mount};

/// The seconds for finding the lines of one trace.
const SECONDS: u64 = 60;

/// The programs that find executed lines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Locator<'a> {
    /// The handout's own `lab`, and its reader of coverage data.
    pub(crate) lab: &'a Path,
    pub(crate) reader: &'a Path,
    /// The suite with counters, under its path in the sandbox.
    pub(crate) program: &'a Path,
    pub(crate) deadline: Deadline,
}

impl Slot {
    /// Compiles the handout's reader of coverage data, and copies it to a place where no submission writes.
    pub(crate) fn build_reader(&self, to: &Path, budget: &mut Budget) -> Result<()> {
        // It is built alone, or the crates that it shares with the engine would get other features.
        let job = self.cargo(&["build", "--package=coverage"], budget);
        self.keep_program("coverage", &self.run_compiler(job, budget)?, to)
    }

    /// Compiles a suite with counters in these packages. Returns its path in the sandbox, unless it failed or the time was up.
    pub(crate) fn build_with_counters(
        &self,
        suite: &Suite,
        packages: &[String],
        budget: &mut Budget,
    ) -> Result<Option<PathBuf>> {
        if budget.left() == 0 {
            return Ok(None);
        }
        let wrapper = self.folder.join("rustc");
        fs::write(&wrapper, counters::wrapper())?;
        fs::set_permissions(wrapper, fs::Permissions::from_mode(0o755))?;
        let mut job = self.cargo(&["test", "--no-run", "--test", &suite.name], budget);
        job.arguments.extend(self.settings.selection.iter().cloned());
        job.arguments.extend(packages.iter().flat_map(|package| counters::arguments(package)));
        job.mounts.push(self.mount("rustc", false, true));
        job.variables.push(("RUSTC_WRAPPER".to_owned(), self.seen("rustc").display().to_string()));
        Ok(cargo::program(self.run_compiler(job, budget)?.stdout.as_bytes(), &suite.name))
    }

    /// Returns a trace with the lines that ran, if it has at most `most` bytes, and the text of its locations.
    pub(crate) fn locate(
        &self,
        locator: &Locator<'_>,
        suite: &Suite,
        trace: &[u8],
        most: u64,
    ) -> Result<Option<(Vec<u8>, String)>> {
        let Locator { lab, reader, program, deadline } = *locator;
        let mut job = self.viewer_with_suite(lab, trace, "locate", suite, program)?;
        let seen = if self.sandbox.backend.isolates() { self.seen("coverage") } else { reader.to_owned() };
        job.arguments.push("--built".to_owned());
        job.arguments.extend([program, &seen].map(|path| path.display().to_string()));
        job.mounts.push(Mount { from: reader.to_owned(), to: seen, write: false, execute: true });
        job.limits = Limits { seconds: SECONDS, processor_seconds: SECONDS, output_mib: 1, ..job.limits };
        job.deadline = deadline.0;
        let folder = self.folder.join("page");
        let mut limit = FolderLimit::new(&folder, job.limits.file_mib << 20);
        let ended = self.sandbox.run(&job, &mut || limit.holds())?;
        let has_succeeded = ended.end == End::Exited(0) && !ended.stdout.is_empty();
        Ok(plain_file(&folder, "trace.json", most)
            .filter(|_| has_succeeded)
            .map(|trace| (trace, ended.stdout)))
    }
}
