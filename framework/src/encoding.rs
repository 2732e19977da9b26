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
    pub(crate) fn new<T: ?Sized>(cause: &SerializerError<impl Sized, Infallible>) -> Self {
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
    let so_far = std::mem::take(out);
    *out = postcard::serialize_with_flavor(value, Appended(so_far))
        .map_err(|error| EncodeError::new::<T>(&error))?;
    Ok(())
}

/// A vector to which bytes are appended slice by slice. (`postcard::to_extend` appends them one by one.)
struct Appended(Vec<u8>);

/// Most slices are varints of one byte, for which a call of `memcpy` costs more than the copy.
#[inline]
fn append(out: &mut Vec<u8>, data: &[u8]) {
    match data {
        [byte] => out.push(*byte),
        _ => out.extend_from_slice(data),
    }
}

impl Flavor for Appended {
    type Output = Vec<u8>;
    type PushError = Infallible;
    type FinalizeError = Infallible;

    #[inline]
    fn try_extend(&mut self, data: &[u8]) -> Result<(), Infallible> {
        append(&mut self.0, data);
        Ok(())
    }

    #[inline]
    fn try_push(&mut self, data: u8) -> Result<(), Infallible> {
        self.0.push(data);
        Ok(())
    }

    fn finalize(self) -> Result<Vec<u8>, Infallible> {
        Ok(self.0)
    }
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
    match postcard::serialize_with_flavor(value, Chunked { chunk: Vec::with_capacity(32), size, sink }) {
        _ if is_stopped => Ok(None),
        last => last.map(Some).map_err(|error| EncodeError::new::<T>(&error)),
    }
}

/// An output that holds at most `size` bytes.
struct Chunked<'a> {
    chunk: Vec<u8>,
    size: usize,
    sink: Sink<'a>,
}

impl Chunked<'_> {
    #[cold]
    fn overflow(&mut self, mut data: &[u8]) -> Result<(), BufferFull> {
        while let Some((fits, rest @ [_, ..])) = data.split_at_checked(self.size - self.chunk.len()) {
            self.chunk.extend_from_slice(fits);
            if !(self.sink)(&self.chunk) {
                return Err(BufferFull);
            }
            self.chunk.clear();
            data = rest;
        }
        self.chunk.extend_from_slice(data);
        Ok(())
    }
}

impl Flavor for Chunked<'_> {
    type Output = Vec<u8>;
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    #[inline]
    fn try_extend(&mut self, data: &[u8]) -> Result<(), BufferFull> {
        if self.chunk.len() + data.len() > self.size {
            return self.overflow(data);
        }
        append(&mut self.chunk, data);
        Ok(())
    }

    #[inline]
    fn try_push(&mut self, data: u8) -> Result<(), BufferFull> {
        self.try_extend(&[data])
    }

    fn finalize(self) -> Result<Vec<u8>, Infallible> {
        Ok(self.chunk)
    }
}

/// Rebuilds a value from its canonical bytes; all of them must be used.
///
/// # Errors
///
/// When the bytes are not those of a `T`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    let (value, rest) =
        postcard::take_from_bytes(bytes).map_err(|cause| DecodeError::of::<T>(bytes.len(), &cause))?;
    if !rest.is_empty() {
        return Err(DecodeError::new::<T>(bytes.len(), format!("{} bytes are left over", rest.len())));
    }
    Ok(value)
}

/// The name of a type without the path to it: `Server` of `raft::server::Server`.
pub(crate) fn short_type_name<T: ?Sized>() -> &'static str {
    let full = std::any::type_name::<T>();
    let head = full.find('<').map_or(full, |generic| &full[..generic]);
    head.rfind("::").map_or(head, |colons| &head[colons + 2..])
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
