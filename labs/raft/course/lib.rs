//! The course's code for the Raft lab: the types that every solution shares, its properties, and its systems.
//!
//! It does not depend on the solution, so an edit does not compile it again. The crate `raft` re-exports it.

// Students read these beside their own files.
#[path = "../src/admin.rs"]
pub mod admin;
#[path = "../src/configuration.rs"]
pub mod configuration;
#[path = "../src/inspect.rs"]
pub mod inspect;
#[path = "../src/options.rs"]
pub mod options;

pub mod design;
pub mod drawn;
mod installed;
mod lab;
pub mod predicates;
mod preset;
#[doc(hidden)]
pub mod small;

use framework::Drift;

// These replace the standard macros in the solution, whose profile has no debug assertions.
#[doc(hidden)]
pub use std::{assert as debug_assert, assert_eq as debug_assert_eq, assert_ne as debug_assert_ne};

pub use admin::{AdminCommand, AdminParser, AdminReply, AdminRequest, AdminResponse, AdminWorkload};
pub use configuration::Configuration;
pub use design::{Design, Reconfigurable, Timeouts, add_servers, server_addresses, system};
pub use inspect::{EntryKind, EntryView, Inspect, Role, SnapshotView};
pub use installed::{AnyServer, Installed, InstalledLeases, InstalledNodes};
pub use lab::{RaftLab, summary};
pub use options::Options;

/// The bound on clock drift in part 9: while one second passes, a server's clock advances by 0.9 to 1.1 seconds.
pub const CLOCK_DRIFT: Drift = Drift::percent(10);
