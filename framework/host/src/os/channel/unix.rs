//! The channel as a socket.

use std::io::{self, BufReader, Read, Write};
use std::net::Shutdown;
use std::path::Path;
use std::process::Stdio;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use super::Parser;
use crate::os::sockets::{self, LocalStream};

/// The time after which a socket is closed, although a process that escaped from its group holds it open.
const PATIENCE: Duration = Duration::from_secs(1);

/// The parent's end.
pub struct Channel {
    socket: LocalStream,
    answer: Receiver<Option<Vec<u8>>>,
}

impl Channel {
    /// Returns it with the standard input for the child.
    pub fn open(_spool: &Path, parse: Parser) -> io::Result<(Self, Stdio)> {
        let (socket, input) = sockets::to_stdin()?;
        let mut incoming = BufReader::new(socket.try_clone()?);
        let (parsed, answer) = mpsc::channel();
        std::thread::spawn(move || parsed.send(parse(&mut incoming)));
        Ok((Self { socket, answer }, input))
    }

    /// Writes to the child's input.
    pub fn tell(&mut self, text: &str) -> io::Result<()> {
        self.socket.write_all(text.as_bytes())
    }

    /// Returns the answer of a child that has ended.
    pub fn finish(self) -> Option<Vec<u8>> {
        let timely = self.answer.recv_timeout(PATIENCE);
        let _closed = self.socket.shutdown(Shutdown::Both);
        timely.or_else(|_| self.answer.recv()).ok()?
    }
}

/// Returns the child's input, for a thread that keeps waiting on it.
pub fn take_input() -> io::Result<impl Read + Send> {
    use std::os::fd::AsFd;

    // It need not be a socket: a person may have started the child.
    io::stdin().as_fd().try_clone_to_owned().map(std::fs::File::from)
}

/// Sends the child's answer.
pub fn answer(_spool: &Path, bytes: &[u8]) -> io::Result<()> {
    sockets::of_stdin()?.write_all(bytes)
}
