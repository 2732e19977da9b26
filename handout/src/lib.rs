//! The instructors' tool, run as `cargo handout`: it makes and validates handouts, and grades submissions.
//! Its manual begins at `docs/handouts.md`.
//!
//! It is not a test harness: the suites in `tests/` define the tests and their points, and their printed output is never parsed. Of the
//! workspace it depends on `format` and `host` only, so that a broken checker can still be handed out.
//!
//! # Map of the sources
//!
//! | | |
//! |---|---|
//! | the markers of solutions | `markers.rs` |
//! | the choice of files for students | `plan.rs`, from what `labs.rs` reads in the manifests, and `manifest.rs` for manifests that name only these |
//! | leaving out the tools' own tests | `unit_tests.rs` |
//! | `HANDOUT.json`, results, updates | the crate `format`; `description.rs` describes a new handout |
//! | files for students besides the sources | `template/` |
//! | the tests that pass without any work | `passes-on-skeleton.txt` |
//! | seeded bugs | `bugs/<lab>/<bug>.patch`, read by `src/bugs/` |
//! | unfinished solutions | `steps/<lab>/<step>.patch`, read by `src/steps/` |
//! | reading, choosing and applying such patches | `src/patched/` |
//! | mutation testing | `src/mutants/`; the arguments for survivors are in `mutants/<lab>.toml` |
//! | the template of a new lab | `new-lab/` |
//! | grading | `src/grade/`, with a folder for each stage |
//! | the sandbox | `src/sandbox/`; its view of the machine is in `src/grade/run/slot/` |
//! | a course that compiles in a second, to test all this with | `fixture/course/` |

#![cfg(unix)]

mod archive;
mod bugs;
mod cargo;
mod check;
mod cli;
mod console;
mod description;
#[cfg(test)]
mod fixture;
mod generate;
mod grade;
mod gradescope;
mod harness;
mod labs;
mod lock;
mod manifest;
mod markers;
mod mutants;
mod new_lab;
mod pages;
mod parallel;
mod patched;
mod place;
mod plan;
mod reference;
mod results;
mod sandbox;
mod steps;
mod suite;
mod tree;
mod unit_tests;

/// Runs the command in the program's arguments. The exit code is 0 for success, 1 for a failure (a check failed, a bug survived),
/// or 2 for misuse and a broken environment.
pub fn main() -> std::process::ExitCode {
    cli::main()
}
