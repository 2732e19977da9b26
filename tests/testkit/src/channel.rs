//! The channel for results to a grader that does not trust the tested code: a socket that only the harness has.
//!
//! A grader starts the suite with `TESTKIT_CHANNEL=stdin` and a socket as its standard input, and writes a line to it:
//! a word that is new every time. The harness writes that word before every record. A test's process has neither the
//! word nor the socket: its standard input is another one, and a socket cannot be opened again through `/proc`.
//!
//! On Linux, the harness and the processes of tests also deny other processes of their user access to them: otherwise
//! `/proc/<id>/mem` lets safe code read and write the memory of a process. One gap remains: code that runs as root in
//! its user namespace can still read its own memory there, and could find out how its process hands its outcome to the
//! harness.

use std::env;
use std::io::{self, BufRead, BufReader, Write};
use std::sync::{Mutex, PoisonError};

use host::os::sockets::{self, LocalStream};
use serde::Serialize;

/// The variable that names the channel of a grader.
pub(crate) const VARIABLE: &str = "TESTKIT_CHANNEL";

/// See the module.
#[derive(Debug)]
pub(crate) struct Channel {
    socket: Mutex<LocalStream>,
    word: String,
}

impl Channel {
    /// Opens the channel if the environment names one. From then on, other processes have no access to this one.
    pub(crate) fn open() -> io::Result<Option<Self>> {
        if env::var_os(VARIABLE).is_none_or(|place| place != "stdin") {
            return Ok(None);
        }
        close_memory()?;
        let socket = sockets::of_stdin()?;
        Self::on(socket).map(Some)
    }

    fn on(socket: LocalStream) -> io::Result<Self> {
        let mut word = String::new();
        BufReader::new(socket.try_clone()?).read_line(&mut word)?;
        let word = word.trim().to_owned();
        if word.is_empty() {
            let problem = format!("`{VARIABLE}` is set, but no grader is connected to the standard input");
            return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
        }
        Ok(Self { socket: Mutex::new(socket), word })
    }

    /// Sends a record to the grader.
    pub(crate) fn send(&self, what: &impl Serialize) -> io::Result<()> {
        let line = format!("{} {}\n", self.word, serde_json::to_string(what)?);
        self.socket.lock().unwrap_or_else(PoisonError::into_inner).write_all(line.as_bytes())
    }
}

/// Denies other processes of this user, debuggers too, access to the memory and the open files of this one.
pub(crate) fn close_memory() -> io::Result<()> {
    host::os::process::hide_memory()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_record_follows_the_word_of_the_grader() {
        let (mut grader, harness) = sockets::pair().unwrap();
        grader.write_all(b"abc\n").unwrap();
        let channel = Channel::on(harness).unwrap();
        channel.send(&serde_json::json!({"record": "test"})).unwrap();
        channel.send(&7).unwrap();
        drop(channel);
        assert_eq!(io::read_to_string(grader).unwrap(), "abc {\"record\":\"test\"}\nabc 7\n");

        let (grader, harness) = sockets::pair().unwrap();
        drop(grader);
        assert!(Channel::on(harness).unwrap_err().to_string().contains("no grader"));
    }
}
