//! Type-erased messages, timers and durable values, with their canonical bytes.

use std::any::{Any, TypeId};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use crate::encoding::{self, DecodeError, EncodeError, Sink};
use crate::model::guard;
use crate::node::Data;
use crate::part::{DurableEncoder, DurablePiece};
use crate::value::{self, Value};

/// The size up to which a message is encoded when it is sent. It bounds the time that sending takes.
const EAGER_MAX: usize = 4 << 20;

/// The size of the largest message in the model. Copying and comparing a larger one takes so long that its handler would seem to hang.
const MESSAGE_MAX: usize = 64 << 20;

/// A message, timer or durable value of some lab, behind one type.
///
/// Cheap to clone. Two payloads are equal if their types and canonical bytes are equal. The `PartialEq` of the value's
/// type is never called, because a wrong one would hide states from the search. Where a serde attribute gives different values the
/// same bytes, their `Debug` texts tell them apart.
#[derive(Clone)]
pub struct Payload(Arc<dyn AnyPayload>);

trait AnyPayload: Send + Sync {
    fn encoded(&self) -> Result<&[u8], EncodeError>;
    fn is_encoded(&self) -> bool;
    /// Encodes the value unless it has more than `max` bytes, and returns whether it fits.
    fn encode_within(&self, max: usize) -> Result<bool, EncodeError>;
    fn encode_chunks(&self, size: usize, sink: Sink<'_>) -> Result<Option<Vec<u8>>, EncodeError>;
    fn encode_durable(&self, encoder: &mut DurableEncoder) -> Result<Vec<DurablePiece>, EncodeError>;
    fn like(&self, bytes: &[u8]) -> Result<Payload, DecodeError>;
    fn copied(&self) -> Result<Payload, DecodeError>;
    fn cloned(&self) -> Payload;
    fn residue(&self) -> Option<&ResidueCell>;
    fn any(&self) -> &dyn Any;
    fn type_name(&self) -> &'static str;
    fn kind(&self) -> &'static str {
        self.type_name()
    }
    fn value(&self) -> Value;
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// The identity of a value beyond its bytes, if they do not decode to it.
#[derive(Debug)]
struct Residue {
    debug: String,
    /// `None` if they decode to another value: serde skips a field.
    undecodable: Option<DecodeError>,
}

/// Filled on demand, because that takes a decoding, and values with different bytes never need it.
type ResidueCell = OnceLock<Option<Box<Residue>>>;

/// A value with its bytes, once somebody has asked for them.
struct Typed<T> {
    bytes: OnceLock<Box<[u8]>>,
    residue: ResidueCell,
    value: T,
}

impl<T: Data> AnyPayload for Typed<T> {
    fn encoded(&self) -> Result<&[u8], EncodeError> {
        if let Some(bytes) = self.bytes.get() {
            return Ok(bytes);
        }
        let bytes = encoding::encode(&self.value)?;
        Ok(self.bytes.get_or_init(|| bytes.into_boxed_slice()))
    }
    fn is_encoded(&self) -> bool {
        self.bytes.get().is_some()
    }
    fn encode_within(&self, max: usize) -> Result<bool, EncodeError> {
        if let Some(bytes) = self.bytes.get() {
            return Ok(bytes.len() <= max);
        }
        let Some(bytes) = self.encode_chunks(max, &mut |_| false)? else { return Ok(false) };
        self.bytes.get_or_init(|| bytes.into_boxed_slice());
        Ok(true)
    }
    fn encode_chunks(&self, size: usize, sink: Sink<'_>) -> Result<Option<Vec<u8>>, EncodeError> {
        encoding::encode_chunks(&self.value, size, sink)
    }
    fn encode_durable(&self, encoder: &mut DurableEncoder) -> Result<Vec<DurablePiece>, EncodeError> {
        encoder.encode_value(&self.value)
    }
    fn like(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        Payload::decoded::<T>(bytes)
    }
    fn copied(&self) -> Result<Payload, DecodeError> {
        let error = |error: EncodeError| DecodeError::new::<T>(0, error.to_string());
        let value: T = encoding::decode(self.encoded().map_err(error)?)?;
        Payload::new(value).map(Payload::without_residue).map_err(error)
    }
    fn cloned(&self) -> Payload {
        Payload::late(self.value.clone())
    }
    fn residue(&self) -> Option<&ResidueCell> {
        Some(&self.residue)
    }
    fn any(&self) -> &dyn Any {
        &self.value
    }
    fn type_name(&self) -> &'static str {
        encoding::short_type_name::<T>()
    }
    fn kind(&self) -> &'static str {
        value::kind(&self.value).unwrap_or_else(|| self.type_name())
    }
    fn value(&self) -> Value {
        Value::of(&self.value)
    }
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

/// A value of which only the bytes are known.
struct Encoded(Box<[u8]>);

impl AnyPayload for Encoded {
    fn encoded(&self) -> Result<&[u8], EncodeError> {
        Ok(&self.0)
    }
    fn is_encoded(&self) -> bool {
        true
    }
    fn encode_within(&self, max: usize) -> Result<bool, EncodeError> {
        Ok(self.0.len() <= max)
    }
    fn encode_chunks(&self, size: usize, sink: Sink<'_>) -> Result<Option<Vec<u8>>, EncodeError> {
        let mut chunks = self.0.chunks(size);
        let last = chunks.next_back().unwrap_or_default();
        Ok(chunks.all(sink).then(|| last.to_vec()))
    }
    fn encode_durable(&self, _: &mut DurableEncoder) -> Result<Vec<DurablePiece>, EncodeError> {
        Ok(vec![DurablePiece::New(self.0.to_vec())])
    }
    fn like(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        Ok(Payload::raw(bytes))
    }
    fn copied(&self) -> Result<Payload, DecodeError> {
        Err(DecodeError::new::<Self>(self.0.len(), "only its reader knows its type"))
    }
    fn cloned(&self) -> Payload {
        Payload::raw(self.0.clone())
    }
    fn residue(&self) -> Option<&ResidueCell> {
        None
    }
    fn any(&self) -> &dyn Any {
        &self.0
    }
    fn type_name(&self) -> &'static str {
        "bytes"
    }
    fn value(&self) -> Value {
        Value::of(&self.0)
    }
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl Payload {
    /// Wraps the canonical bytes of a value whose type only its reader knows, such as a durable state on a disk.
    pub fn raw(bytes: impl Into<Box<[u8]>>) -> Self {
        Self(Arc::new(Encoded(bytes.into())))
    }

    /// Rebuilds a value from its canonical bytes.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of a `T`.
    pub(crate) fn decoded<T: Data>(bytes: &[u8]) -> Result<Self, DecodeError> {
        let value: T = encoding::decode(bytes)?;
        Ok(Self::typed(bytes.into(), value).without_residue())
    }

    /// Wraps a value.
    ///
    /// # Errors
    ///
    /// When the value has no canonical bytes ([`encoding::encode_into`]).
    pub fn new<T: Data>(value: T) -> Result<Self, EncodeError> {
        Ok(Self::typed(encoding::encode(&value)?.into_boxed_slice(), value))
    }

    /// Encodes the value, unless it has more than [`EAGER_MAX`] bytes.
    pub(crate) fn encode_unless_large(&self) -> Result<(), EncodeError> {
        self.0.encode_within(EAGER_MAX).map(drop)
    }

    /// Encodes a message that a handler sends in the model.
    ///
    /// # Panics
    ///
    /// Panics with a [refusal](guard::OVERSIZED) when it has more than [`MESSAGE_MAX`] bytes.
    pub(crate) fn encode_message(&self) -> Result<(), EncodeError> {
        if !self.0.encode_within(MESSAGE_MAX)? {
            guard::resume(guard::Panic { text: guard::OVERSIZED.to_owned() });
        }
        Ok(())
    }

    fn typed<T: Data>(bytes: Box<[u8]>, value: T) -> Self {
        Self(Arc::new(Typed { bytes: OnceLock::from(bytes), residue: OnceLock::new(), value }))
    }

    /// Wraps a value without encoding it. A node persists its whole state in almost every handler, and a deployment needs
    /// the bytes only once for many of them.
    pub fn late<T: Data>(value: T) -> Self {
        Self(Arc::new(Typed { bytes: OnceLock::new(), residue: OnceLock::new(), value }))
    }

    pub(crate) fn value_type(&self) -> TypeId {
        self.0.any().type_id()
    }

    /// The value, if it is a `T`.
    pub fn get<T: Data>(&self) -> Option<&T> {
        self.0.any().downcast_ref()
    }

    /// The value as a `T`, decoded from the bytes if the payload was made from another type with the same bytes.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of a `T`.
    pub fn to<T: Data>(&self) -> Result<T, DecodeError> {
        self.get::<T>().map_or_else(|| encoding::decode(self.bytes()), |value| Ok(value.clone()))
    }

    /// A value of the same type as this one, from its canonical bytes. [Raw](Self::raw) bytes stay raw.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of such a value.
    pub fn like(&self, bytes: &[u8]) -> Result<Self, DecodeError> {
        self.0.like(bytes)
    }

    /// A copy made by decoding the bytes, and encoded again.
    pub(crate) fn copied(&self) -> Result<Self, DecodeError> {
        self.0.copied()
    }

    /// Notes that the value was decoded, so its bytes identify it.
    fn without_residue(self) -> Self {
        if let Some(cell) = self.0.residue() {
            cell.get_or_init(|| None);
        }
        self
    }

    /// The value as it comes off a wire or a disk: decoded from its bytes. One that cannot be decoded stays as it is.
    ///
    /// # Errors
    ///
    /// As [`encoded`](Self::encoded).
    pub fn through_bytes(self) -> Result<Self, EncodeError> {
        self.encoded()?;
        if self.0.residue().is_none_or(|cell| cell.get().is_some_and(Option::is_none))
            || self.undecodable().is_some()
        {
            return Ok(self);
        }
        Ok(self.decode().unwrap_or_else(|_| {
            // A copy, because the bytes of a node that shares this durable state must not change.
            let copy = self.0.cloned();
            copy.residue();
            copy
        }))
    }

    fn decode(&self) -> Result<Self, DecodeError> {
        let bytes = self.bytes();
        guard::catch(|| self.like(bytes))
            .unwrap_or_else(|panic| Err(DecodeError::new::<Self>(bytes.len(), panic.text)))
    }

    fn residue(&self) -> Option<&Residue> {
        let debug = |payload: &Self| guard::catch(|| format!("{payload:?}")).unwrap_or_default();
        let find = || {
            let (decoded, own) = (self.decode(), debug(self));
            let is_exact = decoded.as_ref().is_ok_and(|decoded| debug(decoded) == own);
            (!is_exact).then(|| Box::new(Residue { debug: own, undecodable: decoded.err() }))
        };
        self.0.residue()?.get_or_init(find).as_deref()
    }

    /// The text that tells the value from others with the same [bytes](Self::bytes); `None` if these decode to it.
    pub fn beyond_bytes(&self) -> Option<&str> {
        self.residue().map(|residue| residue.debug.as_str())
    }

    /// The reason why the value does not decode from its own bytes, if that has been tried. A
    /// [step](crate::model::Local::apply) tries it for what it sends and persists.
    pub fn undecodable(&self) -> Option<&DecodeError> {
        self.0.residue()?.get()?.as_ref()?.undecodable.as_ref()
    }

    /// The canonical bytes.
    ///
    /// # Panics
    ///
    /// Panics when the value has none, which [`encoded`](Self::encoded) reports. Only a value that was wrapped by
    /// [`late`](Self::late) may have none; [`Local::handle`](crate::testing::Local::handle) checks what is persisted.
    pub fn bytes(&self) -> &[u8] {
        match self.encoded() {
            Ok(bytes) => bytes,
            Err(error) => panic!("{error}"),
        }
    }

    /// The canonical bytes, or the reason why the value has none.
    ///
    /// # Errors
    ///
    /// When the value was wrapped by [`late`](Self::late) and has no canonical bytes.
    pub fn encoded(&self) -> Result<&[u8], EncodeError> {
        self.0.encoded()
    }

    /// Whether the canonical bytes are already known.
    pub fn is_encoded(&self) -> bool {
        self.0.is_encoded()
    }

    /// Streams the canonical bytes in chunks of `size`, without keeping them. `sink` gets every chunk but the last, which is
    /// returned. If `sink` returns false, encoding stops and the result is `None`.
    ///
    /// # Errors
    ///
    /// As [`encoded`](Self::encoded).
    ///
    /// # Panics
    ///
    /// Panics when `size` is 0.
    pub fn encode_chunks(
        &self,
        size: usize,
        mut sink: impl FnMut(&[u8]) -> bool,
    ) -> Result<Option<Vec<u8>>, EncodeError> {
        assert!(size > 0, "a chunk needs at least one byte");
        self.0.encode_chunks(size, &mut sink)
    }

    pub(crate) fn encode_durable(
        &self,
        encoder: &mut DurableEncoder,
    ) -> Result<Vec<DurablePiece>, EncodeError> {
        self.0.encode_durable(encoder)
    }

    /// The name of the value's type, without its path.
    pub fn type_name(&self) -> &'static str {
        self.0.type_name()
    }

    /// The value as a tree of named fields, for people and files.
    pub fn value(&self) -> Value {
        self.0.value()
    }

    /// The name by which reports call the value: the innermost variant of an enum (`AppendEntries`, also within `Server {
    /// term, rpc: AppendEntries { .. } }` and within a struct that has no other enum), else the type. What counts as a wrapper is decided in `value/kind.rs`.
    pub fn kind(&self) -> String {
        self.0.kind().to_owned()
    }
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.debug(f)
    }
}

impl PartialEq for Payload {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
            || (self.bytes() == other.bytes()
                && self.value_type() == other.value_type()
                && self.beyond_bytes() == other.beyond_bytes())
    }
}

impl Eq for Payload {}

impl PartialOrd for Payload {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Payload {
    fn cmp(&self, other: &Self) -> Ordering {
        if Arc::ptr_eq(&self.0, &other.0) {
            return Ordering::Equal;
        }
        self.bytes()
            .cmp(other.bytes())
            .then_with(|| self.value_type().cmp(&other.value_type()))
            .then_with(|| self.beyond_bytes().cmp(&other.beyond_bytes()))
    }
}

impl Hash for Payload {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.bytes().hash(state);
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Clone, Debug, Serialize, Deserialize)]
    enum Message {
        Ping(String),
        Pong { number: u32 },
        Done,
    }

    #[test]
    fn the_kind_is_the_variant_or_the_type() {
        let kind = |message| Payload::new(message).unwrap().kind();
        assert_eq!(kind(Message::Ping("x".into())), "Ping");
        assert_eq!(kind(Message::Pong { number: 1 }), "Pong");
        assert_eq!(kind(Message::Done), "Done");
        assert_eq!(Payload::new((1, 2)).unwrap().kind(), "(i32, i32)");
        let Message::Pong { number } = Payload::new(Message::Pong { number: 1 }).unwrap().to().unwrap()
        else {
            panic!("the value comes back as it was");
        };
        assert_eq!(number, 1);
    }

    #[test]
    fn a_value_of_an_unknown_type_is_decoded_by_its_reader() {
        let saved = Payload::raw(Payload::new((7_u32, true)).unwrap().bytes());
        assert_eq!(saved.to::<(u32, bool)>(), Ok((7, true)));
        assert_eq!(format!("{saved:?}"), "2 bytes");
        saved.to::<String>().unwrap_err();
    }

    #[test]
    fn chunks_of_any_size_are_the_canonical_bytes() {
        let typed = Payload::late((true, "some text".to_owned(), u32::MAX));
        for payload in [&typed, &Payload::raw(typed.bytes())] {
            for size in 1..20 {
                let mut chunks = Vec::new();
                let last = payload.encode_chunks(size, |chunk| {
                    chunks.push(chunk.to_vec());
                    true
                });
                chunks.extend(last.unwrap());
                assert_eq!(chunks, Vec::from_iter(typed.bytes().chunks(size)));
                assert_eq!(payload.encode_chunks(size, |_| false).unwrap().is_some(), chunks.len() == 1);
            }
        }
    }

    #[test]
    fn equal_bytes_of_different_types_are_different() {
        assert_ne!(Payload::new(1_u8).unwrap(), Payload::new(true).unwrap());
        assert_eq!(Payload::new(1_u8).unwrap(), Payload::new(1_u8).unwrap());
    }
}
