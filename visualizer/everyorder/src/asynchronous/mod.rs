//! Checks async code on tokio whose transport and storage can be replaced.
//!
//! Implement `Service`, and add `Async::new(service)` to a system as a foreign node. Each node owns a single-threaded runtime with a
//! paused clock. An event gives it one input, and runs its tasks until all of them wait. The network and the disk are an `Io`.
//!
//! It needs the feature `async`, and `--cfg tokio_unstable`, which tokio requires for seeding `select!`.

mod blocking;
mod caller;
mod clock;
mod executor;
mod gaps;
mod io;
mod live;
mod node;
mod service;
mod time;
mod wire;

pub use crate::foreign::Body;
pub use caller::Caller;
pub use clock::Clock;
pub use io::{Disconnected, Io};
pub use live::{Live, Stored};
pub use node::Async;
pub use service::Service;
pub use wire::{Event, RpcId, Wire};
