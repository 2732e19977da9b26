//! The grading harness: tests with numbers and points, each in a process of its own, with results for students,
//! teaching assistants and grading servers.
//!
//! A suite is one file with one explicit list of tests, a `[[test]]` target with `harness = false`. `cargo test --test
//! pingpong`, `cargo test --test pingpong t02`, `-- --list` and `cargo nextest` work as usual.
//!
//! It is **not** a sandbox against a determined attacker (that is `cargo handout grade`), and it does not judge speed:
//! budgets are in states and in simulated time. Time limits only end code that hangs, and such an end is never a pass.
//!
//! # The smallest suite
//!
//! ```no_run
//! use std::process::ExitCode;
//!
//! use framework::testing::System;
//! use framework::testing::predicate::{clients_done, results_ok};
//! use testkit::{Failed, Part, Reached, SearchTest, Test};
//!
//! fn main() -> ExitCode {
//!     let claim = "Every order of events gives the client the pongs it expects";
//!     testkit::main(
//!         Part::new("pingpong", "pingpong", "Lab 0: ping-pong")
//!             .test(Test::search(4, "single_client_pings", claim, t04).points(10).states(10_000)),
//!     )
//! }
//!
//! fn t04(search: &mut SearchTest) -> Result<Reached, Failed> {
//!     let system = System::new(); // …with a server and a client
//!     search.invariant(results_ok());
//!     let start = search.start(&system)?;
//!     let done = search.stage("the client gets its pongs").goal(clients_done()).from(&start)?;
//!     search.stage("and nothing else").prune(clients_done()).exhaust().from(&start)?;
//!     Ok(done)
//! }
//! ```
//!
//! A search test returns the state that a goal stage [`Reached`]. So a test that only looks for violations, which a
//! solution that does nothing would pass, does not compile.
//!
//! # Where to read next
//!
//! - [`Part`] and [`Test`]: the list. [`SearchTest`] and [`Stage`], [`RunTest`], [`UnitTest`]: the contexts of tests.
//! - [`Script`]: events chosen one by one, for students' own tests.
//! - [`sequences`]: a state machine checked against a model.
//! - [`Failed`]: the failure of a test. [`TestRecord`]: its record.
//! - [`main`]: the command line, the environment, the files.

#[cfg(test)]
mod agreement;
mod audit;
mod causes;
mod channel;
mod child;
mod console;
mod context;
mod corpus;
mod diagnosis;
mod effort;
mod excerpt;
mod failed;
mod failure_trace;
mod filters;
mod groups;
mod guided;
mod harness;
mod judge;
mod judge_run;
mod left_out;
mod lines;
mod live;
mod part;
mod places;
mod pursuit;
mod record;
mod replay;
mod request;
mod results;
mod run_test;
mod save_run;
mod schedule;
mod script;
mod search_test;
pub mod sequences;
mod shorten_run;
mod stage;
mod stage_failure;
mod supervise;
mod text;
mod ticks;
mod unit_test;

use allocator as _;

#[doc(hidden)]
pub use context::WRITTEN_FOR;
pub use failed::Failed;
pub use format::{Header, Judgement, Kind, StageRecord, TestRecord, VERSION};
#[doc(hidden)]
pub use groups::GroupProperties;
pub use guided::Drawn;
pub use harness::main;
pub use part::{Body, Part, Test};
pub use run_test::RunTest;
pub use script::Script;
pub use search_test::{Disturbs, Explored, Reached, SearchTest, Starts};
pub use stage::{Aimless, Covering, Perhaps, Stage, StillPossible, ToGoal};
pub use unit_test::UnitTest;
