//! The programming model: the types and traits that a student's code uses.
//!
//! A distributed system is a set of **nodes** with **addresses**. A [`Node`] handles one event at a time, a message or a
//! timer; it changes its own fields, and it sends messages and sets timers through its [`Context`]. The same nodes are
//! searched over all interleavings, run on a simulated network, and deployed.
//!
//! This crate is *not* a runtime: it starts no thread, reads no clock, draws no random number and opens no file. The crate
//! `search` explores a system, and the crate `runner` runs one.
//!
//! # The smallest example
//!
//! ```
//! use std::time::Duration;
//!
//! use framework::{Address, Node};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! enum Message { Ping(u32), Pong(u32) }
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! struct Retry;
//!
//! type Context = framework::Context<Message, Retry>;
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! struct Player { peer: Address, pongs: Vec<u32> }
//!
//! impl Node for Player {
//!     type Message = Message;
//!     type Timer = Retry;
//!
//!     fn init(&mut self, ctx: &mut Context) {
//!         ctx.send(self.peer, Message::Ping(1));
//!         ctx.set_timer(Retry, Duration::from_millis(10));
//!     }
//!
//!     fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
//!         match message {
//!             Message::Ping(number) => ctx.send(from, Message::Pong(number)),
//!             Message::Pong(number) => self.pongs.push(number),
//!         }
//!     }
//!
//!     fn on_timer(&mut self, _: Retry, ctx: &mut Context) {
//!         if self.pongs.is_empty() {
//!             self.init(ctx);
//!         }
//!     }
//! }
//! ```
//!
//! [`testing`] shows what one event does to such a node.
//!
//! # Where to read next
//!
//! - [`Node`] and [`Context`]: the contract of a handler. [`Client`], [`Application`]: the building blocks of labs.
//! - [`testing`]: systems, workloads and predicates, for tests, searches and runs.
//! - [`model`]: what an event does to a node, and the rules of links, timers and crashes.
//! - [`linearizability`]: checks whether clients' results look as if their commands had run one at a time, and explains
//!   why not.

mod address;
mod application;
mod calls;
mod client;
mod context;
mod encoding;
pub mod linearizability;
pub mod model;
mod node;
mod part;
mod payload;
mod renaming;
pub mod testing;
mod timer;
mod value;

pub use address::Address;
pub use application::Application;
pub use client::Client;
pub use context::{Context, Durable};
pub use model::Drift;
pub use node::{Data, Node};
pub use part::Part;
pub use timer::TimerLength;

// Former paths, kept for existing programs.
#[doc(hidden)]
pub use testing::{
    AnyEffect, AnyNode, AnyResult, AnyWorker, Blame, Change, ClientWorker, CommandParser, ContextOf,
    DecodeError, During, Effect, Effects, Embedding, EncodeError, Envelope, Event, Expectation, HandlerFault,
    Interrupted, Lab, LabOption, LabOptions, Local, NextCommand, Outcome, ParseAddressError, Parts, Payload,
    PendingTimer, Predicate, ReadSet, Scenario, Sent, Source, Step, StepPredicate, Stimulus, System,
    SystemError, TimerQueue, Value, View, Worker, Workload, WorkloadError, WrongResult, decode, encode,
    encode_into, guard, ignored_fields, predicate, variants,
};
