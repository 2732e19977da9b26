//! Checks sans-IO libraries whose objects are neither `Clone` nor `Serialize`.
//!
//! An adapter implements [`Foreign`]. The search stores each node's input history and a serializable view, and gets an object
//! back by replaying the history. [`check()`] runs a search, audits the views and confirms the counterexample on new objects.
//!
//! ```
//! use everyorder::foreign::{self, Foreign, Host, Identity, Outputs};
//! use everyorder::{Address, Outcome, Predicate, System};
//! use everyorder::search::{Query, Settings, State};
//!
//! /// The library's object.
//! struct Tally { votes: u32 }
//!
//! #[derive(Debug)]
//! struct Voter { peer: Address }
//!
//! impl Foreign for Voter {
//!     type Live = Tally;
//!     type View = u32;
//!     type Message = ();
//!     type Timer = ();
//!     type Disk = ();
//!
//!     fn start(&self, _: Option<()>, out: &mut Outputs<Self>) -> Tally {
//!         out.send(self.peer, ());
//!         Tally { votes: 0 }
//!     }
//!     fn on_message(&self, tally: &mut Tally, _: Address, _: &(), _: &mut Outputs<Self>) {
//!         tally.votes += 1;
//!     }
//!     fn on_timer(&self, _: &mut Tally, _: &(), _: &mut Outputs<Self>) {}
//!     fn view(&self, tally: &Tally) -> u32 {
//!         tally.votes
//!     }
//! }
//!
//! let build = |host: &Host| {
//!     let (mut system, a, b) = (System::new(), Address::server(1), Address::server(2));
//!     host.add(&mut system, a, Voter { peer: b })?;
//!     host.add(&mut system, b, Voter { peer: a })?;
//!     Ok(system)
//! };
//! let once = Predicate::for_each("a vote counts once", |_, votes: &u32| {
//!     if *votes <= 1 { Outcome::holds() } else { Outcome::fails("it counted twice") }
//! });
//! let bfs = |start: &State, settings: &Settings| Query::new(settings.clone()).run(start).expect("it is valid").results;
//! let checked = foreign::check(Identity::History, build, &Settings::default().invariant(once), bfs)?;
//! assert_eq!((checked.results.verdict.word(), checked.confirmed), ("violated", true));
//! # Ok::<(), foreign::CheckError>(())
//! ```

mod adapter;
mod audit;
mod cache;
mod calendar;
mod check;
mod configuration;
mod history;
mod host;
mod node;
mod object;
mod opaque;
mod packed;
mod point;
mod rehearsal;
mod shared;

pub use self::host::Host;
pub use adapter::{AGAIN, Foreign, Outputs, Void};
pub use audit::Audit;
pub use check::{CheckError, Checked, Hosted, Identity, check};
pub use configuration::build_isolated;
pub use opaque::{Codec, Opaque};
pub use packed::{Body, Packed};
