//! Grades a class, with one command that is repeated whenever anything changes.
//!
//! A run adds the uploads that it is given, tests the work that has no cached result, and computes every grade afresh. **A grade is a
//! pure function of the uploads, the results, the roster and `marks.toml`**, so no run needs to know what an earlier one did.
//!
//! | Stage | Job |
//! |---|---|
//! | `intake` | splits a download into uploads |
//! | `roster`, `marks` | read the exports and `marks.toml` |
//! | `store` | keeps the uploads and the results |
//! | `run` | compiles and tests work in a sandbox |
//! | `compute` | gives each student's grade, and flags what needs a review |
//! | `report` | writes the gradebook, the pages and the feedback |
//! | `convert` | opens the folder of an earlier release |

mod command;
mod compute;
mod convert;
mod folder;
mod intake;
mod marks;
mod receive;
mod replay;
mod report;
mod roster;
mod run;
mod settings;
mod store;
mod testing;
#[cfg(test)]
mod tests;

pub(crate) use command::Grade;
pub(crate) use replay::Replay;
pub(crate) use run::exam::Exam;
pub(crate) use run::machine::is_suspect;
pub(crate) use store::grades::Shown;
