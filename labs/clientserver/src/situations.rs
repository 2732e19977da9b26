//! The words for situations that later labs share.

use std::collections::BTreeSet;

use framework::testing::{Event, Observation};

use crate::KvCommand;

/// Notes the request of a client, if the event delivers one. Returns whether it is a read.
pub fn observe_request(observation: &mut Observation<'_>) -> bool {
    let command = observation.requester.and_then(|client| client.command(client.result_count()));
    let is_read = matches!(command, Some(KvCommand::Get { .. }));
    observation.occurs("gets a read", is_read).occurs("gets a write", command.is_some() && !is_read);
    is_read
}

/// Returns whether the name of the delivered message suggests a snapshot. The log alone would look the same after many entries.
pub fn delivers_snapshot(observation: &Observation<'_>) -> bool {
    matches!(observation.event, Event::Deliver(envelope) if envelope.message.kind().contains("Snapshot"))
}

/// The relation between the old and the new members of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// All stay.
    Growth,
    /// None joins.
    Shrinking,
    /// Some stay, some leave and some join.
    Exchange,
    /// None stays.
    Replacement,
}

impl MemberChange {
    /// Returns the kind of a change.
    pub fn of<T: Ord>(old: &BTreeSet<T>, new: &BTreeSet<T>) -> Self {
        if old.is_subset(new) {
            Self::Growth
        } else if new.is_subset(old) {
            Self::Shrinking
        } else if old.is_disjoint(new) {
            Self::Replacement
        } else {
            Self::Exchange
        }
    }

    /// Returns the circumstance of a server during such a change.
    pub fn circumstance(self) -> &'static str {
        match self {
            Self::Growth => "while the group grows",
            Self::Shrinking => "while the group shrinks",
            Self::Exchange => "while members are exchanged",
            Self::Replacement => "while the group is replaced",
        }
    }
}
