//! Messages without serde, such as those of protobuf: bytes in a state, a kind and fields in a trace.

use std::fmt;

use framework::testing::Value;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The encoding and the description of a library's messages.
pub trait Codec: Clone + Send + Sync + 'static {
    /// Returns the bytes. Two messages must have equal bytes exactly if they are equal.
    fn encode(&self) -> Vec<u8>;

    /// Inverts [`encode`](Self::encode); `None` for other bytes.
    fn decode(bytes: &[u8]) -> Option<Self>;

    /// Returns the name by which the viewer, the coverage report and guided search group messages.
    fn kind(&self) -> &'static str;

    /// Writes the fields that a trace shows.
    ///
    /// # Errors
    ///
    /// Those of `fields`.
    fn describe<S: SerializeStruct>(&self, fields: &mut S) -> Result<(), S::Error>;
}

/// A [`Codec`] as a [`Foreign::Message`](crate::foreign::Foreign::Message).
#[derive(Clone)]
pub struct Opaque<T>(pub T);

impl<T: Codec> Serialize for Opaque<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_bytes(&self.0.encode());
        }
        // The length is only a hint here, but JSON closes an object of length 0 at once.
        let mut fields = serializer.serialize_struct(self.0.kind(), 1)?;
        self.0.describe(&mut fields)?;
        fields.end()
    }
}

impl<'de, T: Codec> Deserialize<'de> for Opaque<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = <&[u8]>::deserialize(deserializer)?;
        T::decode(bytes).map(Self).ok_or_else(|| de::Error::custom("not a message of the library"))
    }
}

impl<T: Codec> fmt::Debug for Opaque<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Value::of(self))
    }
}
