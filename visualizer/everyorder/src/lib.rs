//! An explicit-state model checker for distributed protocols: it runs message and timer handlers in every order, and shows a
//! short counterexample when an invariant breaks.
//!
//! This is the API reference. The manual, with tutorials and guides, starts at `docs/README.md` in the repository.
//!
//! # A first counterexample
//!
//! Implement [`Node`], put nodes and properties into a [`Model`], and [`Check`] it in a test. Here Alice sends her 10 coins to Bob:
//!
//! ```
//! use everyorder::{Address, Check, Context, Model, Node, Predicate};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! struct Pay(u32);
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! struct Account { coins: u32, payee: Option<Address> }
//!
//! impl Node for Account {
//!     type Message = Pay;
//!     type Timer = ();
//!
//!     fn init(&mut self, ctx: &mut Context<Pay, ()>) {
//!         if let Some(payee) = self.payee {
//!             ctx.send(payee, Pay(self.coins));
//!             self.coins = 0;
//!         }
//!     }
//!
//!     fn on_message(&mut self, _from: Address, Pay(coins): Pay, _: &mut Context<Pay, ()>) {
//!         self.coins += coins;
//!     }
//! }
//!
//! let (alice, bob) = (Address::named("alice"), Address::named("bob"));
//! let model = Model::new()
//!     .node(alice, Account { coins: 10, payee: Some(bob) })
//!     .node(bob, Account { coins: 0, payee: None })
//!     .invariant(Predicate::holds("no coins are created", |view| {
//!         view.nodes::<Account>().map(|(_, account)| account.coins).sum::<u32>() <= 10
//!     }));
//!
//! let report = Check::new(model).run();
//! assert!(!report.is_ok());
//!
//! let text = report.to_string();
//! assert!(text.starts_with("violated invariant; expected: no coins are created"));
//! assert!(text.contains("
//! 2 events lead there:
//!  1. bob receives Pay(10) from alice
//!       coins: 0 → 10
//!  2. bob receives Pay(10) from alice again (first at event 1)
//!       coins: 10 → 20
//! "));
//! ```
//!
//! The check fails because the network may deliver a message twice. A test usually calls [`Check::assert_ok`], which panics
//! with this report. The report also gives the command that opens the counterexample in the viewer.
//!
//! # The main types
//!
//! | Type | Role |
//! |---|---|
//! | [`Node`] | The trait that you implement: one process, with its state and its handlers. |
//! | [`Context`] | Lets a handler send messages, set timers and persist state. |
//! | [`Client`] | A node that runs the commands of a [`Workload`], one at a time. |
//! | [`Predicate`] | A named condition on a state, used as an invariant or a goal. |
//! | [`Model`] | The nodes and their properties. Build one to check a protocol. |
//! | [`System`] | The nodes without the properties. A model contains one, and a [simulation](runner) runs it. |
//! | [`Check`] | Searches a model, with the faults and limits that you choose. |
//! | [`Strategy`] | How a check searches: breadth-first, by random or guided walks, or a mix. |
//! | [`Report`] | The result of a whole check. [`Report::is_ok`] tells whether it passed. |
//! | [`Verdict`] | Why one search ended, such as a violation or a limit. A check may run several searches. |
//! | [`Outcome`] | The result of one predicate in one state: whether it holds, and why not. |
//! | [`Protocol`] | A name, and a function that builds a model from command-line options. |
//! | [`Lab`] | The trait behind `Protocol`. Implement it yourself only if you need more control. |
//!
//! # Features
//!
//! With the default feature `cli`, `everyorder::main` turns a [`Protocol`] into a program that searches, explores, replays and
//! deploys it. `everyorder new NAME` creates such a project.
//!
//! The feature `async` adds the module `asynchronous`, which checks async code on tokio. With the feature `isolation`, hash order,
//! random numbers and `std::time` are deterministic in every foreign node.

#[cfg(all(feature = "async", not(tokio_unstable)))]
compile_error!(
    "the feature `async` needs `--cfg tokio_unstable`. Add this to .cargo/config.toml, or the flag to RUSTFLAGS if that is set:
[target.'cfg(all())']
rustflags = [\"--cfg\", \"tokio_unstable\"]"
);

#[cfg(all(feature = "async", tokio_unstable))]
pub mod asynchronous;
mod check;
#[cfg(feature = "cli")]
mod cli;
mod drawn;
pub mod foreign;
#[cfg_attr(not(feature = "async"), expect(dead_code, unused_imports, reason = "async nodes use the rest"))]
mod isolation;
mod model;
mod notices;
mod protocol;
mod report;

pub use check::Check;
#[cfg(feature = "cli")]
pub use cli::{installed::installed_main, program::main};
pub use framework::testing::{
    Action, Bound, Guidance, HistoryVariable, Lab, LabOption, LabOptions as Options, Links, Outcome, Pace,
    Predicate, StepPredicate, System, View, Workload, picture, predicate,
};
pub use framework::{
    Address, Application, Client, Context, Data, Drift, Durable, Node, Part, TimerLength, linearizability,
    testing,
};
pub use model::Model;
pub use protocol::Protocol;
pub use report::Report;
pub use search::{Strategy, Verdict};
pub use {runner, search, trace};
