//! The journal that a search keeps of the code it is about to run, and the list of code that it must not run again.
//!
//! A panic can be caught; a stack overflow, `abort`, `process::exit` and exhausted memory cannot. So a process that has
//! a supervisor notes the code that it is about to run in a [`Journal`]. When it is started again, it gets a list of
//! [`FatalInput`]s: a search that reaches one does not run it and ends with the trace that leads there.

use std::fmt;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::supervisor::journal::{Journal, Noted};
use crate::supervisor::progress::Progress;

/// The kind of code that runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Activity {
    /// Builds the system: constructors of nodes.
    SetUp = 1,
    /// `init` of a node, with the copying and encoding of the node that belongs to it.
    Init = 2,
    /// A handler during a search, with the code that belongs to it: `Clone`, `Deserialize`, `Serialize`, `Drop`.
    Handler = 3,
    /// A handler while a trace is replayed or shortened.
    Replay = 4,
    /// An invariant, goal or prune.
    Predicate = 5,
    /// Recording a finding: `Debug` and `Serialize` of nodes and messages.
    Report = 6,
}

impl Activity {
    pub(crate) fn from_byte(byte: u8) -> Option<Self> {
        [Self::SetUp, Self::Init, Self::Handler, Self::Replay, Self::Predicate, Self::Report]
            .into_iter()
            .find(|activity| *activity as u8 == byte)
    }
}

/// The code that a thread was running.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The kind of code.
    pub activity: Activity,
    /// The node, if the code belongs to one.
    pub node: String,
    /// The handler with the type of what it handles, or the name of the predicate.
    pub text: String,
    /// The digest of the node's bytes and the event's: the same in every process.
    pub digest: u64,
    /// The number of the note; later notes of a process have greater ones.
    pub sequence: u64,
}

/// A piece of code with its input that is known to end the process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FatalInput {
    /// The digest, as in the journal.
    pub digest: u64,
    /// The kind of code.
    pub activity: Activity,
    /// The problem, with advice: `it overflowed its stack; …`.
    pub problem: String,
    /// Whether the code hangs instead of ending the process.
    pub hangs: bool,
}

/// The part of a supervisor's plan that a search follows. It does not change while the process lives.
#[derive(Debug, Default)]
pub struct Supervision {
    /// The journal in which threads note the code that they are about to run.
    pub journal: Option<Journal>,
    /// The code that must not run.
    pub fatal: Vec<FatalInput>,
    /// Whether handlers with a fatal input count as steps that change nothing, rather than end the search. They are
    /// listed in the report of the search.
    pub pass_over_fatal: bool,
    /// Whether one thread does all the work and notes predicates as well. This is slow, but always finds the same fatal
    /// code.
    pub thorough: bool,
    /// Whether `Debug` is tried after every handler. If one ends the process, that otherwise shows only when a trace is
    /// printed.
    pub try_debug: bool,
    /// Whether traces are not shortened, because shortening runs into too much fatal code.
    pub keep_traces: bool,
}

static NONE: Supervision = Supervision {
    journal: None,
    fatal: Vec::new(),
    pass_over_fatal: false,
    thorough: false,
    try_debug: false,
    keep_traces: false,
};

impl Supervision {
    /// Returns the supervision of a process without a supervisor: nothing is noted, and everything may run.
    pub fn none() -> &'static Self {
        &NONE
    }

    /// Returns whether there is nothing to note and nothing to avoid.
    pub fn is_off(&self) -> bool {
        self.journal.is_none() && self.fatal.is_empty()
    }

    /// Notes code whose only input is a name, such as the set-up of a lab, until the result is dropped.
    pub fn note_text(&self, activity: Activity, text: &str) -> Option<Noted<'_>> {
        self.note(activity, &"", &text, digest_of_text(activity, text))
    }

    /// Notes the code that this thread is about to run, until the result is dropped.
    pub fn note(
        &self,
        activity: Activity,
        node: &dyn fmt::Display,
        text: &dyn fmt::Display,
        digest: u64,
    ) -> Option<Noted<'_>> {
        self.journal.as_ref().map(|journal| journal.begin(activity, node, text, digest))
    }

    /// Notes the progress of the search.
    pub fn progress(&self, progress: &Progress) {
        if let Some(journal) = &self.journal {
            journal.progress(progress);
        }
    }

    /// Notes that the search still works, in the middle of long work that runs no handler.
    pub fn still_works(&self) {
        if let Some(journal) = &self.journal {
            journal.still_works();
        }
    }

    /// Returns the problem that the code with this digest is known to have.
    pub fn fate(&self, digest: u64) -> Option<&FatalInput> {
        self.fatal.iter().find(|fatal| fatal.digest == digest)
    }

    /// Returns the problem that code noted with [`note_text`](Self::note_text) is known to have.
    pub fn fate_of(&self, activity: Activity, text: &str) -> Option<&FatalInput> {
        self.fate(digest_of_text(activity, text))
    }
}

/// Identifies code whose only input is a name.
pub fn digest_of_text(activity: Activity, text: &str) -> u64 {
    xxh3_64_with_seed(text.as_bytes(), activity as u64)
}
