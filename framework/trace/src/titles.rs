//! Decides whether names are shown by their [titles](portable::titles), which only the course's labs have.
//!
//! The choice belongs to a lab and travels with its traces. The free functions always give titles, so they are only for suites and their results.

use std::borrow::Cow;

use framework::testing::Lab;
pub use portable::titles::*;

use crate::TraceFile;

/// The labs whose traces have titles without saying so. A later lab needs no entry.
const RELEASED_LABS: [&str; 7] =
    ["pingpong", "clientserver", "primarybackup", "paxos", "raft", "shardedstore", "etcd"];

/// The words before the title of the stage that fails, which may state the opposite of what happens in it.
pub const EXPECTED: &str = "the failing stage";

/// The way in which the names of a system are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    /// By their titles.
    Titled,
    /// As their author wrote them.
    AsWritten,
}

impl Names {
    /// The choice for a lab or a protocol. Its name cannot decide, since users call theirs `raft` too.
    pub fn of_lab(lab: &dyn Lab) -> Self {
        Self::titled_if(lab.has_titles())
    }

    /// The choice that a trace has recorded, or else the one that its origin implies.
    pub fn of_trace(trace: &TraceFile) -> Self {
        Self::titled_if(trace.has_titles().unwrap_or_else(|| is_from_course(trace)))
    }

    fn titled_if(has_titles: bool) -> Self {
        if has_titles { Self::Titled } else { Self::AsWritten }
    }

    /// Makes this the choice of a trace. The file changes only if it implies another, so call this after setting its origin.
    pub fn record(self, trace: &mut TraceFile) {
        if Self::of_trace(trace) != self {
            trace.set_has_titles(self == Self::Titled);
        }
    }

    /// Returns a name, or a sentence with names, as people see it.
    pub fn show(self, text: &str) -> String {
        match self {
            Self::Titled => with_titles(text),
            Self::AsWritten => text.to_owned(),
        }
    }

    /// Returns the name of a stage as people see it.
    pub fn show_stage(self, name: &str) -> Cow<'_, str> {
        match self {
            Self::Titled => stage_title(name),
            Self::AsWritten => Cow::Borrowed(name),
        }
    }
}

/// Returns whether a suite saved the trace, or `cargo lab` did for a released lab.
fn is_from_course(trace: &TraceFile) -> bool {
    let command = &trace.origin.command;
    // The oldest traces of suites have only their command, and anonymous traces have none.
    let is_of_suite = command.contains("cargo test --test ") || trace.test().is_some();
    let may_be_of_lab = command.starts_with("cargo lab ") || command.is_empty();
    is_of_suite || may_be_of_lab && RELEASED_LABS.contains(&trace.origin.lab.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::TestOrigin;

    #[test]
    fn the_origin_decides_for_a_trace_of_an_earlier_release() {
        let cases = [
            ("raft", "cargo lab search raft --servers 2", Names::Titled),
            ("raft", "TESTKIT_SEED=3 cargo test --test part3 t19", Names::Titled),
            ("raft", "", Names::Titled),
            ("raft", "everyorder search", Names::AsWritten),
            ("raft", "cargo test is_safe", Names::AsWritten),
            ("raft", "cargo run --example my_raft -- search", Names::AsWritten),
            ("lock", "cargo lab search lock", Names::AsWritten),
            ("", "", Names::AsWritten),
        ];
        for (lab, command, expected) in cases {
            let mut trace = TraceFile::default();
            trace.origin.lab = lab.to_owned();
            trace.origin.command = command.to_owned();
            assert_eq!(Names::of_trace(&trace), expected, "{lab}: {command}");

            trace.set_test(Some(TestOrigin::default()));
            assert_eq!(Names::of_trace(&trace), Names::Titled, "{lab}: {command}");
        }
    }
}
