//! The terminal and the standard streams.

use std::fs::File;
use std::io;

/// The signal that says that the terminal is gone, if the system has one.
pub const HANGUP: Option<i32> = if cfg!(unix) { Some(1) } else { None };

/// Returns the columns of the terminal that is the standard output, if it knows them.
pub fn width() -> Option<usize> {
    let columns = cfg_select! {
        unix => rustix::termios::tcgetwinsize(io::stdout()).ok()?.ws_col,
        windows => terminal_size::terminal_size_of(io::stdout())?.0.0,
    };
    (columns > 0).then_some(columns.into())
}

/// Asks the terminal to obey the escape codes for colours. Returns whether it does.
pub fn enable_colors() -> bool {
    cfg_select! {
        unix => true,
        // Terminals such as that of Git Bash are not consoles, but set `TERM`.
        windows => anstyle_query::windows::enable_ansi_colors() == Some(true) || std::env::var_os("TERM").is_some(),
    }
}

/// Stops this job until the shell continues it, as Ctrl-Z does. Windows has no such jobs.
pub fn suspend() -> io::Result<()> {
    #[cfg(unix)]
    rustix::process::kill_current_process_group(rustix::process::Signal::TSTP)?;
    Ok(())
}

/// A standard stream to which this process writes.
#[derive(Clone, Copy, Debug)]
pub enum Stream {
    /// The standard output.
    Output,
    /// The standard error.
    Error,
}

#[cfg(unix)]
impl Stream {
    /// Opens its present destination once more.
    pub fn duplicate(self) -> io::Result<File> {
        use std::os::fd::AsFd;

        match self {
            Self::Output => io::stdout().as_fd().try_clone_to_owned().map(File::from),
            Self::Error => io::stderr().as_fd().try_clone_to_owned().map(File::from),
        }
    }

    /// Changes its destination, for all threads.
    pub fn redirect(self, to: &File) -> io::Result<()> {
        match self {
            Self::Output => Ok(rustix::stdio::dup2_stdout(to)?),
            Self::Error => Ok(rustix::stdio::dup2_stderr(to)?),
        }
    }
}

#[cfg(windows)]
impl Stream {
    /// Opens its present destination once more.
    pub fn duplicate(self) -> io::Result<File> {
        use std::os::windows::io::AsHandle;

        match self {
            Self::Output => io::stdout().as_handle().try_clone_to_owned().map(File::from),
            Self::Error => io::stderr().as_handle().try_clone_to_owned().map(File::from),
        }
    }

    /// Changes its destination, for all threads.
    pub fn redirect(self, to: &File) -> io::Result<()> {
        use filedescriptor::{FileDescriptor, StdioDescriptor};

        // This closes the old handle, so no thread may be writing to it.
        let _locks = (io::stdout().lock(), io::stderr().lock());
        let stream = match self {
            Self::Output => StdioDescriptor::Stdout,
            Self::Error => StdioDescriptor::Stderr,
        };
        FileDescriptor::redirect_stdio(to, stream).map(drop).map_err(io::Error::other)
    }
}
