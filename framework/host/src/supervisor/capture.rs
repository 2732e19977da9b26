//! Captures what one call writes to the standard output and error of a supervised process.

use std::fs::File;
use std::io::{self, Read, Seek, Write};

use crate::os::terminal::Stream;

/// The number of bytes that are kept.
const BYTES_MAX: u64 = 1 << 20;

/// A redirection of both streams into a file. It applies to all threads, and lasts until it is dropped.
#[derive(Debug)]
pub struct Capture {
    file: File,
    stdout: File,
    stderr: File,
}

impl Capture {
    /// Starts to capture. A file rather than a pipe, so that a long output cannot block.
    ///
    /// # Errors
    ///
    /// When no temporary file can be created.
    pub fn start() -> io::Result<Self> {
        let file = tempfile::tempfile()?;
        io::stdout().flush()?;
        let stdout = Stream::Output.duplicate()?;
        let stderr = Stream::Error.duplicate()?;
        let capture = Self { file, stdout, stderr };
        Stream::Output.redirect(&capture.file)?;
        Stream::Error.redirect(&capture.file)?;
        Ok(capture)
    }

    /// Restores the streams, and returns the text.
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub fn finish(mut self) -> io::Result<String> {
        io::stdout().flush()?;
        self.file.rewind()?;
        let mut bytes = Vec::new();
        (&self.file).take(BYTES_MAX).read_to_end(&mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

impl Drop for Capture {
    fn drop(&mut self) {
        let _cannot_fail_for_open_files =
            (Stream::Output.redirect(&self.stdout), Stream::Error.redirect(&self.stderr));
    }
}
