//! Runs compiled tests in a slot, and reads the files that they leave.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::folder_limit::FolderLimit;
use super::{Slot, of_the_machine};
use crate::grade::run::time::Deadline;
use crate::manifest::{self, Suite};
use crate::results;
use crate::sandbox::jail::{Limits, Mount};
use crate::sandbox::{End, Ended, Job};

/// The folders and devices of the machine that an ordinary program needs.
const MACHINE: [&str; 7] =
    ["/usr/lib", "/usr/lib64", "/lib", "/lib64", "/dev/null", "/dev/zero", "/dev/urandom"];

/// The result of running a suite's program.
#[derive(Debug)]
pub(crate) struct Run {
    /// The end of the program, and the results that the harness sent.
    pub(crate) ended: Ended,
    /// The results in its folder, if they are there. A submission may have changed them.
    pub(crate) written: Option<String>,
}

impl Slot {
    /// Runs a suite's program.
    pub(crate) fn run(&self, suite: &Suite, program: &Path, deadline: Deadline) -> Result<Run> {
        // Nothing of an earlier run is left, whichever user it belongs to.
        let out = self.empty("out")?;
        self.empty("tmp")?;
        let mut mounts = of_the_machine(&MACHINE);
        mounts.push(self.mount("work", false, false));
        mounts.push(self.mount("out", true, false));
        let program_on_host = self.on_host(program);
        mounts.push(Mount { from: program_on_host, to: program.to_owned(), write: false, execute: true });
        let limits = self.settings.limits;
        let job = Job {
            program: program.to_owned(),
            arguments: Vec::new(),
            folder: self.seen("work").join(&suite.folder),
            variables: self.test_variables(suite),
            mounts,
            scratch: vec![(PathBuf::from("/tmp"), 64)],
            limits,
            user: Some(self.user),
            processors: self.processors.clone(),
            channel: true,
            deadline: deadline.0,
            shows_progress: false,
        };
        let most = limits.file_mib << 20;
        let mut limit = FolderLimit::new(&out, most);
        let ended = self.sandbox.run(&job, &mut || limit.holds())?;
        let written = plain_file(&out, results::FILE, most).and_then(|bytes| String::from_utf8(bytes).ok());
        Ok(Run { ended, written })
    }

    fn test_variables(&self, suite: &Suite) -> Vec<(String, String)> {
        let text = |path: PathBuf| path.to_string_lossy().into_owned();
        let mut variables: Vec<(String, String)> = [
            ("TESTKIT_OUT", text(self.seen("out"))),
            ("TESTKIT_FAILURES", "off".to_owned()),
            ("TESTKIT_CHANNEL", "stdin".to_owned()),
            ("TESTKIT_MEMORY", self.settings.limits.process_mib.to_string()),
            ("HOME", text(self.seen("tmp"))),
            ("TMPDIR", text(self.seen("tmp"))),
            ("CARGO_MANIFEST_DIR", text(self.seen("work").join(&suite.folder))),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .to_vec();
        variables.extend(host::ALLOCATOR_VARIABLES.map(|(name, value)| (name.to_owned(), value.to_owned())));
        if !self.processors.is_empty() {
            variables.push(("RAYON_NUM_THREADS".to_owned(), self.processors.len().to_string()));
        }
        variables.extend(self.settings.seed.map(|seed| ("TESTKIT_SEED".to_owned(), seed.to_string())));
        for name in ["TESTKIT_THREADS", "TESTKIT_TIME"] {
            variables.extend(std::env::var(name).ok().map(|value| (name.to_owned(), value)));
        }
        variables
    }

    /// Returns a file that the last run left, if it is a plain one of at most `most` bytes.
    pub(crate) fn left(&self, path: &str, most: u64) -> Option<Vec<u8>> {
        plain_file(&self.folder.join("out"), path, most)
    }

    /// Converts a trace to something readable, such as an `html` page. The trace comes from a submission, so it is read in the
    /// sandbox as well. An unreadable one gives nothing.
    pub(crate) fn export(
        &self,
        lab: &Path,
        trace: &[u8],
        format: &str,
        most: u64,
    ) -> Result<Option<Vec<u8>>> {
        let mut job = self.viewer(lab, trace, "export")?;
        let exported = self.seen("page").join("exported").display().to_string();
        job.arguments.extend(["--to", format, "-o", &exported].map(str::to_owned));
        job.limits = Limits { seconds: 60, processor_seconds: 60, output_mib: 1, ..job.limits };

        // The page is for the author of the code and for the staff. The viewers of the first handouts have no `--source`.
        let mut with_source = job.clone();
        with_source.arguments.extend(["--source", "."].map(str::to_owned));
        if self.sandbox.run(&with_source, &mut || true)?.end
            == End::Exited(host::shell::ExitCode::Usage.number().into())
        {
            self.sandbox.run(&job, &mut || true)?;
        }
        Ok(plain_file(&self.folder.join("page"), "exported", most))
    }

    /// Replays a trace with a suite's program, which the viewer starts inside the sandbox.
    pub(crate) fn replay(
        &self,
        lab: &Path,
        suite: &Suite,
        program: &Path,
        trace: &[u8],
        options: &[&str],
    ) -> Result<Ended> {
        let mut job = self.viewer_with_suite(lab, trace, "replay", suite, program)?;
        job.arguments.extend(options.iter().map(|word| (*word).to_owned()));
        let folder = self.folder.join("page");
        let mut limit = FolderLimit::new(&folder, job.limits.file_mib << 20);
        self.sandbox.run(&job, &mut || limit.holds())
    }

    /// Prepares a command of the viewer that starts a suite's program.
    pub(super) fn viewer_with_suite(
        &self,
        lab: &Path,
        trace: &[u8],
        command: &str,
        suite: &Suite,
        program: &Path,
    ) -> Result<Job> {
        self.empty("tmp")?;
        let mut job = self.viewer(lab, trace, command)?;
        job.mounts.push(Mount {
            from: self.on_host(program),
            to: program.to_owned(),
            write: false,
            execute: true,
        });
        job.variables = self.test_variables(suite);
        job.variables.retain(|(name, _)| !matches!(name.as_str(), "TESTKIT_OUT" | "TESTKIT_CHANNEL"));
        job.variables.push(("LAB_DRIVER".to_owned(), program.display().to_string()));
        Ok(job)
    }

    /// Prepares a command of the viewer on a trace. It runs in the workspace, where it finds the sources that the trace refers to.
    fn viewer(&self, lab: &Path, trace: &[u8], command: &str) -> Result<Job> {
        let file = self.empty("page")?.join("trace.json");
        fs::write(&file, trace)?;
        fs::set_permissions(file, fs::Permissions::from_mode(0o644))?;
        let mut mounts = of_the_machine(&MACHINE);
        mounts.extend([self.mount("page", true, false), self.mount("work", false, false)]);
        let program = if self.sandbox.backend.isolates() { self.seen("viewer") } else { lab.to_owned() };
        mounts.push(Mount { from: lab.to_owned(), to: program.clone(), write: false, execute: true });
        Ok(Job {
            program,
            arguments: vec![command.to_owned(), self.seen("page").join("trace.json").display().to_string()],
            folder: self.seen("work"),
            variables: Vec::new(),
            mounts,
            scratch: vec![(PathBuf::from("/tmp"), 64)],
            limits: self.settings.limits,
            user: Some(self.user),
            processors: self.processors.clone(),
            channel: false,
            deadline: None,
            shows_progress: false,
        })
    }
}

/// Returns a file in a folder that untrusted code writes, if it is a plain one of at most `most` bytes.
pub(super) fn plain_file(folder: &Path, path: &str, most: u64) -> Option<Vec<u8>> {
    let path = manifest::normal(path)?;
    let mut place = folder.to_owned();
    for piece in path.split('/') {
        place.push(piece);
        // A link on the way could lead anywhere.
        if place.symlink_metadata().ok()?.is_symlink() {
            return None;
        }
    }
    let data = place.symlink_metadata().ok()?;
    if data.is_file() && data.len() <= most { fs::read(place).ok() } else { None }
}
