//! The items that commit 889adbf7 added, with the types of their fields and the signatures of their functions.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

use everyorder::{Check, Links, Report, Strategy};
use framework::testing::{AnyHistory, AnyNode};
use search::{Faults, Omission};

typed_fields! {
    search::Report { warnings: Vec<String> }
}

variants! {
    Omission { DrawnLiveness }
}

implements! {
    Links: Ord;
}

signatures! {
    Check::strategy: (Check, Strategy, u64) -> Check;
    Check::verbose: (Check) -> Check;
    Faults::max_restarts: (&Faults) -> u16;
    Omission::Links: (Links) -> Omission;
    Omission::UnknownReceiver: (String) -> Omission;
    Report::warnings: (&Report) -> &[String];
}

fn mismatches(history: &dyn AnyHistory, nodes: &[&dyn AnyNode]) -> Vec<String> {
    history.mismatches(nodes)
}
