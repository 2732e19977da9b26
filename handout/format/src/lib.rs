//! The files that the programs of the course exchange. Each format is defined here once, for its writers and its readers.
//!
//! | file | written by | read by | here |
//! |---|---|---|---|
//! | `HANDOUT.json` | `cargo handout generate` | tests, `cargo lab submit` and `update`, graders | [`Handout`] |
//! | `results.jsonl` | graded tests | `cargo lab submit` and `watch`, graders | [`Line`], [`Results`] |
//! | `SUBMISSION.json` | `cargo lab submit` | graders | [`SubmissionInfo`] |
//! | `results.json`, `results.csv`, `junit.xml` | graded tests and graders | Gradescope, spreadsheets, CI servers | [`gradescope`], [`csv`], [`junit`] |
//!
//! Besides these, [`Update`] brings a copy of the handout to a new version, and [`GradedTree`] lays a student's work over it.
//!
//! Of the workspace, this crate depends on `host` only. Whatever it depends on is compiled by a student's first `cargo test`,
//! so archives and command lines belong elsewhere.

mod choice;
pub mod csv;
mod graded;
pub mod gradescope;
mod handout;
mod hash;
pub mod junit;
mod markup;
mod paths;
mod results;
mod submission;
mod technique;
mod update;
mod vendor;

pub use choice::Choice;
pub use graded::{Files, GradedTree, declared_modules, lab_of, other_layout, stubs};
pub use handout::{Edition, Handout, HandoutError, MemoryLimit, Parts, Selection};
pub use hash::{hash, hash_files};
pub use markup::escaped;
pub use paths::{folders_around, paths_below, remove_empty_folders};
pub use results::{Header, Judgement, Kind, Line, Results, StageRecord, TestRecord, VERSION};
pub use submission::{LastRun, SubmissionInfo};
pub use technique::Technique;
pub use update::{CHANGES, Update, UpdateError, sections};
pub use vendor::{VENDORED, edits_of_vendored, without_vendored};

/// Returns the `schema` of a JSON object if it is above `known`. Ask before parsing the rest, which a newer version may have changed.
pub fn newer_schema(json: &str, known: u32) -> Option<u32> {
    #[derive(serde::Deserialize)]
    struct Versioned {
        schema: u32,
    }
    serde_json::from_str::<Versioned>(json).ok().map(|file| file.schema).filter(|schema| *schema > known)
}
