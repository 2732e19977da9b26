//! Finds what serde attributes keep out of the bytes of nodes, messages, timers and durable states, for reports.

use framework::sorted::SortedSet;
use framework::testing::{DecodeError, Local, Payload, ignored_fields, reshaped_fields};

use crate::model::state::State;

/// The words by which the text of a report tells a finding about a type from the path of a skipped field.
pub(crate) const UNDECODABLE: &str = "cannot be decoded from its bytes";

/// The size in bytes up to which a value is printed to look for skipped fields.
const PRINTED_MAX: usize = 1 << 16;

/// Skipped fields, as `Server.cache`, and types that cannot be decoded.
#[derive(Default)]
pub struct Unserialized {
    skipped: SortedSet<String>,
    /// A sentence for each type.
    pub undecodable: SortedSet<String>,
    /// The types and variants of the payloads that were printed.
    printed: SortedSet<(&'static str, String)>,
}

impl Unserialized {
    /// Inspects the nodes and messages of a state.
    pub fn of(state: &State) -> Self {
        let mut found = Self::default();
        state.locals.iter().for_each(|local| found.add_local(local));
        state.sent.iter().flatten().for_each(|(_, message)| found.add_payload(message));
        found
    }

    pub(crate) fn add_local(&mut self, local: &Local) {
        let node = &local.node;
        self.add_fields(node.type_name(), ignored_fields(&node.value(), &node.debug()));
        local.durable.iter().for_each(|durable| self.add_payload(durable));
        local.timers.as_slice().iter().for_each(|pending| self.add_payload(&pending.timer));
    }

    pub(crate) fn add_payload(&mut self, payload: &Payload) {
        let name = payload.type_name();
        let is_first = self.printed.insert((name, payload.kind()));
        if (is_first || payload.undecodable().is_some())
            && payload.beyond_bytes().is_some()
            && payload.undecodable().is_some()
        {
            self.add_undecodable(payload);
        } else if is_first && payload.bytes().len() <= PRINTED_MAX {
            self.add_fields(name, ignored_fields(&payload.value(), &format!("{payload:#?}")));
        }
    }

    /// Adds a payload's type if it is known not to decode.
    pub(crate) fn add_undecodable(&mut self, payload: &Payload) {
        let text = |error: &DecodeError| {
            format!("`{}` {UNDECODABLE}; look for {}", payload.type_name(), error.attributes())
        };
        self.undecodable.extend(payload.undecodable().map(text));
    }

    fn add_fields(&mut self, owner: &str, fields: Vec<String>) {
        self.skipped.extend(fields.into_iter().map(|field| format!("{owner}.{field}")));
    }

    pub(crate) fn list(&self) -> Vec<String> {
        let mut all = self.skipped.clone();
        all.extend(self.undecodable.iter().cloned());
        all.to_vec()
    }
}

/// Returns [what is not serialized](Unserialized) in a state.
pub(crate) fn of_state(state: &State) -> Vec<String> {
    Unserialized::of(state).list()
}

/// Describes why a node does not decode from its own bytes.
pub(crate) fn undecodable_node(local: &Local, error: &DecodeError) -> String {
    let (value, debug) = (local.node.value(), local.node.debug());
    let suspects = [ignored_fields(&value, &debug), reshaped_fields(&value, &debug)].concat();
    let place = if suspects.is_empty() { String::new() } else { format!(" in `{}`", suspects.join("`, `")) };
    format!("the node {UNDECODABLE} ({error}); look for {}{place}", error.attributes())
}
