//! The words that processes of a cluster say to each other over a connection.

use std::io::{self, Read, Write};

use framework::Address;
use framework::testing::{Payload, decode, encode_into};
use runner::Action;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::credentials::{PeerCertificates, Secret};
use crate::plan::Plan;
use crate::status::Status;
use crate::witness::Life;

/// The version of this protocol.
const VERSION: u32 = 4;

/// The first bytes on every connection, by which a stranger is recognized.
const MAGIC: [u8; 8] = *b"lab-node";

/// The largest greeting. A stranger cannot make a node reserve more memory.
const HELLO_MAX: u32 = 1 << 20;

/// The largest frame.
const FRAME_MAX: u32 = 1 << 30;

/// The number of bytes before each value, which are its length.
const HEAD: usize = 4;

/// The first word of the side that opens a connection.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Hello {
    magic: [u8; 8],
    version: u32,
    cluster: u64,
    program: u64,
    pub(crate) from: Caller,
    #[serde(skip)]
    pub(super) secret: Secret,
    #[serde(skip)]
    pub(super) certificates: Option<PeerCertificates>,
}

/// The side that opens a connection.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Caller {
    /// A node of the cluster.
    Node { address: Address, life: Life },
    /// A process with these clients, to which messages may come back.
    Clients(Vec<Address>),
    /// The same for the gateway of a node, which is admitted however many clients there are.
    Gateway(Vec<Address>),
}

/// The answer to a greeting.
pub(crate) type Welcome = Result<(), Refusal>;

/// The reason why a connection is refused, as a sentence.
#[derive(Clone, Debug, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum Refusal {
    /// The two sides do not fit together.
    #[error("{0}")]
    Unfit(String),
    /// The caller has lost some of what it had saved, and may not continue.
    #[error("{0}")]
    Forgetful(String),
}

/// A word after the greeting.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Frame {
    /// A message of the lab.
    Message(Letter),
    /// Asks for a [`Frame::Report`].
    Ask,
    /// The state of a node.
    Report(Box<Status>),
    /// Changes the network, or the clock of the node.
    Act(Vec<Action>),
    /// Ends the process of a node.
    Stop,
    /// A question of one gateway to another, or the answer.
    Gateway(Vec<u8>),
    /// Leading bytes of the content of the next [`Frame::Message`].
    Chunk(#[serde(with = "crate::record::bytes")] Vec<u8>),
    /// The id of the cluster as the sender knows it. A node answers with its own.
    ClusterId(u64),
}

/// A message of the lab on its way.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Letter {
    pub(crate) from: Address,
    pub(crate) to: Address,
    /// The start of the sender, the number of the message since, and that of saved changes; see
    /// [`Event::Deliver`](crate::Event::Deliver).
    pub(crate) start: u64,
    pub(crate) number: u64,
    pub(crate) saved: u64,
    /// The epoch of the sender's last checkpoint.
    pub(crate) epoch: u32,
    /// Its content; only bytes after a transport, until the receiver's node has decoded them.
    #[serde(with = "content")]
    pub(crate) message: Payload,
}

/// Encodes the content of a message in one piece.
mod content {
    use framework::testing::Payload;
    use serde::{Deserializer, Serializer};

    use crate::record::bytes;

    pub(super) fn serialize<S: Serializer>(message: &Payload, serializer: S) -> Result<S::Ok, S::Error> {
        bytes::serialize(message.bytes(), serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Payload, D::Error> {
        bytes::deserialize(deserializer).map(Payload::raw)
    }
}

impl Hello {
    pub(crate) fn new(plan: &Plan, from: Caller) -> Self {
        Self {
            magic: MAGIC,
            version: VERSION,
            cluster: plan.identity(),
            program: plan.program,
            from,
            secret: plan.secret,
            certificates: plan.peer_certificates.clone(),
        }
    }

    /// Returns why a greeting does not fit to a node of this plan.
    pub(crate) fn refusal(&self, plan: &Plan, own: Address) -> Option<String> {
        let caller = match &self.from {
            Caller::Node { address, .. } => address.to_string(),
            Caller::Clients(_) | Caller::Gateway(_) => "the client".to_owned(),
        };
        if self.magic != MAGIC || self.version != VERSION {
            Some(format!("{own} runs another version of this tool"))
        } else if !plan.is_named(self.cluster) {
            Some(format!(
                "{own} belongs to another cluster than {caller}; compare the addresses and the options in `cluster.json`"
            ))
        } else if self.program != plan.program {
            Some(format!(
                "{own} and {caller} run different code; stop both, and start them with the same program"
            ))
        } else {
            None
        }
    }
}

/// Writes a value with its length.
pub(crate) fn write<T: Serialize>(out: &mut impl Write, value: &T) -> io::Result<()> {
    let mut bytes = Vec::new();
    add(value, &mut bytes)?;
    out.write_all(&bytes)
}

/// Adds a value with its length to other bytes. If it has more than a gigabyte, they stay as they are.
pub(crate) fn add<T: Serialize>(value: &T, bytes: &mut Vec<u8>) -> io::Result<()> {
    let begin = bytes.len();
    bytes.extend([0; HEAD]);
    encode_into(value, bytes).map_err(io::Error::other)?;
    let Some(len) = u32::try_from(bytes.len() - begin - HEAD).ok().filter(|len| *len <= FRAME_MAX) else {
        bytes.truncate(begin);
        return Err(io::Error::other("a message has more than a gigabyte"));
    };
    bytes[begin..begin + HEAD].copy_from_slice(&len.to_le_bytes());
    Ok(())
}

/// Whether these bytes begin with a whole value, so that [`read`] need not wait for more.
pub(crate) fn is_whole(bytes: &[u8]) -> bool {
    let head = bytes.split_first_chunk::<HEAD>();
    head.is_some_and(|(len, value)| value.len() >= u32::from_le_bytes(*len) as usize)
}

/// Reads a value from a side that has not authenticated yet.
pub(crate) fn read_short<T: DeserializeOwned>(input: &mut impl Read) -> io::Result<T> {
    read_up_to(HELLO_MAX, input)
}

/// Reads a value that [`write`](fn@write) wrote.
pub(crate) fn read<T: DeserializeOwned>(input: &mut impl Read) -> io::Result<T> {
    read_up_to(FRAME_MAX, input)
}

fn read_up_to<T: DeserializeOwned>(max: u32, input: &mut impl Read) -> io::Result<T> {
    let mut len = [0; HEAD];
    input.read_exact(&mut len)?;
    let len = u32::from_le_bytes(len);
    if len > max {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "this is not a node of a lab"));
    }
    let mut bytes = vec![0; len as usize];
    input.read_exact(&mut bytes)?;
    decode(&bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}
