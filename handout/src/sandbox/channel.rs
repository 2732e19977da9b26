//! The grader's side of the socket that is the standard input of a program in a sandbox.
//!
//! It has two purposes. The sandbox ends when the socket is closed, by the grader or by its death. And the program can send its
//! results on it, if the job wants that: each line begins with a word that is new every time, and that the program reads there
//! first. A socket has no name, so processes that the program starts cannot open it, not even through `/proc`.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::thread::JoinHandle;

/// The largest size of all results together.
const MOST: usize = 64 << 20;

/// See the module.
#[derive(Debug)]
pub(super) struct Channel {
    socket: UnixStream,
    word: String,
    reader: JoinHandle<Vec<u8>>,
}

impl Channel {
    /// Opens a channel; returns it with its end for the sandbox.
    pub(super) fn open() -> io::Result<(Self, OwnedFd)> {
        let (mut socket, end) = UnixStream::pair()?;
        let draw = || RandomState::new().build_hasher().finish();
        let word = format!("{:016x}{:016x}", draw(), draw());
        writeln!(socket, "{word}")?;
        let from = socket.try_clone()?;
        let reader = std::thread::spawn(move || listen(from));
        Ok((Self { socket, word, reader }, OwnedFd::from(end)))
    }

    /// Ends the sandbox.
    pub(super) fn close(&self) {
        let _closed = self.socket.shutdown(Shutdown::Both);
    }

    /// Returns the results that arrived until the other end was closed, without the words, or the reason to reject them.
    pub(super) fn finish(self) -> Result<String, String> {
        // A process that got away may keep the other end open. The reader still gets everything that was sent before this.
        self.close();
        let told = self.reader.join().map_err(|_| "the results could not be read".to_owned())?;
        if told.len() > MOST {
            return Err(format!("the results are larger than {} MiB", MOST >> 20));
        }
        let told = String::from_utf8(told).map_err(|_| "the results are not UTF-8".to_owned())?;
        // The harness may have been stopped in the middle of its last line.
        let whole = told.rfind('\n').map(|end| told[..end].split('\n'));
        let lines: Option<Vec<&str>> = whole
            .into_iter()
            .flatten()
            .map(|line| line.strip_prefix(&self.word)?.strip_prefix(' '))
            .collect();
        lines
            .map(|lines| lines.iter().map(|line| format!("{line}\n")).collect())
            .ok_or_else(|| "the results have a line that is not the harness's".to_owned())
    }
}

fn listen(mut from: UnixStream) -> Vec<u8> {
    let (mut told, mut buffer) = (Vec::new(), [0; 8192]);
    while let Ok(count @ 1..) = from.read(&mut buffer) {
        if told.len() <= MOST {
            told.extend(&buffer[..count]);
        }
    }
    told
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    /// Returns the results of a program that gets the word and sends a text.
    fn told(say: impl FnOnce(&str) -> String) -> Result<String, String> {
        let (channel, end) = Channel::open().unwrap();
        let mut end = UnixStream::from(end);
        let mut word = [0; 33];
        end.read_exact(&mut word).unwrap();
        let word = std::str::from_utf8(&word).unwrap().trim();
        end.write_all(say(word).as_bytes()).unwrap();
        drop(end);
        channel.finish()
    }

    #[test]
    fn only_lines_with_the_word_count() {
        assert_eq!(told(|_| String::new()).as_deref(), Ok(""));
        assert_eq!(told(|word| format!("{word} a\n{word} b\n{word} c")).as_deref(), Ok("a\nb\n"));
        for wrong in ["a\n", "\n", " a\n", "0123456789abcdef0123456789abcdef a\n"] {
            assert!(told(|_| wrong.to_owned()).is_err(), "{wrong:?}");
            assert!(told(|word| format!("{word} a\n{wrong}")).is_err(), "{wrong:?}");
        }
        assert!(told(|word| format!("{word} {}\n", "x".repeat(MOST))).is_err());
    }

    #[test]
    fn an_open_end_delays_nothing() {
        let (channel, end) = Channel::open().unwrap();
        let mut end = UnixStream::from(end);
        let began = Instant::now();
        let line = format!("{} a\n", channel.word);
        end.write_all(line.as_bytes()).unwrap();
        // Lines before the end count.
        channel.close();
        assert_eq!(channel.finish().as_deref(), Ok("a\n"));
        assert!(began.elapsed() < Duration::from_secs(20));
        assert!(end.write_all(line.as_bytes()).is_err());
    }
}
