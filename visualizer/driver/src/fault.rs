//! The faults of handlers that do not depend on what they compute: the doctor names them first.

use host::shell::ExitCode;
use search::Verdict;
use serde::Serialize;

/// The kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum Fault {
    /// The handler is not a function of the node's fields and the event.
    Nondeterministic,
    /// The handler panicked.
    Panics,
    /// The handler did not return.
    Hangs,
    /// The handler ended the process.
    Dies,
}

impl Fault {
    /// The fault that ended a search, if any.
    pub(crate) fn of(verdict: &Verdict) -> Option<Self> {
        match verdict {
            Verdict::Nondeterministic(_) => Some(Self::Nondeterministic),
            Verdict::HandlerPanicked(_) => Some(Self::Panics),
            Verdict::HandlerHung(_) => Some(Self::Hangs),
            Verdict::HandlerDied(_) => Some(Self::Dies),
            _ => None,
        }
    }

    /// The fault in one word, also for programs.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Nondeterministic => "nondeterministic",
            Self::Panics => "panics",
            Self::Hangs => "hangs",
            Self::Dies => "dies",
        }
    }

    /// The advice for the student.
    pub(crate) const fn advice(self) -> &'static str {
        match self {
            Self::Nondeterministic => {
                "a handler must be a function of its node's fields and the event: use no statics. Unless it is an isolated foreign or async node, use `BTreeMap` instead of `HashMap`, and no clocks or random numbers"
            }
            Self::Panics => "a handler must accept every message and timer at any time",
            Self::Hangs => "a handler must not block or busy-wait",
            Self::Dies => "avoid unbounded recursion, unbounded allocation, and `exit`",
        }
    }

    /// The exit code of a command that found the fault.
    pub(crate) const fn exit_code(self) -> ExitCode {
        match self {
            Self::Nondeterministic => ExitCode::Nondeterministic,
            Self::Panics => ExitCode::HandlerPanicked,
            Self::Hangs => ExitCode::HandlerHung,
            Self::Dies => ExitCode::HandlerDied,
        }
    }
}
