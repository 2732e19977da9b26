//! One node of a run: its local and its timers.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Local, Payload, guard};

use crate::operations::Seen;
use crate::timers::{self, Timers};
use crate::world::Parcel;

/// One node of a run.
#[derive(Debug)]
pub(crate) struct Cell {
    pub(crate) address: Address,
    /// `None` while a handler of the node runs.
    pub(crate) local: Option<Local>,
    /// The messages that it has sent.
    pub(crate) sent: BTreeSet<(Address, Payload)>,
    pub(crate) timers: Timers,
    /// The time at which its latest handler began.
    pub(crate) began: u64,
    /// The messages that arrived since it was paused; `None` unless it is.
    pub(crate) paused: Option<Vec<Parcel>>,
    /// The call of persist before which it crashes, in the next handler in which that matters.
    pub(crate) crash_in_handler: Option<usize>,
    pub(crate) fate: Fate,
    pub(crate) seen: Seen,
    /// The number of the last event that changed it, as far as that is looked at.
    pub(crate) version: u64,
    /// The bytes of its local in that version, if they are looked at.
    bytes: Option<Vec<u8>>,
    /// The number that identifies it in choices, independent of when it was added.
    pub(crate) id: u64,
}

/// The role of a node in the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It may crash and restart.
    Normal,
    /// It is a client that a test controls, and does not restart.
    Interactive,
    /// It was removed and does not come back.
    Removed,
    /// Its handler did not return.
    Hung,
}

impl Cell {
    pub(crate) fn new(address: Address, local: Local, now: u64, fate: Fate) -> Self {
        let mut timers = Timers::new(address, now);
        timers.is_interactive = fate == Fate::Interactive;
        Self {
            address,
            local: Some(local),
            sent: BTreeSet::new(),
            timers,
            began: now,
            paused: None,
            crash_in_handler: None,
            fate,
            seen: Seen::default(),
            version: 0,
            bytes: None,
            id: timers::id(address),
        }
    }

    /// Its local. Must not be called while a handler of the node runs.
    pub(crate) fn local(&self) -> &Local {
        self.local.as_ref().expect("no handler of this node is running")
    }

    /// Notes the number of an event that has happened to it, if that has changed it. Returns whether it has. To look at that takes time,
    /// which is worth it only if checks of the whole state follow; otherwise every event counts as a change.
    pub(crate) fn note_change(&mut self, version: u64, is_looked_at: bool) -> bool {
        let encoded = || guard::catch(|| self.local().encode()).ok().and_then(Result::ok);
        let bytes = if is_looked_at { encoded() } else { None };
        let is_changed = bytes.is_none() || bytes != self.bytes;
        if is_changed {
            (self.version, self.bytes) = (version, bytes);
        }
        is_changed
    }
}
