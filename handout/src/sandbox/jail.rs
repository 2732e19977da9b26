//! The inside of the sandbox: builds the submission's view of the machine, gives up all rights, sets the limits, and runs the
//! program. This is the hidden command `jail`; the grader starts it, in new namespaces if the machine has them.

use std::ffi::OsString;
use std::fs;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags};
use rustix::process::{Resource, Rlimit};
use serde::{Deserialize, Serialize};

pub(crate) use super::linux::{close_memory, processors};
use super::linux::{enter, give_up_rights, pin};

/// A folder or file of the machine, with its path in the submission's view.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Mount {
    pub(crate) from: PathBuf,
    pub(crate) to: PathBuf,
    /// Whether files may be changed there.
    pub(crate) write: bool,
    /// Whether programs may be started from there.
    pub(crate) execute: bool,
}

/// The limits of one process, and of all processes together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Limits {
    /// Resident memory of a process. One that is larger ends alone when all together have too much.
    pub(crate) process_mib: u64,
    /// Address space of a process, if that is limited.
    pub(crate) address_mib: Option<u64>,
    /// Processor time of a process.
    pub(crate) processor_seconds: u64,
    /// Size of a file.
    pub(crate) file_mib: u64,
    /// Processes and threads. Needs a user of its own, or a user namespace.
    pub(crate) processes: u64,
    /// Memory of all processes together; the grader watches it.
    pub(crate) memory_mib: u64,
    /// CPU time of all processes, plus the time in which all are blocked; the grader watches it.
    pub(crate) seconds: u64,
    /// The size of the standard outputs.
    pub(crate) output_mib: u64,
}

/// A program to run in the sandbox.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Spec {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    pub(crate) folder: PathBuf,
    pub(crate) variables: Vec<(String, String)>,
    pub(crate) limits: Limits,
    /// The user to become, if the grader may choose.
    pub(crate) user: Option<u32>,
    /// The processors to run on; none means all.
    pub(crate) processors: Vec<usize>,
    /// Whether the standard input, a socket to the grader, is also that of the program.
    pub(crate) channel: bool,
    /// The view of the machine, if this process is in namespaces of its own.
    pub(crate) view: Option<View>,
}

/// The submission's view of the machine: it sees nothing else.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct View {
    /// An empty folder that becomes the root.
    pub(crate) root: PathBuf,
    pub(crate) mounts: Vec<Mount>,
    /// Private folders in memory, with their sizes.
    pub(crate) scratch: Vec<(PathBuf, u64)>,
}

/// The exit code if the sandbox cannot be made.
pub(crate) const BROKEN: i32 = 121;

/// Enters control groups and becomes another program: the hidden command `enter`. Returns only if that fails.
///
/// # Errors
///
/// A group cannot be entered, or the program is missing.
pub(crate) fn enter_groups(entrances: &[PathBuf], command: &[OsString]) -> Result<()> {
    for entrance in entrances {
        fs::write(entrance, "0").with_context(|| format!("cannot enter `{}`", entrance.display()))?;
    }
    let (program, arguments) = command.split_first().context("no program")?;
    Err(Command::new(program).args(arguments).exec()).context("cannot run the sandbox")
}

/// Runs the program of a spec; returns its exit code, for a signal 128 and its number.
pub(crate) fn main(spec: &Path) -> Result<i32> {
    let spec: Spec = serde_json::from_slice(&fs::read(spec).context("no spec")?).context("a damaged spec")?;
    // Another user runs the programs that are built here, whatever the grader's umask.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));
    if let Some(view) = &spec.view {
        enter(view).context("cannot make the sandbox")?;
        give_up_rights().context("cannot give up rights")?;
    }
    // Otherwise a program of the same user could look for the socket in this process's memory.
    close_memory()?;
    set_limits(&spec)?;
    let mut command = Command::new(&spec.program);
    command.args(&spec.arguments).current_dir(&spec.folder).env_clear();
    command.stdin(if spec.channel { Stdio::inherit() } else { Stdio::null() });
    command.envs(spec.variables.iter().map(|(name, value)| (name, value)));
    if let Some(user) = spec.user {
        command.uid(user).gid(user);
    }
    let mut child = command.spawn().with_context(|| format!("cannot run `{}`", spec.program.display()))?;
    // The grader holds the other end. When it dies, this process ends, and with it everything in its namespaces.
    let group = std::process::id();
    let alone = spec.view.is_some();
    std::thread::spawn(move || {
        let input = std::io::stdin();
        // Reading is for the program.
        let mut closed = [PollFd::new(&input, PollFlags::empty())];
        while matches!(rustix::event::poll(&mut closed, None), Ok(0) | Err(rustix::io::Errno::INTR)) {}
        if !alone && let Some(group) = rustix::process::Pid::from_raw(group.cast_signed()) {
            let _gone = rustix::process::kill_process_group(group, rustix::process::Signal::KILL);
        }
        std::process::exit(BROKEN);
    });
    let status = child.wait().context("cannot wait for the program")?;
    Ok(status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(BROKEN))
}

fn set_limits(spec: &Spec) -> Result<()> {
    const MIB: u64 = 1 << 20;
    let limits = &spec.limits;
    for (resource, most) in [
        (Resource::As, limits.address_mib.map_or(u64::MAX, |mib| mib * MIB)),
        (Resource::Cpu, limits.processor_seconds),
        (Resource::Fsize, limits.file_mib * MIB),
        (Resource::Nproc, limits.processes),
        (Resource::Nofile, 1024),
        (Resource::Core, 0),
    ] {
        // Never above what the grader itself may use.
        let own = rustix::process::getrlimit(resource).maximum.unwrap_or(u64::MAX);
        let most = Some(most.min(own));
        rustix::process::setrlimit(resource, Rlimit { current: most, maximum: most })
            .with_context(|| format!("cannot set the limit {resource:?}"))?;
    }
    pin(&spec.processors)
}
