//! The interface that tests have to a server. Every solution implements it, whatever its fields are.

use std::collections::BTreeSet;

use clientserver::{AmoCommand, KvCommand, KvStore};
use framework::Address;

/// The state of a slot of the log, as one server knows it.
///
/// Source: DSLabs `PaxosLogSlotStatus`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SlotStatus {
    /// The server has accepted nothing there.
    Empty,
    /// The server has accepted a command there, and does not know whether it is chosen.
    Accepted,
    /// The server knows that its command there is chosen.
    Chosen,
    /// The server has executed the command there, and forgotten it.
    Cleared,
}

/// The questions that tests ask a server.
///
/// Solutions differ in the fields, messages and timers of their servers, so tests never look at these. The answers are functions of
/// the server's fields: cheap, without side effects and without panics.
///
/// The log begins with slot 1. Cleared slots come first; after the last slot that is not empty, all are empty.
///
/// [`leads`](Self::leads) and the questions after it are also those of `cargo lab status`, and of nodes that contain a server, as in lab 4.
///
/// Source: DSLabs' `PaxosServer.status`, `command`, `firstNonCleared` and `lastNonEmpty`.
pub trait Inspect {
    /// Returns what the server knows about a slot.
    fn status(&self, slot: u64) -> SlotStatus;
    /// Returns the command that the server has accepted, or knows to be chosen, in a slot. `None` if the slot is empty or
    /// cleared, or was filled with nothing, so that later slots can be executed.
    fn command(&self, slot: u64) -> Option<&AmoCommand<KvCommand>>;
    /// Returns the first slot that is not cleared; 1 at the beginning.
    fn first_non_cleared(&self) -> u64;
    /// Returns the last slot that is not empty; cleared slots count. 0 at the beginning.
    fn last_non_empty(&self) -> u64;
    /// Returns whether the server leads, as far as it knows: it proposes the commands of clients.
    fn leads(&self) -> bool;
    /// Returns the last slot whose command it has executed; 0 at the beginning.
    fn last_executed(&self) -> u64;
    /// Returns its key-value store, as of [`last_executed`](Self::last_executed).
    fn store(&self) -> &KvStore;
    /// Returns the members that decide about a slot, if the server knows them: those that the store named `alpha` slots earlier. The
    /// answer counts for every slot after [`last_executed`](Self::last_executed) and for that one; a server need not remember earlier
    /// members. `None` until part 3.
    fn members(&self, slot: u64) -> Option<&BTreeSet<Address>> {
        let _ = slot;
        None
    }

    /// Returns the number of the latest ballot that the server knows. Optional: `--max-ballot` and the explanations of failures use it,
    /// and so do the stages that rule out another election.
    fn ballot_number(&self) -> u64 {
        0
    }
}
