//! The way in which a process ended without a result, and the resulting advice about the code that ran.

use std::fmt;
use std::time::Duration;

use crate::os::process::{Exit, SIGABRT, SIGSEGV};

use crate::supervisor::output::Output;
use crate::supervisor::supervision::{Activity, FatalInput, Note};

/// The cause of a process's end.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The stack was full.
    StackOverflow,
    /// An allocation failed, or a thread could not start.
    OutOfMemory,
    /// It was killed, usually by the system because memory ran out.
    Killed,
    /// `abort`, or a panic that cannot be caught, with the last message.
    Aborted(String),
    /// `process::exit` with this code.
    Exited(i32),
    /// Another signal, by its number.
    Signal(i32),
    /// The supervisor killed it because code had not returned for this time.
    Hung(Duration),
    /// The supervisor killed it because it was not done after this time.
    TimeOver(Duration),
}

impl Cause {
    /// Derives the cause from the exit status and from the messages that Rust's runtime prints before it aborts.
    pub(crate) fn of(exit: Exit, stderr: &Output) -> Self {
        /// The panics of std and of the engine when there is no room for another thread.
        const NO_THREAD: [&str; 4] = [
            "failed to spawn thread",
            "an alternative stack",
            "alternative stack guard page",
            "the system starts threads",
        ];
        const PANICKED: i32 = 101;
        const SIGILL: i32 = 4;
        const SIGKILL: i32 = 9;
        let said = |text: &str| stderr.latest().any(|line| line.contains(text));
        match exit {
            Exit::Code(PANICKED) | Exit::Signal(SIGABRT) if NO_THREAD.into_iter().any(said) => {
                Self::OutOfMemory
            }
            Exit::Code(code) => Self::Exited(code),
            Exit::Signal(SIGABRT | SIGILL) if said("has overflowed its stack") => Self::StackOverflow,
            Exit::Signal(SIGABRT | SIGILL) if is_out_of_memory(stderr) => Self::OutOfMemory,
            Exit::Signal(SIGABRT | SIGILL) => Self::Aborted(last_message(stderr)),
            Exit::Signal(SIGSEGV) => Self::StackOverflow,
            Exit::Signal(SIGKILL) => Self::Killed,
            Exit::Signal(signal) => Self::Signal(signal),
        }
    }

    /// Returns whether the process lacked memory or threads. That depends on the machine and on the number of threads, so it need not repeat.
    pub fn is_shortage(&self) -> bool {
        matches!(self, Self::OutOfMemory | Self::Killed)
    }

    /// Describes the problem of the handler or predicate that ran, with advice.
    pub fn problem(&self) -> String {
        let hint = match self {
            Self::StackOverflow => {
                "look for a function that calls itself without end, also in Clone, Debug, Serialize or Drop"
            }
            Self::OutOfMemory | Self::Killed => "look for a collection that grows in a loop without end",
            Self::Aborted(_) => "look for a panic while another one unwinds (in a Drop), and for `abort`",
            Self::Exited(_) => "it has to return",
            Self::Signal(_) => "look for code that sends signals or is `unsafe`",
            Self::Hung(_) | Self::TimeOver(_) => {
                "look for an infinite loop, or a call that blocks until another handler has run"
            }
        };
        format!("it {self}; {hint}")
    }
}

/// Returns the message of the panic that could not be caught, or else the last line that is not empty.
fn last_message(stderr: &Output) -> String {
    let mut after: Option<&str> = None;
    for line in stderr.latest() {
        match after {
            // The line after this one is the message of the panic.
            Some(message) if line.contains(" panicked at ") => return message.trim().to_owned(),
            _ => after = Some(line),
        }
    }
    let last = stderr.latest().find(|line| !line.trim().is_empty());
    last.unwrap_or_default().trim().to_owned()
}

/// Returns whether an allocation failed: `memory allocation of 4096 bytes failed`.
fn is_out_of_memory(stderr: &Output) -> bool {
    let said = |line: &str| line.contains("memory allocation of ") && line.contains(" failed");
    stderr.latest().any(said)
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StackOverflow => f.write_str("overflowed its stack"),
            Self::OutOfMemory => f.write_str("ran out of memory"),
            Self::Killed => f.write_str("was killed, as the system does when memory runs out"),
            Self::Aborted(said) if said.is_empty() => f.write_str("aborted"),
            Self::Aborted(said) => write!(f, "aborted (`{said}`)"),
            Self::Exited(code) => write!(f, "called `process::exit({code})`"),
            Self::Signal(signal) => write!(f, "was ended by signal {signal}"),
            Self::Hung(time) => write!(f, "has not returned for {time:?}"),
            Self::TimeOver(time) => write!(f, "was not done after {time:?}"),
        }
    }
}

/// A process that ended without a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Death {
    /// The cause.
    pub cause: Cause,
    /// The code that ran, if it is known.
    pub at: Option<Note>,
}

impl Death {
    /// Returns the code that must not run again, if it is known.
    pub(crate) fn fatal(&self) -> Option<FatalInput> {
        let at = self.at.as_ref()?;
        Some(FatalInput {
            digest: at.digest,
            activity: at.activity,
            problem: self.cause.problem(),
            hangs: matches!(self.cause, Cause::Hung(_) | Cause::TimeOver(_)),
        })
    }
}

impl fmt::Display for Death {
    /// `on_message(Go) of server1 overflowed its stack`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.at {
            None => write!(f, "the process {}", self.cause),
            Some(at) if at.activity == Activity::Predicate => {
                write!(f, "the predicate `{}` {}", at.text, self.cause)
            }
            Some(at) if at.node.is_empty() => write!(f, "{} {}", at.text, self.cause),
            Some(at) => write!(f, "{} of {} {}", at.text, at.node, self.cause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(exit: Exit, stderr: &str) -> Cause {
        let stderr =
            crate::supervisor::output::Reader::start(std::io::Cursor::new(stderr.to_owned())).finish(|| true);
        Cause::of(exit, &stderr)
    }

    #[test]
    fn messages_of_the_runtime_distinguish_aborts() {
        let overflow = "\nthread 'search-0' (77) has overflowed its stack\nfatal runtime error: stack overflow, aborting\n";
        assert_eq!(cause(Exit::Signal(6), overflow), Cause::StackOverflow);
        assert_eq!(cause(Exit::Signal(6), "memory allocation of 4096 bytes failed\n"), Cause::OutOfMemory);
        assert_eq!(
            cause(Exit::Signal(6), "thread caused non-unwinding panic. aborting.\n\n"),
            Cause::Aborted("thread caused non-unwinding panic. aborting.".to_owned())
        );
        let in_drop = "\nthread 'a' (7) panicked at src/a.rs:1:2:\nfirst\n\nthread 'a' (7) panicked at core.rs:3:4:\n\
                       panic in a destructor during cleanup\nthread caused non-unwinding panic. aborting.\n";
        let words = "panic in a destructor during cleanup".to_owned();
        assert_eq!(cause(Exit::Signal(6), in_drop), Cause::Aborted(words));
        assert_eq!(cause(Exit::Signal(6), ""), Cause::Aborted(String::new()));
        assert_eq!(cause(Exit::Code(101), "failed to spawn thread: Os { code: 11 }\n"), Cause::OutOfMemory);
        assert_eq!(
            cause(Exit::Signal(6), "failed to allocate an alternative stack: os error 12\n"),
            Cause::OutOfMemory
        );
        assert_eq!(cause(Exit::Signal(11), ""), Cause::StackOverflow);
        assert_eq!(cause(Exit::Signal(9), ""), Cause::Killed);
        assert_eq!(cause(Exit::Signal(15), ""), Cause::Signal(15));
        assert_eq!(cause(Exit::Code(3), overflow), Cause::Exited(3));
    }

    #[test]
    fn problems_come_with_advice() {
        let problems = [
            Cause::StackOverflow,
            Cause::OutOfMemory,
            Cause::Aborted(String::new()),
            Cause::Exited(0),
            Cause::Signal(5),
            Cause::Hung(Duration::from_secs(20)),
        ]
        .map(|cause| cause.problem());
        insta::assert_snapshot!(problems.join("\n"), @r"
        it overflowed its stack; look for a function that calls itself without end, also in Clone, Debug, Serialize or Drop
        it ran out of memory; look for a collection that grows in a loop without end
        it aborted; look for a panic while another one unwinds (in a Drop), and for `abort`
        it called `process::exit(0)`; it has to return
        it was ended by signal 5; look for code that sends signals or is `unsafe`
        it has not returned for 20s; look for an infinite loop, or a call that blocks until another handler has run
        ");
    }
}
