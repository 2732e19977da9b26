//! The output of a command and its current folder; tests use buffers and their own folders.

use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};

use crate::shell::{ExitCode, Workspace};

/// The environment of one command.
pub struct Console<'a> {
    /// The output for results.
    pub out: &'a mut dyn Write,
    /// The output for errors and warnings.
    pub err: &'a mut dyn Write,
    /// Whether a progress line may be drawn on the standard error output.
    pub progress: bool,
    /// Whether input and output are a terminal, so that a person can answer.
    pub terminal: bool,
    /// The columns of a line. Values in it are shortened to fit.
    pub width: usize,
    /// The current folder of the user.
    pub here: PathBuf,
}

impl<'a> Console<'a> {
    /// A console that writes into buffers, for a command that runs in the folder `here`.
    pub fn buffered(out: &'a mut dyn Write, err: &'a mut dyn Write, here: PathBuf) -> Self {
        Self { out, err, progress: false, terminal: false, width: 100, here }
    }

    /// Prints lines of a result. Control codes in them are escaped.
    pub fn print<S: AsRef<str>>(&mut self, lines: &[S]) -> io::Result<()> {
        for line in lines {
            writeln!(self.out, "{}", crate::printable(line.as_ref()))?;
        }
        self.out.flush()
    }

    /// Prints an error.
    pub fn error(&mut self, message: impl std::fmt::Display) {
        // There is nowhere left to report a failure.
        let _nobody_reads = writeln!(self.err, "error: {}", crate::printable(&message.to_string()));
    }

    /// Prints a message of clap, and returns the exit code: a request for help is not an error.
    pub fn clap(&mut self, error: &clap::Error) -> ExitCode {
        let text = error.render();
        if error.use_stderr() {
            let _nobody_reads = write!(self.err, "{text}");
            ExitCode::Usage
        } else {
            let written = write!(self.out, "{text}");
            self.written(written, ExitCode::Success)
        }
    }

    /// Returns the exit code of a command whose output was written with this result.
    pub fn written(&mut self, written: io::Result<()>, code: ExitCode) -> ExitCode {
        match written {
            Ok(()) => code,
            // The reader has closed the pipe: `cargo lab … | head`.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => code,
            Err(error) => {
                self.error(format_args!("cannot write the result: {error}"));
                ExitCode::Internal
            }
        }
    }

    /// Refuses a feature that this system lacks, and prints why.
    pub fn require_unix(&mut self, feature: &str) -> Result<(), ExitCode> {
        crate::os::require_unix(feature).map_err(|refusal| {
            self.error(refusal);
            ExitCode::Usage
        })
    }

    /// Returns the file of a trace that the user names. A test cannot know in which folder cargo was started, so the paths that it
    /// prints are found from any folder of the workspace.
    pub fn trace_file(&self, path: &Path) -> PathBuf {
        let own = self.here.join(path);
        let of_test = Workspace::of_project(&self.here).root.join(path);
        if path.starts_with("target") && !own.exists() && of_test.exists() { of_test } else { own }
    }

    /// A path relative to the current folder, as the user would type it.
    pub fn relative(&self, path: &Path) -> String {
        crate::os::files::shown(path.strip_prefix(&self.here).unwrap_or(path))
    }
}

/// Runs a command on the standard streams. A panic in it is a bug of this program (or of a lab's own set-up), and has its own
/// exit code.
pub fn on_terminal(run: impl FnOnce(&mut Console<'_>) -> ExitCode) -> ExitCode {
    let here = std::env::current_dir().unwrap_or_default();
    // The streams are not locked: otherwise a handler that prints on another thread would wait forever.
    let (mut out, mut err) = (io::stdout(), io::stderr());
    let progress = io::stderr().is_terminal();
    let terminal = io::stdin().is_terminal() && io::stdout().is_terminal();
    let mut console = Console { progress, terminal, ..Console::buffered(&mut out, &mut err, here) };
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run(&mut console)));
    result.unwrap_or_else(|_| {
        let _nobody_reads =
            writeln!(io::stderr(), "error: this is a bug in the tool or in the lab's setup, not in a node");
        ExitCode::Internal
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_trace_of_a_test_is_found_from_the_folder_of_a_lab() {
        let dir = tempfile::tempdir().unwrap();
        for file in ["Cargo.lock", "a.json", "target/a.json", "target/b.json", "lab/target/b.json"] {
            let path = dir.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }

        let mut out = io::sink();
        let mut err = io::sink();
        let console = Console::buffered(&mut out, &mut err, dir.path().join("lab"));
        assert_eq!(console.trace_file(Path::new("target/a.json")), dir.path().join("target/a.json"));
        for own in ["a.json", "target/b.json", "target/missing.json"] {
            assert_eq!(console.trace_file(Path::new(own)), console.here.join(own));
        }
    }
}
