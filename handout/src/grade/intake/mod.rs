//! Turns a course platform's download into submissions, and each submission into its graded tree.
//!
//! `find` splits the download by student, by the rules of the platform that `platform` recognizes. `layout` finds the project in an upload. Both see
//! folders and archives alike, as the nodes of `node`.

mod canvas;
mod commits;
pub(super) mod dates;
mod find;
mod git;
pub(super) mod gradescope;
mod label;
mod layout;
pub(super) mod mailed;
mod node;
pub(super) mod origin;
mod platform;
mod submission;
#[cfg(test)]
pub(super) mod tests;
mod unpack;

pub(crate) use find::{Intake, find, is_export, single};
pub(crate) use layout::Course;
pub(crate) use submission::{Content, Found, read_commit};

/// Returns the limits of a submission, for the help.
pub(crate) fn limits() -> String {
    format!(
        "Limits of a submission: {} MiB a source file, {} MiB in all, {} source files, archives nested {} deep, a tar archive of {} \
         GiB unpacked. Other files, such as `target/`, are skipped.",
        node::MOST_FILE >> 20,
        layout::MOST_BYTES >> 20,
        layout::MOST_SOURCES,
        layout::MOST_NESTED,
        unpack::MOST_STREAMED >> 30,
    )
}
