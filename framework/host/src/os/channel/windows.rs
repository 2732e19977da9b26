//! The channel as a pipe and a file.

use std::fs::{self, File};
use std::io::{self, BufReader, PipeWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use filedescriptor::{FileDescriptor, StdioDescriptor};

use super::Parser;

/// The parent's end.
pub struct Channel {
    pipe: PipeWriter,
    spool: PathBuf,
    parse: Parser,
}

impl Channel {
    /// Returns it with the standard input for the child.
    pub fn open(spool: &Path, parse: Parser) -> io::Result<(Self, Stdio)> {
        let (input, pipe) = io::pipe()?;
        Ok((Self { pipe, spool: spool.to_owned(), parse }, input.into()))
    }

    /// Writes to the child's input.
    pub fn tell(&mut self, text: &str) -> io::Result<()> {
        self.pipe.write_all(text.as_bytes())
    }

    /// Returns the answer of a child that has ended.
    pub fn finish(self) -> Option<Vec<u8>> {
        (self.parse)(&mut BufReader::new(File::open(self.spool).ok()?))
    }
}

/// Returns the child's input, for a thread that keeps waiting on it. The standard input becomes empty: a pending read blocks all
/// other calls on a pipe, even the question whether it is a terminal.
pub fn take_input() -> io::Result<impl Read + Send> {
    FileDescriptor::redirect_stdio(&File::open("NUL")?, StdioDescriptor::Stdin).map_err(io::Error::other)
}

/// Sends the child's answer.
pub fn answer(spool: &Path, bytes: &[u8]) -> io::Result<()> {
    fs::write(spool, bytes)
}
