//! The records of a log file.

use framework::Address;
use framework::testing::LabOptions;
use serde::{Deserialize, Serialize};

use crate::change::Change;

/// The first record of a log file. The lab and its options make the node again as it was before its first event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The name of the lab.
    pub lab: String,
    /// The options of its system, for [`Lab::scenario`](framework::testing::Lab::scenario).
    pub options: LabOptions,
    /// The node.
    pub node: Address,
    /// A hash of the program that ran it: equal hashes mean equal code.
    pub program: u64,
    /// The number of the start of the node, from 1. A log file that only continues the one before has the same number, and
    /// begins neither with [`Event::Init`] nor with [`Event::Restart`].
    pub start: u64,
    /// The number of changes of its durable state that the node had saved before, in all its starts.
    pub saved: u64,
    /// The durable state at the beginning of the file; `None` if nothing was persisted yet.
    #[serde(with = "optional_bytes")]
    pub durable: Option<Vec<u8>>,
}

/// Events that a node handled one after the other, and their effect on its durable state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The time at which the node began to handle them, in nanoseconds since 1970. Only the order in which a [replay](crate::replay) tries the
    /// events of different nodes depends on it.
    pub time: u64,
    /// The events, in order. If a handler panicked, its event is the last one of this start.
    pub events: Vec<Event>,
    /// The difference between the durable states before the first and after the last event; `None` if nothing was persisted, or
    /// only the same again.
    pub change: Option<Change>,
}

/// An event of one node, with as much as is needed to let it happen again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// The node starts for the first time.
    Init,
    /// It starts again after a crash or a planned end, with its durable state.
    Restart,
    /// A message of a node of the system arrives; maybe of itself, and maybe not for the first time.
    Deliver {
        /// The sender.
        from: Address,
        /// The [start](Header::start) of the sender in which it was sent.
        start: u64,
        /// Its place among all messages that the sender sent since that start, from 1.
        number: u64,
        /// The number of [changes](Batch::change) of its durable state that the sender had saved in all its starts. A power cut may take
        /// the events after the last of them, but none of these.
        saved: u64,
    },
    /// A message arrives whose sender has no log of it: a client, or a node that sent it before a checkpoint.
    Request {
        /// The client.
        from: Address,
        /// The message.
        #[serde(with = "bytes")]
        message: Vec<u8>,
    },
    /// A timer fires, an option is chosen, or an action happens.
    Fire {
        /// Its place in the node's [queue](framework::testing::TimerQueue), from 0. Disabled actions count too, in the order in which
        /// they were added, because a restarted process does not know its spent budgets.
        place: u32,
    },
}

/// Encodes bytes in one piece, not one by one.
pub(crate) mod bytes {
    use std::fmt;

    use serde::de::{Error, Visitor};
    use serde::{Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        struct Bytes;

        impl Visitor<'_> for Bytes {
            type Value = Vec<u8>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
                Ok(bytes.to_vec())
            }
        }

        deserializer.deserialize_bytes(Bytes)
    }
}

/// As [`bytes`], for bytes that may be missing.
mod optional_bytes {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Wrapped(#[serde(with = "super::bytes")] Vec<u8>);

    pub(super) fn serialize<S: Serializer>(
        bytes: &Option<Vec<u8>>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        bytes.clone().map(Wrapped).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Vec<u8>>, D::Error> {
        Ok(Option::<Wrapped>::deserialize(deserializer)?.map(|Wrapped(bytes)| bytes))
    }
}
