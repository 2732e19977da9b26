//! The messages of the study: the library's protobuf messages, and the reads of clients.

use everyorder::foreign::Codec;
use protobuf::{Message as _, ProtobufEnum};
use raft::eraftpb as pb;
use serde::ser::SerializeStruct;

use super::storage::Entry;

#[derive(Clone)]
pub enum Message {
    Raft(pb::Message),
    /// A client has seen this index applied at the sender, and now reads at the receiver.
    Read {
        after: u64,
    },
}

impl Codec for Message {
    fn encode(&self) -> Vec<u8> {
        match self {
            Self::Raft(message) => message.write_to_bytes().expect("no field is required"),
            // Protobuf has no field number 0.
            Self::Read { after } => [&[0], &after.to_le_bytes()[..]].concat(),
        }
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0, after @ ..] => Some(Self::Read { after: u64::from_le_bytes(after.try_into().ok()?) }),
            _ => pb::Message::parse_from_bytes(bytes).ok().map(Self::Raft),
        }
    }

    fn kind(&self) -> &'static str {
        match self {
            Self::Raft(message) => message.msg_type.descriptor().name(),
            Self::Read { .. } => "ClientRead",
        }
    }

    /// Leaves out fields with default values, as protobuf does.
    fn describe<S: SerializeStruct>(&self, fields: &mut S) -> Result<(), S::Error> {
        let message = match self {
            Self::Raft(message) => message,
            Self::Read { after } => return fields.serialize_field("after", after),
        };
        let numbers = [
            ("term", message.term),
            ("index", message.index),
            ("log_term", message.log_term),
            ("commit", message.commit),
            ("commit_term", message.commit_term),
            ("reject_hint", message.reject_hint),
            ("request_snapshot", message.request_snapshot),
            ("snapshot_index", message.get_snapshot().get_metadata().index),
        ];
        for (name, number) in numbers.into_iter().filter(|(_, number)| *number != 0) {
            fields.serialize_field(name, &number)?;
        }
        if message.reject {
            fields.serialize_field("reject", &true)?;
        }
        let mut context = &message.context;
        match message.get_entries() {
            [] => {}
            // The entry of a read only carries its context.
            [read]
                if matches!(
                    message.msg_type,
                    pb::MessageType::MsgReadIndex | pb::MessageType::MsgReadIndexResp
                ) =>
            {
                context = &read.data
            }
            entries => fields.serialize_field("entries", &Vec::from_iter(entries.iter().map(Entry::of)))?,
        }
        if context.is_empty() {
            Ok(())
        } else {
            fields.serialize_field("context", &String::from_utf8_lossy(context))
        }
    }
}
