//! Lab 2, a key-value store with a primary and a backup: the assignment, the nodes, and the means by which tests drive and
//! judge them.
//!
#![doc = include_str!("../README.md")]

mod client;
mod design;
pub mod drawn;
mod excerpt;
mod inspect;
mod lab;
mod message;
pub mod predicates;
mod rules;
mod server;
mod situations;
mod standstill;
mod timer;
mod view;
mod view_server;

pub use client::StoreClient;
pub use design::{Design, Handout, MessageOf, VIEW_SERVER, system};
#[doc(hidden)]
pub use excerpt::around_difference;
pub use inspect::{InspectServer, InspectViewServer};
pub use lab::PrimaryBackup;
pub use message::Message;
pub use rules::rules;
pub use server::StoreServer;
#[doc(hidden)]
pub use standstill::with_standstill;
pub use timer::{CLIENT_RETRY, PING_CHECK_INTERVAL, PING_INTERVAL, Timer};
pub use view::View;
pub use view_server::ViewServer;

/// The context of this lab's handlers: they send messages and set timers through it.
pub type Context = framework::Context<Message, Timer>;
