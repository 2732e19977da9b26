//! Sockets between the processes of one machine, and sending without waiting.

use std::io;
use std::net::TcpStream;
#[cfg(windows)]
pub use std::net::TcpStream as LocalStream;
#[cfg(unix)]
use std::os::fd::{AsFd, OwnedFd};
#[cfg(unix)]
pub use std::os::unix::net::UnixStream as LocalStream;
use std::process::Stdio;

/// Returns both ends of a new connection.
pub fn pair() -> io::Result<(LocalStream, LocalStream)> {
    cfg_select! {
        unix => LocalStream::pair(),
        windows => {
            let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
            let near = TcpStream::connect(listener.local_addr()?)?;
            let (far, _) = listener.accept()?;

            near.set_nodelay(true)?;
            far.set_nodelay(true)?;
            Ok((near, far))
        }
    }
}

/// Returns one end of a new connection, and the other as the standard input of a command.
pub fn to_stdin() -> io::Result<(LocalStream, Stdio)> {
    cfg_select! {
        unix => pair().map(|(near, far)| (near, OwnedFd::from(far).into())),
        windows => Err(super::needs_wsl("a socket as the standard input")),
    }
}

/// Returns the socket that is the standard input.
pub fn of_stdin() -> io::Result<LocalStream> {
    cfg_select! {
        unix => Ok(io::stdin().as_fd().try_clone_to_owned()?.into()),
        windows => Err(super::needs_wsl("a socket as the standard input")),
    }
}

/// Disguises a local socket, for code that makes only the calls that every stream socket supports.
pub fn as_tcp(stream: LocalStream) -> TcpStream {
    cfg_select! {
        unix => OwnedFd::from(stream).into(),
        windows => stream,
    }
}

/// Sends as many bytes as a blocking socket takes without waiting, and returns their number. That is 0 after an error, and outside
/// Linux: Windows has no such call, and macOS waits in spite of `MSG_DONTWAIT`.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
pub fn send_at_once(socket: &TcpStream, bytes: &[u8]) -> usize {
    cfg_select! {
        target_os = "linux" => rustix::net::send(socket, bytes, rustix::net::SendFlags::DONTWAIT).unwrap_or(0),
        _ => 0,
    }
}
