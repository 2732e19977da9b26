//! The side of the supervised process: reads its plan, limits itself, and sends its result.

use std::fs;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use crate::os::{channel, process};

use crate::supervisor::journal::Journal;
use crate::supervisor::memory::limit_memory;
use crate::supervisor::plan::{CANCEL, Plan, SUPERVISED};
use crate::supervisor::progress::CancelToken;
use crate::supervisor::supervision::Supervision;

/// A process that has a supervisor, seen from inside.
#[derive(Debug)]
pub struct Child {
    /// Canceled when the supervisor asks the process to end; pass it to every search.
    pub cancel: CancelToken,
    /// The request of the supervisor.
    pub request: String,
    /// The plan to follow; pass it to every state and every search.
    pub supervision: &'static Supervision,
    nonce: String,
    spool: PathBuf,
}

impl Child {
    /// Reads the plan of the supervisor. From now on this process keeps to its limits, notes the code that it runs,
    /// avoids code that is known to be fatal, and ends when its supervisor does. Returns `None` in a process without a
    /// supervisor.
    ///
    /// Call this first in `main`, before any other thread starts and before anything reads the standard input.
    ///
    /// # Errors
    ///
    /// When the process should have a plan, but none can be read.
    pub fn enter() -> io::Result<Option<Self>> {
        if std::env::var_os(SUPERVISED).is_none() {
            return Ok(None);
        }
        let mut line = String::new();
        let mut input = BufReader::new(channel::take_input()?);
        input.read_line(&mut line)?;
        let plan: Plan = serde_json::from_str(&line).map_err(|error| {
            let problem = format!(
                "`{SUPERVISED}` is set, but the standard input has no plan of a supervisor ({error}); \
                 unset it to run this by hand"
            );
            io::Error::new(io::ErrorKind::InvalidData, problem)
        })?;
        if let Some(memory) = plan.memory {
            limit_memory(memory);
        }
        let journal = Journal::join(&plan.journal)?;
        let spool = plan.spool();
        // The plan applies until the process ends.
        let supervision = Box::leak(Box::new(Supervision {
            journal: Some(journal),
            fatal: plan.fatal,
            pass_over_fatal: plan.pass_over_fatal,
            thorough: plan.thorough,
            try_debug: plan.try_debug,
            keep_traces: plan.keep_traces,
        }));
        let cancel = CancelToken::default();
        let token = cancel.clone();
        std::thread::Builder::new()
            .name("supervised".to_owned())
            .spawn(move || listen(input, &token, &plan.journal))?;
        Ok(Some(Self { cancel, request: plan.request, supervision, nonce: plan.nonce, spool }))
    }

    /// Sends the result to the supervisor. The process should end soon afterwards; nothing it does still matters.
    ///
    /// # Errors
    ///
    /// When the result cannot be written.
    pub fn finish(self, result: &[u8]) -> io::Result<()> {
        let mut bytes = head(&self.nonce, result.len()).into_bytes();
        bytes.extend_from_slice(result);
        channel::answer(&self.spool, &bytes)
    }
}

/// Returns the line before a result.
fn head(nonce: &str, len: usize) -> String {
    format!("{nonce} {len}\n")
}

/// Reads the result of a process, on the supervisor's side. Returns `None` if the line before it is wrong or the result
/// is incomplete.
pub(crate) fn read_result(mut from: impl BufRead, nonce: &str) -> Option<Vec<u8>> {
    /// The greatest length of the line before the result.
    const HEAD: u64 = 64;
    let mut line = String::new();
    from.by_ref().take(HEAD).read_line(&mut line).ok()?;
    let len: usize = line.strip_prefix(nonce)?.trim().parse().ok()?;
    if line != head(nonce, len) {
        return None;
    }
    let mut result = Vec::new();
    from.take(len as u64).read_to_end(&mut result).ok()?;
    (result.len() == len).then_some(result)
}

/// Waits for messages from the supervisor. When the supervisor is gone, ends this process and all processes that it
/// started.
fn listen(mut input: impl BufRead, cancel: &CancelToken, journal: &Path) {
    // Locked until the process ends: a handler that reads the standard input then hangs, which is noticed.
    let _locked = io::stdin().lock();
    loop {
        let mut line = String::new();
        match input.read_line(&mut line) {
            Ok(read) if read > 0 => {
                if line.trim_end() == CANCEL {
                    cancel.cancel();
                }
            }
            _ => break,
        }
    }
    // The supervisor ended before it could remove the folder.
    if let Some(folder) = journal.parent() {
        let _left_over = fs::remove_dir_all(folder);
    }
    process::exit_with_group()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_result_after_the_right_word_counts() {
        let read = |text: &str| read_result(text.as_bytes(), "abc");
        assert_eq!(read("abc 4\npass").as_deref(), Some(&b"pass"[..]));
        assert_eq!(read("abc 4\npass and more").as_deref(), Some(&b"pass"[..]));
        assert_eq!(read("abc 0\n").as_deref(), Some(&b""[..]));
        let long = "x".repeat(100_000);
        for wrong in
            ["", "abc", "abc 4\npas", "abd 4\npass", " abc 4\npass", "abc +4\npass", "abc 4 \npass", &long]
        {
            assert_eq!(read(wrong), None, "{wrong:.20}");
        }
    }
}
