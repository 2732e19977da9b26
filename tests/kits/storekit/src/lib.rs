//! The common parts of the suites whose servers replicate the store of lab 1: the network of a stage of a search, the
//! states between two stages, and runs with clients that the test controls.
//!
//! It knows no server, message or timer of any lab. It is **not** a harness (that is `testkit`), and has no tests of its own: the
//! suites that use it test it.

mod drawn;
mod network;
mod states;
mod talk;

use framework::Address;

pub use drawn::{GUIDED_CLAIM, WITHOUT_SCENARIO, counted, described, workloads};
pub use network::{alone, only};
pub use states::{after_a_timer, appends, crash_and_restart, crashes, decided, deliver_all, without_pending};
pub use talk::{LONG, Talk, linearizable, overdue, without};

/// `server1`.
pub const S1: Address = Address::server(1);
/// `server2`.
pub const S2: Address = Address::server(2);
/// `server3`.
pub const S3: Address = Address::server(3);
/// `server4`.
pub const S4: Address = Address::server(4);
/// `server5`.
pub const S5: Address = Address::server(5);
/// `server6`.
pub const S6: Address = Address::server(6);
/// `client1`.
pub const C1: Address = Address::client(1);
/// `client2`.
pub const C2: Address = Address::client(2);
/// `client3`.
pub const C3: Address = Address::client(3);
/// `client4`.
pub const C4: Address = Address::client(4);
