//! Checks whether concurrent operations look as if they had run one at a time: linearizability and sequential
//! consistency.
//!
//! - A [`Specification`] defines the meaning of operations that run one at a time; [`ApplicationSpecification`] makes one
//!   of an [`Application`](crate::Application).
//! - A [`History`] records operations with their clients, times and responses. [`check`](fn@check) decides whether some
//!   order explains it, and [`explain`](fn@explain) explains why not: which few operations conflict, in a sentence and in
//!   a drawing. [`judge`](fn@judge) does both, with the result of a predicate.
//! - A [`Monitor`] makes the same check during a search, step by step, without a history.
//!   [`predicate::sequentially_consistent`](crate::testing::predicate::sequentially_consistent) looks at the results of finished
//!   clients and needs neither.
//!
//! The questions are NP-complete. Every check has a bound on its steps, and reports when it runs out of them; that is
//! never a pass. Checks are fast if the object has independent parts ([`Specification::partition`]) and if the commands
//! that only read are known ([`Specification::only_reads`]). They are slow if many operations on one part run at once
//! and no response shows their order. If responses do show it, [`Specification::rules_out`] lets `explain` find the first
//! wrong one among many concurrent operations.
//!
//! # The smallest example
//!
//! ```
//! use framework::Address;
//! use framework::linearizability::{Consistency, History, STEPS_MAX, Specification, Style, explain};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! enum Command { Get, Put(u32) }
//!
//! struct Register;
//!
//! impl Specification for Register {
//!     type State = u32;
//!     type Command = Command;
//!     type Response = u32;
//!     fn initial(&self) -> u32 { 0 }
//!     fn apply(&self, state: &mut u32, command: &Command) -> u32 {
//!         if let Command::Put(value) = command { *state = *value; }
//!         *state
//!     }
//! }
//!
//! let (alice, bob) = (Address::named("alice"), Address::named("bob"));
//! let mut history = History::new();
//! history.invoke(0, alice, Command::Put(1))?;
//! history.returned(1, alice, 1)?;
//! history.invoke(2, bob, Command::Get)?;
//! history.returned(3, bob, 0)?;
//!
//! let explanation = explain(&Register, &history, Consistency::Linearizable, STEPS_MAX)?.unwrap();
//! assert_eq!(explanation.text(Style::Ascii, 80), "\
//! not linearizable: bob got 0 for Get, although alice's Put(1) -> 1 had returned
//! before that was invoked; only 1 was possible
//!
//! alice  |---1---|
//! bob                    |---2---|
//! time   0       1       2       3
//!
//!   1  alice  Put(1) -> 1
//! ! 2  bob    Get -> 0
//!
//! No order of these 2 operations explains their responses; it takes all of them.
//! Until time 2 the history is linearizable.
//! ");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub(crate) mod check;
mod core;
mod drawing;
mod explain;
pub(crate) mod history;
pub(crate) mod judge;
pub(crate) mod monitor;
mod object;
mod residual;
mod search;
pub(crate) mod specification;
mod worker_step;
mod written;

pub use check::{Consistency, STEPS_MAX, Verdict, check};
pub use drawing::{COLUMNS, Style};
pub use explain::{Explanation, explain};
pub use history::{End, History, HistoryError, Operation};
pub use judge::judge;
pub use monitor::{Monitor, MonitorError, MonitorStep, TimedStep};
pub use specification::{ApplicationSpecification, Specification};
pub use worker_step::WorkerStep;
