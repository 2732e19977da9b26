//! The program that connects the processes of a search. A lab's driver starts it, and is the first of these processes.

use std::env;
use std::ffi::OsString;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, ExitCode, Stdio};

use dataflow::{Hosts, Links, PATIENCE, run};

/// Arguments: the number of processes on this machine; the addresses of all machines, one a line, or nothing; the folder of their
/// secret; then the command that starts another process like the one that started this.
fn main() -> ExitCode {
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    let [processes, hosts, folder, command @ ..] = &args[..] else { return ExitCode::FAILURE };
    let count = processes.to_str().and_then(|count| count.parse::<usize>().ok());
    let (Some(count), Some(hosts)) = (count, hosts.to_str()) else { return ExitCode::FAILURE };
    let Ok(first) = io::stdin().as_fd().try_clone_to_owned() else { return ExitCode::FAILURE };
    let mut processes = vec![(UnixStream::from(first), None)];
    let mut problem = None;
    while processes.len() < count && problem.is_none() {
        match start(command) {
            Ok((socket, process)) => processes.push((socket, Some(process))),
            Err(error) => problem = Some(format!("cannot start another process: {error}")),
        }
    }
    let links = Links::new(processes);
    let search = command.iter().skip(1).map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ");
    let done = match problem {
        Some(problem) => Err(problem),
        None if hosts.is_empty() => run(&links, None),
        None => Hosts::meet(hosts, folder.as_ref(), &format!("{count} {search}"), PATIENCE)
            .and_then(|hosts| run(&links, Some(hosts))),
    };
    match done {
        Ok(()) => {
            links.wait();
            ExitCode::SUCCESS
        }
        Err(problem) => links.give_up(&problem),
    }
}

/// Starts another process, with a socket as its standard input.
fn start(command: &[OsString]) -> io::Result<(UnixStream, Child)> {
    let (program, args) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let (ours, theirs) = UnixStream::pair()?;
    let mut command = Command::new(program);
    // Handlers print the same in every process.
    command.args(args).stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).stderr(Stdio::null());
    Ok((ours, command.spawn()?))
}
