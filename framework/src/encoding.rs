//! Turns values into canonical bytes and back. The identity of a state, durable storage and the network share them.

use std::convert::Infallible;

use postcard::ser_flavors::Flavor;
use postcard::{BufferFull, DeserializerError, SerializerError, UnexpectedEnd};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The reason why a value has no canonical bytes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a `{type_name}` cannot be turned into bytes: {cause}; derive Serialize and Deserialize without `flatten`, `untagged` or `skip_serializing_if`"
)]
pub struct EncodeError {
    type_name: &'static str,
    cause: &'static str,
}

impl EncodeError {
    fn new<T: ?Sized>(cause: &SerializerError<BufferFull, Infallible>) -> Self {
        let cause = match cause {
            SerializerError::SeqLengthUnknown => "the length of a sequence must be known",
            _ => "its `Serialize` has failed",
        };
        Self { type_name: short_type_name::<T>(), cause }
    }
}

/// The reason why bytes are not a value of the requested type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{len} bytes do not decode as a `{type_name}`: {cause}")]
pub struct DecodeError {
    type_name: &'static str,
    len: usize,
    cause: String,
    /// Whether the type asked the format what comes next, which the bytes do not say.
    asks_format: bool,
}

impl DecodeError {
    pub(crate) fn new<T: ?Sized>(len: usize, cause: impl Into<String>) -> Self {
        Self { type_name: short_type_name::<T>(), len, cause: cause.into(), asks_format: false }
    }

    pub(crate) fn left_over(type_name: &'static str, all: &[u8], rest: &[u8]) -> Self {
        let cause = format!("{} bytes are left over", rest.len());
        Self { type_name, len: all.len(), cause, asks_format: false }
    }

    /// Postcard's own messages are only the names of its variants.
    fn of<T: ?Sized>(len: usize, error: &DeserializerError<UnexpectedEnd, Infallible>) -> Self {
        match error {
            DeserializerError::Decode(postcard::DecodeError::Pop(_)) => {
                Self::new::<T>(len, "they end too soon")
            }
            DeserializerError::UnsupportedDeserAny
            | DeserializerError::UnsupportedDeserIdent
            | DeserializerError::UnsupportedDeserIgnoredAny => {
                Self { asks_format: true, ..Self::new::<T>(len, "it needs a self-describing format") }
            }
            _ => Self::new::<T>(len, "they hold an invalid value"),
        }
    }

    /// The serde attributes that have this effect on a value's own bytes.
    pub fn attributes(&self) -> &'static str {
        if self.asks_format {
            "`#[serde(untagged)]`, `#[serde(tag)]` or a dynamic value such as `serde_json::Value`"
        } else {
            "`#[serde(skip_serializing_if)]`, `skip_serializing`, `skip_deserializing`, `tag` or a hand-written `Deserialize`"
        }
    }
}

/// Appends the canonical bytes of `value` to `out`. Equal values of one type have equal bytes, on every machine.
///
/// # Errors
///
/// When the type's `Serialize` does something the format cannot express, such as `#[serde(flatten)]`.
pub fn encode_into<T: Serialize>(value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    let output = Output { bytes: std::mem::take(out), limit: usize::MAX, excess: Excess::Kept(|_| {}) };
    *out = write(value, output)?;
    Ok(())
}

/// The one function that serializes. Each further type of output would compile the encoders of a lab's types again.
#[inline(never)]
fn write<T: Serialize>(value: &T, output: Output<'_>) -> Result<Vec<u8>, EncodeError> {
    postcard::serialize_with_flavor(value, output).map_err(|error| EncodeError::new::<T>(&error))
}

/// As [`encode`], and calls `note` with the number of bytes so far after each write.
pub(crate) fn encode_counting<T: Serialize>(value: &T, note: fn(usize)) -> Result<Vec<u8>, EncodeError> {
    write(value, Output { bytes: Vec::new(), limit: 0, excess: Excess::Kept(note) })
}

/// The canonical bytes of `value`; see [`encode_into`].
///
/// # Errors
///
/// As [`encode_into`].
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, EncodeError> {
    let mut out = Vec::with_capacity(32);
    encode_into(value, &mut out)?;
    Ok(out)
}

/// The consumer of a value's chunks. It returns whether to continue.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(&[u8]) -> bool;

/// See [`Payload::encode_chunks`](crate::testing::Payload::encode_chunks).
pub(crate) fn encode_chunks<T: Serialize>(
    value: &T,
    size: usize,
    sink: Sink<'_>,
) -> Result<Option<Vec<u8>>, EncodeError> {
    let mut is_stopped = false;
    let sink = &mut |chunk: &[u8]| {
        is_stopped = !sink(chunk);
        !is_stopped
    };
    match write(value, Output { bytes: Vec::with_capacity(32), limit: size, excess: Excess::Streamed(sink) })
    {
        _ if is_stopped => Ok(None),
        last => last.map(Some),
    }
}

/// A vector to which bytes are appended slice by slice. (`postcard::to_extend` appends them one by one.)
struct Output<'a> {
    bytes: Vec<u8>,
    limit: usize,
    excess: Excess<'a>,
}

/// The handling of a write that exceeds the limit of an [`Output`].
enum Excess<'a> {
    /// It is appended, and the function learns the new length.
    Kept(fn(usize)),
    /// The sink gets each full chunk.
    Streamed(Sink<'a>),
}

impl Output<'_> {
    #[inline]
    fn has_room(&self, len: usize) -> bool {
        len <= self.bytes.capacity() - self.bytes.len() && self.bytes.len() + len <= self.limit
    }

    #[cold]
    #[inline(never)]
    fn push_without_room(&mut self, byte: u8) -> Result<(), BufferFull> {
        self.extend_without_room(&[byte])
    }

    #[cold]
    #[inline(never)]
    fn extend_without_room(&mut self, mut data: &[u8]) -> Result<(), BufferFull> {
        let sink = match &mut self.excess {
            Excess::Streamed(sink) => sink,
            Excess::Kept(note) => {
                self.bytes.extend_from_slice(data);
                note(self.bytes.len());
                return Ok(());
            }
        };

        while let Some((fits, rest @ [_, ..])) = data.split_at_checked(self.limit - self.bytes.len()) {
            self.bytes.extend_from_slice(fits);
            if !sink(&self.bytes) {
                return Err(BufferFull);
            }
            self.bytes.clear();
            data = rest;
        }
        self.bytes.extend_from_slice(data);
        Ok(())
    }
}

// Inline code is optimized again for each field of a lab's types, so only `try_push`, the most frequent call, is inline.
impl Flavor for Output<'_> {
    type Output = Vec<u8>;
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    fn try_extend(&mut self, data: &[u8]) -> Result<(), BufferFull> {
        if !self.has_room(data.len()) {
            return self.extend_without_room(data);
        }
        self.bytes.extend_from_slice(data);
        Ok(())
    }

    #[inline]
    fn try_push(&mut self, byte: u8) -> Result<(), BufferFull> {
        if self.bytes.len() == self.bytes.capacity() || self.bytes.len() >= self.limit {
            return self.push_without_room(byte);
        }
        self.bytes.push(byte);
        Ok(())
    }

    fn finalize(self) -> Result<Vec<u8>, Infallible> {
        Ok(self.bytes)
    }
}

/// Rebuilds a value from its canonical bytes; all of them must be used.
///
/// # Errors
///
/// When the bytes are not those of a `T`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    let mut rest = bytes;
    let value = decode_next(&mut rest)?;
    if !rest.is_empty() {
        return Err(DecodeError::left_over(short_type_name::<T>(), bytes, rest));
    }
    Ok(value)
}

/// Decodes a value from the start of `bytes`, and leaves the rest there.
#[inline(never)]
pub(crate) fn decode_next<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, DecodeError> {
    let (value, rest) =
        postcard::take_from_bytes(bytes).map_err(|cause| DecodeError::of::<T>(bytes.len(), &cause))?;
    *bytes = rest;
    Ok(value)
}

/// The name of a type without the path to it: `Server` of `raft::server::Server`.
pub(crate) fn short_type_name<T: ?Sized>() -> &'static str {
    without_path(std::any::type_name::<T>())
}

fn without_path(full: &'static str) -> &'static str {
    let head = full.find('<').map_or(full, |generic| &full[..generic]);
    head.rfind(':').map_or(head, |colon| &head[colon + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leftover_bytes_are_an_error() {
        let mut bytes = encode(&7_u32).unwrap();
        assert_eq!(decode::<u32>(&bytes), Ok(7));
        bytes.push(0);
        insta::assert_snapshot!(decode::<u32>(&bytes).unwrap_err(), @"2 bytes do not decode as a `u32`: 1 bytes are left over");
    }
}
