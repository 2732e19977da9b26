//! Connects the processes that share a search, on one machine or several: a dataflow on `timely`.
//!
//! A search goes in steps. In each, every process sends a parcel to every other, and continues when it has theirs. That is one
//! operator, which exchanges parcels; the timestamp is the number of the step, and a step is complete when the frontier has passed it.
//! Only the search itself knows the meaning of the parcels, so no lab's code is linked with this program, and who needs
//! one process never compiles `timely`.
//!
//! The program is started by the driver of a lab, with which it speaks on its standard input. It starts the other processes of the
//! machine, each with a socket of its own as standard input, so it notices at once when one ends.
//!
//! | File | Responsibility |
//! |---|---|
//! | `link.rs` | the socket to a process, and the early end of a search |
//! | `steps.rs` | the dataflow |
//! | `hosts.rs` | the connections between machines |
//! | `handshake.rs` | the proof that a machine knows the secret |
//! | `main.rs` | the program |

mod handshake;
mod hosts;
mod link;
mod steps;

pub use hosts::{Hosts, PATIENCE};
pub use link::Links;
pub use steps::run;
