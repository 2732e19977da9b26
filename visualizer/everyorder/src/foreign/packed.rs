//! Messages that have serde but lack `Clone` or `Sync`.

use std::any::type_name;
use std::error::Error;
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::sync::Arc;

use crate::isolation::{Environment, Thread};
use framework::testing::{Value, decode, encode};
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A type that [`Packed`] can hold.
pub trait Body: Debug + Serialize + DeserializeOwned + Send + 'static {}

impl<T: Debug + Serialize + DeserializeOwned + Send + 'static> Body for T {}

/// The bytes of a `T`, as [`Data`](framework::Data). Traces show the `T`.
pub struct Packed<T> {
    bytes: Arc<[u8]>,
    body: PhantomData<fn() -> T>,
}

impl<T: Body> Packed<T> {
    /// Encodes a value.
    ///
    /// # Panics
    ///
    /// When it has no canonical bytes.
    #[track_caller]
    pub fn new(value: &T) -> Self {
        match encode(value) {
            Ok(bytes) => Self { bytes: bytes.into(), body: PhantomData },
            Err(error) => panic!("{error}"),
        }
    }

    /// Decodes a copy of the value.
    ///
    /// # Panics
    ///
    /// When its `Deserialize` does not invert its `Serialize`, as with `#[serde(untagged)]`.
    #[track_caller]
    pub fn unpack(&self) -> T {
        match decode(&self.bytes) {
            Ok(value) => value,
            Err(error) => panic!("{error}"),
        }
    }

    /// Decodes the value for a serializer. A replay compares the [`Value`]s of messages, so a `HashMap` in one must have the same order every
    /// time. That takes a new thread, which is too slow for the serializer with which searches ask for a message's kind.
    fn shown<S: Serializer>(&self) -> Result<T, Box<dyn Error>> {
        if !crate::isolation::IS_ACTIVE || type_name::<S::Ok>() != type_name::<Value>() {
            return Ok(decode(&self.bytes)?);
        }
        let bytes = Arc::clone(&self.bytes);
        Ok(Thread::<()>::spawn(Environment::new(0))?.call(move |_| decode(&bytes))?)
    }
}

impl<T> Clone for Packed<T> {
    fn clone(&self) -> Self {
        Self { bytes: Arc::clone(&self.bytes), body: PhantomData }
    }
}

impl<T: Body> Debug for Packed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match decode::<T>(&self.bytes) {
            Ok(value) => value.fmt(f),
            Err(error) => write!(f, "<{error}>"),
        }
    }
}

impl<T: Body> Serialize for Packed<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            self.shown::<S>().map_err(serde::ser::Error::custom)?.serialize(serializer)
        } else {
            serializer.serialize_bytes(&self.bytes)
        }
    }
}

impl<'de, T: Body> Deserialize<'de> for Packed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = <&[u8]>::deserialize(deserializer)?;
        // They may come from a file.
        decode::<T>(bytes).map_err(de::Error::custom)?;
        Ok(Self { bytes: bytes.into(), body: PhantomData })
    }
}
