//! The course's code for the Paxos lab: the types that every solution shares, its properties, and its systems.
//!
//! It does not depend on the solution, so an edit does not compile it again. The crate `paxos` re-exports it.

// Students read these beside their own files.
#[path = "../src/inspect.rs"]
pub mod inspect;
#[path = "../src/members.rs"]
pub mod members;

mod design;
pub mod drawn;
mod installed;
mod lab;
pub mod predicates;
pub mod synod;

// These replace the standard macros in the solution, whose profile has no debug assertions.
#[doc(hidden)]
pub use std::{assert as debug_assert, assert_eq as debug_assert_eq, assert_ne as debug_assert_ne};

pub use design::{Design, Reconfigurable, changing_system, system};
pub use inspect::{Inspect, SlotStatus};
pub use installed::{AnyServer, Installable, Installed};
pub use lab::{PaxosLab, summary};
pub use members::{MEMBERS, members};
