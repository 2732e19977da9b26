//! An explicit-state model checker for distributed protocols: it runs message and timer handlers in every order, and shows a
//! short counterexample when an invariant breaks.
//!
//! Implement [`Node`], put nodes and properties into a [`Model`], and [`Check`] it in a test:
//!
//! ```
//! use everyorder::{Address, Check, Context, Links, Model, Node, Predicate};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! struct Counter(u8);
//!
//! impl Node for Counter {
//!     type Message = ();
//!     type Timer = ();
//!
//!     fn init(&mut self, ctx: &mut Context<(), ()>) {
//!         ctx.send(Address::server(1), ());
//!     }
//!
//!     fn on_message(&mut self, _: Address, _: (), _: &mut Context<(), ()>) {
//!         self.0 += 1;
//!     }
//! }
//!
//! let once = Predicate::holds("counts once", |view| view.nodes::<Counter>().all(|(_, node)| node.0 <= 1));
//! let model = Model::new().node(Address::server(1), Counter(0)).invariant(once);
//! Check::new(model).links(Links::AtMostOnce).auto().assert_ok();
//! ```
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

mod check;
#[cfg(feature = "cli")]
mod cli;
mod drawn;
mod model;
mod notices;
mod protocol;
mod report;

#[cfg(feature = "async")]
pub use asynchronous;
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
pub use search::Verdict;
pub use {foreign, runner, search, trace};
