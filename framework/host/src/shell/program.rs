//! The way in which the user starts commands: as `cargo lab` in a course, or as a standalone program anywhere else.

use std::sync::OnceLock;

static STANDALONE: OnceLock<Standalone> = OnceLock::new();

/// A program that needs no workspace of labs: it is its own driver, and keeps its files in the user's project.
#[derive(Clone, Debug)]
pub struct Standalone {
    program: String,
    lab: Option<&'static str>,
}

impl Standalone {
    /// Declares this process standalone. The user starts it by typing `program`, and it contains at most one lab. Only the first
    /// call counts.
    pub fn declare(program: String, lab: Option<&'static str>) {
        STANDALONE.get_or_init(|| Self { program, lab });
    }

    /// Returns the declaration, if there was one.
    pub fn get() -> Option<&'static Self> {
        STANDALONE.get()
    }

    /// The lab that the program contains.
    pub fn lab(&self) -> Option<&'static str> {
        self.lab
    }
}

/// The words before a command, such as `cargo lab`.
pub fn program() -> &'static str {
    Standalone::get().map_or("cargo lab", |standalone| &standalone.program)
}

/// A command for a lab, such as `cargo lab search raft`. A standalone program does not take the name.
pub fn command(verb: &str, lab: &str) -> String {
    match Standalone::get() {
        Some(_) => format!("{} {verb}", program()),
        None => format!("{} {verb} {lab}", program()),
    }
}
