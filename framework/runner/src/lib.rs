//! Runs the nodes of a lab: on a simulated network in virtual time, or in real time.
//!
//! A test builds a [`System`](framework::testing::System), starts it as a [`Run`], lets time pass, changes the network
//! and the nodes, and asserts the results of the clients. In a **simulated** run, the default, one printed seed decides
//! everything: which messages are lost, how long each takes, how long timers run. Nothing sleeps, so thirty seconds
//! pass in a fraction of one, and a seed that fails does so again on every machine. In **real time** each node has a
//! thread and the time is that of the wall clock; the settings and the test are the same.
//!
//! A run covers one of the many possible orders of events, so a pass proves little: the crate `search` shows what
//! *cannot* happen. But every run is a path of the model that is searched. Its [`Trace`] replays there step by step,
//! and can be minimized and viewed.
//!
//! This crate does *not* deploy nodes: no byte leaves the process, and nothing is written to a disk. The crate `deploy` does
//! both, with the same faults. Handlers take no time in a simulated run, so it measures how many messages a protocol needs
//! and how long it waits, not how fast its code is.
//!
//! # The smallest example
//!
//! With the nodes of lab 0:
//!
//! ```
//! use std::time::Duration;
//!
//! use framework::testing::predicate::results_ok;
//! use framework::Address;
//! use framework::testing::{System, Workload};
//! use pingpong::{PingClient, PingParser, PingServer};
//! use runner::{Run, Settings};
//!
//! let (server, client) = (Address::server(1), Address::client(1));
//! let mut system = System::new();
//! system.add(server, PingServer)?;
//! let pings = Workload::parse_expecting(PingParser, ["ping-%i"], ["ping-%i"])?.repeated(100);
//! system.add_client(client, PingClient::new(server), pings)?;
//!
//! let settings = Settings::simulated(7).invariant(results_ok()).network(|network| network.unreliable());
//! let mut run = Run::new(&system, settings)?;
//! let done = run.wait_for_clients(Duration::from_secs(60))?;
//! // 985.3ms for the reference's nodes, on every machine.
//! assert!(done < Duration::from_secs(10));
//! assert!(run.traffic().of_kind("PongReply").delivered >= 100);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A test that fails prints its seed:
//!
//! ```
//! # use std::time::Duration;
//! # use framework::Address;
//! # use framework::testing::{System, Workload};
//! # use pingpong::{PingClient, PingParser, PingServer};
//! # use runner::{Run, Settings};
//! # let (server, client) = (Address::server(1), Address::client(1));
//! # let mut system = System::new();
//! # system.add(server, PingServer)?;
//! # let pings = Workload::parse_expecting(PingParser, ["ping-%i"], ["ping-%i"])?.repeated(100);
//! # system.add_client(client, PingClient::new(server), pings)?;
//! let mut run = Run::new(&system, Settings::simulated(7))?;
//! run.run_for(Duration::from_millis(50))?;
//! run.network(|network| network.node(server, false));
//! let failure = run.wait_for_clients(Duration::from_secs(1)).unwrap_err();
//! // The reference's nodes: timed out after 1s; expected: all clients are done; but: client1 has 20 of 100 results
//! // (after 1.05s and 160 events, seed 7)
//! let failure = failure.to_string();
//! assert!(failure.starts_with("timed out after 1s; expected: all clients are done; but: client1 has"), "{failure}");
//! assert!(failure.ends_with("seed 7)"), "{failure}");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Where to read next
//!
//! - [`Settings`]: mode, seed, invariants, limits. [`Network`], [`Scope`], [`Latency`]: the treatment of messages.
//! - [`Run`]: everything a test can do. [`Interactive`]: clients that the test controls.
//! - [`Schedule`], [`Action`], [`Nemesis`]: faults at fixed or random times. [`Chaos`]: many seeds, and a small schedule
//!   that still fails.
//! - [`Failure`], [`Trace`]: the cause of a failure, and the events before it. [`Traffic`], [`Operation`]: measurements.
//!   [`Run::check_linearizable`] judges the results of all clients together; [`Run::history`] is for other checkers.

mod chance;
mod chaos;
mod clock;
mod deadlines;
mod failure;
mod interactive;
mod job;
mod latency;
mod links;
mod memo;
mod nemesis;
mod network;
mod node;
mod operations;
mod patience;
mod real_time;
mod recorded_client;
mod run;
mod running;
mod schedule;
mod settings;
mod shrink;
mod simulation;
mod timers;
mod trace;
mod traffic;
mod world;

pub use chance::Rate;
pub use chaos::{Chaos, ChaosFailure};
pub use clock::ClockRate;
pub use failure::{Ending, Failure, FailureKind, RunError};
pub use interactive::Interactive;
pub use latency::Latency;
pub use nemesis::Nemesis;
pub use network::{Network, Scope};
pub use operations::{End, Operation, Operations, Seen, Wait};
#[doc(hidden)]
pub use recorded_client::recorded_client;
pub use run::Run;
pub use running::{Observer, Running, RunningHandler};
pub use schedule::{Action, Schedule};
pub use settings::{Check, Mode, Settings};
pub use timers::Timers;
pub use trace::{Departure, Note, TimedEvent, Trace};
pub use traffic::{Count, Traffic};
