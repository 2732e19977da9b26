//! The common parts of the suites of the Raft lab, `tests/part1.rs` to `tests/part9.rs`: groups of servers of any
//! design, the network of a stage of a search, and leaders in runs.
//!
//! It reads servers only through [`Inspect`](raft::Inspect), and knows no message or timer of any solution. It is
//! **not** a harness (that is `testkit`), and has no tests of its own: other correct designs and seeded bugs test the
//! suites.
//!
//! # The smallest test
//!
//! ```no_run
//! use raft::{Design, predicates};
//! use raftkit::{S1, S2, S3, Setup, only};
//! use testkit::{Failed, Reached, SearchTest};
//!
//! fn t08<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
//!     let setup = Setup::<D>::servers(3)?;
//!     setup.states(search);
//!     let start = setup.start(search)?;
//!     let led = predicates::leads::<D::Server>(S1);
//!     setup.election_stage(search, "server1 is leader").delivery(only(&[S1, S2, S3], &[S1])).goal(led).from(&start)
//! }
//! # let _ = t08::<raft::Installed>;
//! ```
//!
//! See also [`Setup`] for systems and their properties, [`Setup::changing`] for groups whose members change,
//! [`only`] and [`alone`] for the network of a stage, [`Script`] for stages that follow each other, [`elect`] for runs.

pub mod guided;
mod members;
mod run;
#[doc(hidden)]
pub mod scene;
mod script;
mod setup;
mod talk;

pub use members::{
    A1, A2, about, all_have, follows, has, has_joint, has_learner, has_log_of, is_committed, joint, knows,
    none_has, settled, snapshot_has, stays_in_term, uses, with_noop,
};
pub use run::{Elected, agree, agreed, elect, electing, leaders, logs_agree, undisturbed};
pub use script::{Script, UNDECIDED, committed_somewhere, in_term, last_entry_after, latest_term, stands};
pub use setup::Setup;
pub use storekit::{
    C1, C2, C3, C4, GUIDED_CLAIM, LONG, S1, S2, S3, S4, S5, S6, WITHOUT_SCENARIO, after_a_timer, alone,
    appends, crash_and_restart, crashes, deliver_all, linearizable, only, without, without_pending,
};
pub use talk::Talk;
