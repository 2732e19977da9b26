//! The needs of every measurement: a program, a disk, a runtime, files for the result, and an error type.

use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use host::shell::{Console, ExitCode};
use tokio::runtime::{Builder, Runtime};

use crate::group::GroupError;

/// The place of clusters that a measurement starts.
#[derive(Debug, Args)]
pub(crate) struct Place {
    /// Folder for the servers' data, which is deleted at the end; by default that of this program
    #[arg(long, value_name = "DIR")]
    disk: Option<PathBuf>,
}

impl Place {
    /// The folder for disks. A temporary one of the system may be in memory.
    pub(crate) fn disk(&self) -> io::Result<PathBuf> {
        let own = || std::env::current_exe().map(|program| program.with_file_name(""));
        self.disk.clone().map_or_else(own, Ok)
    }
}

/// The files for a result.
#[derive(Debug, Args)]
pub(crate) struct Out {
    /// Also write the result into a file: `.csv`, `.json` or `.svg`, which is a plot; may be repeated
    #[arg(long = "out", value_name = "FILE", value_parser = file)]
    files: Vec<PathBuf>,
}

impl Out {
    pub(crate) fn save(
        &self,
        console: &mut Console<'_>,
        save: impl Fn(&Path) -> io::Result<()>,
    ) -> Result<ExitCode, Failure> {
        for path in &self.files {
            save(path)
                .map_err(|error| Failure::Other(format!("cannot write `{}`: {error}", path.display())))?;
            console.print(&[format!("written: {}", path.display())])?;
        }
        Ok(ExitCode::Success)
    }
}

/// Checked before a measurement, not after it.
fn file(text: &str) -> Result<PathBuf, String> {
    let path = PathBuf::from(text);
    let is_known =
        path.extension().is_some_and(|ending| ["csv", "json", "svg"].iter().any(|known| ending == *known));
    if !is_known {
        return Err("the name has to end with `.csv`, `.json` or `.svg`".to_owned());
    }
    host::output::check(&path).map_err(|error| error.to_string())?;
    Ok(path)
}

/// The program of the lab. `cargo lab bench` builds it beside this one.
pub(crate) fn program() -> Result<PathBuf, Failure> {
    let program = std::env::current_exe()?.with_file_name("etcd-driver");
    let missing =
        || Failure::Other(format!("`{}` is missing; `cargo lab bench` builds it", program.display()));
    if program.is_file() { Ok(program) } else { Err(missing()) }
}

/// The reason why there is no result.
pub(crate) enum Failure {
    /// No server answers, or it cannot be started.
    Servers(String),
    /// The output cannot be written.
    Output(io::Error),
    /// Anything else.
    Other(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Output(error)
    }
}

impl From<runner::Failure> for Failure {
    fn from(failure: runner::Failure) -> Self {
        Self::Other(failure.to_string())
    }
}

impl From<GroupError> for Failure {
    fn from(error: GroupError) -> Self {
        Self::Servers(error.to_string())
    }
}

/// A runtime for a measurement. One thread is enough for it, and leaves the others to the servers.
pub(crate) fn runtime() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}
