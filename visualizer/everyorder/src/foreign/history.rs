//! The inputs of an object since it started, from which an equal object is made.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::isolation::Environment;
use framework::Address;
use framework::testing::{DecodeError, EncodeError, Payload, decode, encode_into};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::foreign::adapter::{Foreign, Outputs};

/// One input; `P` is a [`Payload`] or its bytes.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Input<P = Payload> {
    Start(Option<P>),
    Message(Address, P),
    Timer(P),
    /// A start with a seed other than 0.
    SeededStart(u32, Option<P>),
    /// A start with any seed at a chosen time.
    Restart(u32, Option<P>, Duration),
}

impl Input {
    /// Gives the input to an object, which only a start may lack.
    pub(crate) fn apply<F: Foreign>(
        &self,
        adapter: &F,
        live: Option<Box<F::Live>>,
        out: &mut Outputs<F>,
    ) -> Box<F::Live> {
        const TYPED: &str = "the nodes of a system share one message and one timer type";
        match *self {
            Self::SeededStart(seed, _) => out.seed = seed,
            Self::Restart(seed, _, time) => (out.seed, out.restart_time) = (seed, Some(time)),
            _ => {}
        }
        crate::isolation::note_progress();
        match (self, live) {
            (Self::Start(disk) | Self::SeededStart(_, disk) | Self::Restart(_, disk, _), _) => {
                let disk = disk.as_ref().map(|disk| {
                    // A clone would keep the hash keys of the thread that decoded it.
                    let decoded = Environment::current().and_then(|_| decode(disk.bytes()).ok());
                    decoded.unwrap_or_else(|| disk.to().expect("the node persisted a `Disk`"))
                });
                Box::new(adapter.start(disk, out))
            }
            (Self::Message(from, message), Some(mut live)) => {
                adapter.on_message(&mut live, *from, message.get().expect(TYPED), out);
                live
            }
            (Self::Timer(timer), Some(mut live)) => {
                adapter.on_timer(&mut live, timer.get().expect(TYPED), out);
                live
            }
            (_, None) => panic!("a foreign node got an input before it started"),
        }
    }

    pub(crate) fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let bytes = match self {
            Self::Start(disk) => Input::Start(disk.as_ref().map(Payload::bytes)),
            Self::Message(from, message) => Input::Message(*from, message.bytes()),
            Self::Timer(timer) => Input::Timer(timer.bytes()),
            Self::SeededStart(seed, disk) => Input::SeededStart(*seed, disk.as_ref().map(Payload::bytes)),
            Self::Restart(seed, disk, time) => {
                Input::Restart(*seed, disk.as_ref().map(Payload::bytes), *time)
            }
        };
        encode_into(&bytes, out)
    }

    pub(crate) fn decode<F: Foreign>(input: Input<Vec<u8>>) -> Result<Self, DecodeError> {
        let decoded = |disk: Option<Vec<u8>>| disk.as_deref().map(payload::<F::Disk>).transpose();
        Ok(match input {
            Input::Start(disk) => Self::Start(decoded(disk)?),
            Input::SeededStart(seed, disk) => Self::SeededStart(seed, decoded(disk)?),
            Input::Restart(seed, disk, time) => Self::Restart(seed, decoded(disk)?, time),
            Input::Message(from, message) => Self::Message(from, payload::<F::Message>(&message)?),
            Input::Timer(timer) => Self::Timer(payload::<F::Timer>(&timer)?),
        })
    }

    /// Returns the bytes of the disk, the message or the timer.
    pub(crate) fn content(&self) -> &[u8] {
        match self {
            Self::Start(disk) | Self::SeededStart(_, disk) | Self::Restart(_, disk, _) => {
                disk.as_ref().map_or(&[], Payload::bytes)
            }
            Self::Message(_, payload) | Self::Timer(payload) => payload.bytes(),
        }
    }

    pub(crate) fn digest(&self, seed: u64) -> u64 {
        let mut bytes = Vec::with_capacity(self.content().len() + 24);
        self.encode_into(&mut bytes).expect("addresses and bytes can be encoded");
        xxh3_64_with_seed(&bytes, seed)
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start(None) => f.write_str("start"),
            Self::Start(Some(disk)) => write!(f, "start from {disk:?}"),
            Self::SeededStart(seed, disk) => write!(f, "{} with seed {seed}", Self::Start(disk.clone())),
            Self::Restart(seed, disk, time) => {
                write!(f, "{} at {time:?}", Self::SeededStart(*seed, disk.clone()))
            }
            Self::Message(from, message) => write!(f, "{message:?} from {from}"),
            Self::Timer(timer) => write!(f, "{timer:?}"),
        }
    }
}

pub(crate) fn payload<T: framework::Data>(bytes: &[u8]) -> Result<Payload, DecodeError> {
    decode::<T>(bytes).map(Payload::late)
}

/// Returns the error for bytes from which no object can be made. Only decoding creates such errors.
pub(crate) fn not_a_history(bytes: &[u8]) -> DecodeError {
    enum HistoryOfThisNode {}
    impl<'de> Deserialize<'de> for HistoryOfThisNode {
        fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
            Err(D::Error::custom("not a history of this node"))
        }
    }
    let Err(error) = decode::<HistoryOfThisNode>(bytes);
    error
}

/// A list of inputs that shares its prefixes with others.
pub(crate) struct History {
    before: Option<Arc<History>>,
    pub(crate) input: Input,
    pub(crate) len: usize,
    /// A hash of all inputs.
    pub(crate) digest: u64,
    /// A hash of the node's identity after the last input.
    pub(crate) identity: u128,
}

impl History {
    pub(crate) fn new(before: Option<&Arc<Self>>, input: Input, identity: u128) -> Arc<Self> {
        let (len, seed) = before.map_or((0, 0), |before| (before.len, before.digest));
        Arc::new(Self { before: before.cloned(), len: len + 1, digest: input.digest(seed), input, identity })
    }

    /// Returns this history and its prefixes, longest first.
    pub(crate) fn prefixes(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |history| history.before.as_deref())
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut inputs: Vec<String> = self.prefixes().map(|step| step.input.to_string()).collect();
        inputs.reverse();
        f.write_str(&inputs.join("; "))
    }
}

impl Drop for History {
    fn drop(&mut self) {
        // Dropping a long history recursively would overflow the stack.
        let mut next = self.before.take();
        while let Some(mut unshared) = next.and_then(Arc::into_inner) {
            next = unshared.before.take();
        }
    }
}
