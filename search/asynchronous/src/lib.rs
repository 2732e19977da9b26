//! Checks unmodified async code on tokio.
//!
//! Implement `Service`, and add `Async::new(service)` to a system as a foreign node. Each node owns a single-threaded runtime with a
//! paused clock. An event gives it one input, and runs its tasks until all of them wait. The network and the disk are an `Io`.
//!
//! The crate is empty unless it is built with `--cfg tokio_unstable`, which tokio requires for seeding `select!`.
#![cfg(tokio_unstable)]

mod caller;
mod executor;
mod io;
mod node;
mod service;
mod wire;

pub use caller::Caller;
pub use foreign::Body;
pub use io::{Disconnected, Io};
pub use node::{Async, Clock, Live, Stored};
pub use service::Service;
pub use wire::{Event, RpcId, Wire};
