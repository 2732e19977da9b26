//! Keys and values: any bytes, shown as text where they are text.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The largest number of bytes that are kept in place.
const SHORT: usize = 22;

/// The bytes of a key or a value. Copies share them, but for short ones, which are kept in place: keys are compared all the time, and a
/// store with many of them does not fit into the cache of a processor.
#[derive(Clone)]
pub struct Bytes(Content);

#[derive(Clone)]
enum Content {
    Short { len: u8, bytes: [u8; SHORT] },
    Long(Arc<[u8]>),
}

impl Default for Bytes {
    fn default() -> Self {
        Self(Content::Short { len: 0, bytes: [0; SHORT] })
    }
}

impl Deref for Bytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match &self.0 {
            Content::Short { len, bytes } => &bytes[..usize::from(*len)],
            Content::Long(bytes) => bytes,
        }
    }
}

impl PartialEq for Bytes {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Bytes {}

impl PartialOrd for Bytes {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Bytes {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl Borrow<[u8]> for Bytes {
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl From<&[u8]> for Bytes {
    fn from(bytes: &[u8]) -> Self {
        let mut short = [0; SHORT];
        match (short.get_mut(..bytes.len()), u8::try_from(bytes.len())) {
            (Some(place), Ok(len)) => {
                place.copy_from_slice(bytes);
                Self(Content::Short { len, bytes: short })
            }
            _ => Self(Content::Long(bytes.into())),
        }
    }
}

impl From<Vec<u8>> for Bytes {
    fn from(bytes: Vec<u8>) -> Self {
        bytes.as_slice().into()
    }
}

impl From<&str> for Bytes {
    fn from(text: &str) -> Self {
        text.as_bytes().into()
    }
}

impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match str::from_utf8(self) {
            Ok(text) => text.fmt(f),
            Err(_) => write!(f, "\"{}\"", self.escape_ascii()),
        }
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = serializer.is_human_readable().then_some(&**self);
        match text.and_then(|bytes| str::from_utf8(bytes).ok()) {
            Some(text) => serializer.serialize_str(text),
            None => serializer.serialize_bytes(self),
        }
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct AnyBytes;

        impl<'de> Visitor<'de> for AnyBytes {
            type Value = Bytes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes or text")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(bytes.into())
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Bytes, E> {
                Ok(text.into())
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut bytes: A) -> Result<Bytes, A::Error> {
                let mut all = Vec::new();
                while let Some(byte) = bytes.next_element()? {
                    all.push(byte);
                }
                Ok(all.into())
            }
        }

        if deserializer.is_human_readable() {
            deserializer.deserialize_any(AnyBytes)
        } else {
            deserializer.deserialize_bytes(AnyBytes)
        }
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::{decode, encode};

    use super::*;

    #[test]
    fn short_and_long_bytes_are_the_same_type() {
        let all: Vec<Vec<u8>> = (0..2 * SHORT).map(|len| vec![b'x'; len]).collect();
        for one in &all {
            let bytes = Bytes::from(one.clone());
            assert_eq!(*bytes, one[..]);
            assert_eq!(decode::<Bytes>(&encode(&bytes).unwrap()).as_ref(), Ok(&bytes));
            for other in &all {
                assert_eq!(bytes.cmp(&Bytes::from(other.clone())), one.cmp(other));
            }
        }
    }
}
