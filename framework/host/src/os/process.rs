//! Starts and ends processes, and tells how they have ended.

use std::io;
#[cfg(unix)]
use std::os::unix::process::{CommandExt, ExitStatusExt};
#[cfg(windows)]
use std::os::windows::{io::AsRawHandle, process::CommandExt};
use std::process::{Child, ChildStderr, ChildStdout, Command, ExitStatus};

#[cfg(unix)]
use rustix::process::{self as unix, Pid};

/// The debuggers of this system, with the usual one first.
pub const DEBUGGERS: [&str; 2] = if cfg!(target_os = "macos") { ["lldb", "gdb"] } else { ["gdb", "lldb"] };

/// Whether those can run the programs of this system.
pub const CAN_DEBUG: bool = cfg!(unix);

/// The signal of `abort`.
pub const SIGABRT: i32 = 6;
/// The signal of a bad memory access.
pub const SIGSEGV: i32 = 11;

/// The way in which a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// With an exit code.
    Code(i32),
    /// By a signal. The fatal exceptions of Windows have the numbers of Unix.
    Signal(i32),
}

impl From<ExitStatus> for Exit {
    #[cfg(unix)]
    fn from(status: ExitStatus) -> Self {
        status.code().map_or(Self::Signal(status.signal().unwrap_or_default()), Self::Code)
    }

    #[cfg(windows)]
    fn from(status: ExitStatus) -> Self {
        const ACCESS_VIOLATION: u32 = 0xc000_0005;
        const STACK_OVERFLOW: u32 = 0xc000_00fd;
        const FAST_FAIL: u32 = 0xc000_0409;

        let code = status.code().unwrap_or_default();
        match code.cast_unsigned() {
            ACCESS_VIOLATION | STACK_OVERFLOW => Self::Signal(SIGSEGV),
            FAST_FAIL => Self::Signal(SIGABRT),
            _ => Self::Code(code),
        }
    }
}

/// A process with all that it starts. They are killed when this is dropped.
#[derive(Debug)]
pub struct Group {
    leader: Child,
    is_killed: bool,
    /// Closing it kills its processes.
    #[cfg(windows)]
    job: Option<win32job::Job>,
}

impl Group {
    /// Starts a command, [shielded](shield) from Ctrl-C.
    #[cfg(unix)]
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        Ok(Self { leader: shield(command).spawn()?, is_killed: false })
    }

    /// Starts a command, [shielded](shield) from Ctrl-C.
    #[cfg(windows)]
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let mut limits = win32job::ExtendedLimitInfo::new();
        let job = win32job::Job::create_with_limit_info(limits.limit_kill_on_job_close())?;

        let leader = shield(command).spawn()?;
        let _has_ended_already = job.assign_process(leader.as_raw_handle() as isize);
        Ok(Self { leader, is_killed: false, job: Some(job) })
    }

    /// Returns the number of the first process.
    pub fn id(&self) -> u32 {
        self.leader.id()
    }

    /// Takes the pipes of its output.
    pub fn take_output(&mut self) -> (Option<ChildStdout>, Option<ChildStderr>) {
        (self.leader.stdout.take(), self.leader.stderr.take())
    }

    /// Returns whether the first process has ended.
    pub fn has_ended(&mut self) -> io::Result<bool> {
        cfg_select! {
            unix => {
                use unix::{WaitId, WaitIdOptions};

                // It is not reaped, or another process could get the number of the group.
                let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
                let wait = || unix::waitid(WaitId::Pid(Pid::from_child(&self.leader)), options);
                Ok(rustix::io::retry_on_intr(wait)?.is_some())
            }
            windows => Ok(self.leader.try_wait()?.is_some()),
        }
    }

    /// Kills all that still run, and returns how the first process has ended.
    pub fn end(&mut self) -> io::Result<Exit> {
        if !std::mem::replace(&mut self.is_killed, true) {
            #[cfg(unix)]
            let _is_empty = unix::kill_process_group(Pid::from_child(&self.leader), unix::Signal::KILL);
            let _has_ended = self.leader.kill();
            #[cfg(windows)]
            drop(self.job.take());
        }
        self.leader.wait().map(Exit::from)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let _unread = self.end();
    }
}

/// Ends this process, and its [`Group`] if it leads one. On Windows, a group ends with the process that has started it.
pub fn exit_with_group() -> ! {
    // A command that was started by hand shares the group of its shell.
    #[cfg(unix)]
    if unix::getpgrp() == unix::getpid() {
        let _exits_anyway = unix::kill_current_process_group(unix::Signal::KILL);
    }
    std::process::exit(1)
}

/// Keeps the terminal's Ctrl-C from a command.
pub fn shield(command: &mut Command) -> &mut Command {
    cfg_select! {
        unix => command.process_group(0),
        windows => {
            const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
            command.creation_flags(CREATE_NEW_PROCESS_GROUP)
        }
    }
}

/// Replaces this process by a command, and returns only if that fails. Windows cannot, so there it waits and exits with the same code.
pub fn exec(command: &mut Command) -> io::Error {
    cfg_select! {
        unix => command.exec(),
        windows => {
            // Ctrl-C reaches both processes, and is meant for the other.
            let _has_one = ctrlc::set_handler(|| {});
            match command.status() {
                Ok(status) => std::process::exit(status.code().unwrap_or(1)),
                Err(error) => error,
            }
        }
    }
}

/// A request to the system about another process.
#[derive(Clone, Copy, Debug)]
pub enum Signal {
    /// Ends it at once.
    Kill,
    /// Pauses it.
    Stop,
    /// Ends a pause.
    Continue,
}

/// Sends a signal to a process.
#[cfg_attr(windows, expect(unused_variables))]
pub fn signal(process: i32, signal: Signal) -> io::Result<()> {
    cfg_select! {
        unix => {
            let signal = match signal {
                Signal::Kill => unix::Signal::KILL,
                Signal::Stop => unix::Signal::STOP,
                Signal::Continue => unix::Signal::CONT,
            };
            Ok(unix::kill_process(Pid::from_raw(process).ok_or(io::ErrorKind::NotFound)?, signal)?)
        }
        windows => Err(super::needs_wsl("a signal")),
    }
}

/// Lowers the priority of this thread and of the processes that it starts. Only Linux can do so without the other threads.
pub fn lower_thread_priority() {
    #[cfg(target_os = "linux")]
    let _best_effort = rustix::process::nice(10);
}

/// Keeps the other processes of this user from reading the memory of this one, on Linux.
pub fn hide_memory() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    unix::set_dumpable_behavior(unix::DumpableBehavior::NotDumpable)?;
    Ok(())
}
