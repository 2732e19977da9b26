//! Names the nodes of a system: `server1`, `client2`, `viewserver`.

use std::cell::{Cell, RefCell};
use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::encoding::DecodeError;

/// The longest label an address may have, in bytes.
const LABEL_MAX: usize = 14;

/// The name of a node: a label and, for most, a number (`server1`).
///
/// Addresses are `Copy`, are ordered by label and then by number (so `server2 < server10`), print as one word and
/// parse from it. They serialize as that word, so a trace file shows `"server1"`.
///
/// ```
/// use framework::Address;
/// assert_eq!(Address::server(1).to_string(), "server1");
/// assert_eq!("client2".parse(), Ok(Address::client(2)));
/// assert!(Address::server(2) < Address::server(10));
/// ```
///
/// Source: DSLabs `Address`. Sub-addresses are not needed: an embedded node shares its host's address
/// ([`Context::embed`](crate::Context::embed)).
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Address {
    label: [u8; LABEL_MAX],
    number: Option<u16>,
}

impl Address {
    /// The address `server{number}`.
    pub const fn server(number: u16) -> Self {
        Self::numbered("server", number)
    }

    /// The address `client{number}`.
    pub const fn client(number: u16) -> Self {
        Self::numbered("client", number)
    }

    /// An address with a label of its own and a number.
    ///
    /// # Panics
    ///
    /// Panics unless the label is 1 to 14 ASCII letters, `-` or `_`.
    #[track_caller]
    pub const fn numbered(label: &str, number: u16) -> Self {
        Self { label: label_bytes(label), number: Some(number) }
    }

    /// An address that is only a label, such as `viewserver`.
    ///
    /// # Panics
    ///
    /// Panics unless the label is 1 to 14 ASCII letters, `-` or `_`.
    #[track_caller]
    pub const fn named(label: &str) -> Self {
        Self { label: label_bytes(label), number: None }
    }

    /// The label without the number: `server` of `server1`.
    pub fn label(&self) -> &str {
        let len = self.label.iter().position(|byte| *byte == 0).unwrap_or(LABEL_MAX);
        std::str::from_utf8(&self.label[..len]).expect("labels are ASCII by construction")
    }

    /// The number, if the address has one: `1` of `server1`.
    pub const fn number(&self) -> Option<u16> {
        self.number
    }

    /// The label as a little-endian integer, which is compared and encoded in registers.
    #[inline]
    fn label_bits(&self) -> u128 {
        let (Some(low), Some(high)) = (self.label.first_chunk(), self.label.last_chunk()) else {
            unreachable!()
        };
        u128::from(u64::from_le_bytes(*low)) | u128::from(u64::from_le_bytes(*high)) << (8 * (LABEL_MAX - 8))
    }

    /// Writes the canonical bytes to the start of `out`, and returns them.
    fn encode<'o>(&self, out: &'o mut [u8; LABEL_MAX + 3]) -> &'o [u8] {
        let mut bits = self.label_bits();
        // All bytes after the label are zero.
        let mut len = 16 - bits.leading_zeros() as usize / 8;
        if let Some(number) = self.number {
            bits |= u128::from(number) << (8 * (len + 1));
            out[16] = number.to_le_bytes()[1];
            len += 3;
        }
        out[..16].copy_from_slice(&bits.to_le_bytes());
        &out[..len]
    }
}

impl Ord for Address {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.label_bits().swap_bytes(), self.number).cmp(&(other.label_bits().swap_bytes(), other.number))
    }
}

impl PartialOrd for Address {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

const fn is_label_byte(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || byte == b'-' || byte == b'_'
}

#[track_caller]
const fn label_bytes(label: &str) -> [u8; LABEL_MAX] {
    let bytes = label.as_bytes();
    assert!(!bytes.is_empty() && bytes.len() <= LABEL_MAX, "an address label has 1 to 14 characters");
    let mut out = [0; LABEL_MAX];
    let mut i = 0;
    while i < bytes.len() {
        assert!(
            is_label_byte(bytes[i]),
            "an address label is made of ASCII letters, `-` and `_`; give a number with `Address::numbered`"
        );
        out[i] = bytes[i];
        i += 1;
    }
    out
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number {
            None => f.pad(self.label()),
            Some(number) if f.width().is_none() => write!(f, "{}{number}", self.label()),
            Some(number) => f.pad(&format!("{}{number}", self.label())),
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The reason why a word is not an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{word}` is not an address: expected a label of 1 to 14 letters and an optional number up to 65535, such as `server1`"
)]
pub struct ParseAddressError {
    word: String,
}

impl FromStr for Address {
    type Err = ParseAddressError;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        let error = || ParseAddressError { word: word.to_owned() };
        let digits = word.bytes().rev().take_while(u8::is_ascii_digit).count();
        let (label, number) = word.split_at(word.len() - digits);
        if label.is_empty() || label.len() > LABEL_MAX || !label.bytes().all(is_label_byte) {
            return Err(error());
        }
        if number.len() > 1 && number.starts_with('0') {
            return Err(error());
        }
        let number = match number {
            "" => None,
            digits => Some(digits.parse().map_err(|_| error())?),
        };
        Ok(Self { label: label_bytes(label), number })
    }
}

/// The name under which an address appears to a serializer, by which [`Value`](crate::testing::Value) knows it.
pub(crate) const SERDE_NAME: &str = "Address";

/// In bytes an address is its label, then, if it has a number, a zero and the number. No text is made or parsed: an
/// address is encoded for every message and every field with an address in it.
impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.serialize_newtype_struct(SERDE_NAME, &self.to_string());
        }
        serializer.serialize_bytes(self.encode(&mut [0; LABEL_MAX + 3]))
    }
}

thread_local! {
    /// Whether this thread replaces the addresses that it decodes.
    static REPLACING: Cell<bool> = const { Cell::new(false) };
    /// The next addresses, the last one first, each with the one that takes its place.
    static REPLACEMENTS: RefCell<Vec<(Address, Address)>> = const { RefCell::new(Vec::new()) };
}

/// The time in which addresses are replaced. It ends even if a `Deserialize` panics.
struct Replacing;

impl Drop for Replacing {
    fn drop(&mut self) {
        REPLACING.set(false);
    }
}

/// Decodes something that has the first address of each of these pairs, in this order, with the second in its place.
/// Anything else is an error.
pub(crate) fn replacing<T>(
    mut replacements: Vec<(Address, Address)>,
    decode: impl FnOnce() -> Result<T, DecodeError>,
) -> Result<T, DecodeError> {
    replacements.reverse();
    REPLACEMENTS.set(replacements);
    REPLACING.set(true);
    let decoded = {
        let _until_dropped = Replacing;
        decode()?
    };
    if REPLACEMENTS.with_borrow(Vec::is_empty) {
        Ok(decoded)
    } else {
        Err(DecodeError::new::<T>(0, "it has fewer addresses in its bytes than in its fields"))
    }
}

/// The address that takes the place of one that was just decoded; `None` if another one was expected.
fn replacement(address: Address) -> Option<Address> {
    if !REPLACING.get() {
        return Some(address);
    }
    let (old, new) = REPLACEMENTS.with_borrow_mut(Vec::pop)?;
    (old == address).then_some(new)
}

/// The address that [`Serialize`] wrote as these bytes. A search decodes nodes all the time, and they are full of addresses.
fn from_bytes(bytes: &[u8]) -> Option<Address> {
    let mut label = [0; LABEL_MAX];
    let mut len = 0;
    while len < bytes.len() && is_label_byte(bytes[len]) {
        *label.get_mut(len)? = bytes[len];
        len += 1;
    }
    let number = match bytes[len..] {
        [] => None,
        [0, low, high] => Some(u16::from_le_bytes([low, high])),
        _ => return None,
    };
    (len > 0).then_some(Address { label, number })
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Word;

        impl<'de> Visitor<'de> for Word {
            type Value = Address;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an address such as `server1`")
            }

            fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<Address, D::Error> {
                inner.deserialize_str(self)
            }

            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Address, E> {
                from_bytes(bytes)
                    .and_then(replacement)
                    .ok_or_else(|| E::custom("these bytes are not an address, or not the expected one"))
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<Address, E> {
                word.parse().map_err(E::custom)
            }
        }

        if deserializer.is_human_readable() {
            deserializer.deserialize_newtype_struct(SERDE_NAME, Word)
        } else {
            deserializer.deserialize_bytes(Word)
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn orders_numbers_as_numbers() {
        let mut addresses: Vec<Address> =
            ["server10", "client2", "server2", "viewserver", "server1"].map(|w| w.parse().unwrap()).to_vec();
        addresses.sort();
        let words: Vec<String> = addresses.iter().map(Address::to_string).collect();
        assert_eq!(words, ["client2", "server1", "server2", "server10", "viewserver"]);
    }

    #[test]
    fn bytes_that_are_not_an_address_are_an_error() {
        for bytes in
            [&b""[..], b"a\0", b"a\0\x01", b"a\0\x01\x02\x03", b"\0\x01\x02", b"a b", b"averylonglabelindeed"]
        {
            let encoded = postcard::to_vec(&bytes).unwrap();
            postcard::from_bytes::<Address>(&encoded).unwrap_err();
        }
    }

    #[test]
    fn refuses_what_is_not_an_address() {
        for word in ["", "1", "ser ver", "server01", "server70000", "averylonglabelindeed1", "sérver1"] {
            let error = word.parse::<Address>().unwrap_err();
            assert!(error.to_string().contains(&format!("`{word}` is not an address")), "{error}");
        }
    }

    proptest! {
        #[test]
        fn prints_parses_and_encodes_as_itself(label in "[a-zA-Z_-]{1,14}", number in proptest::option::of(0_u16..)) {
            let address = match number {
                Some(number) => Address::numbered(&label, number),
                None => Address::named(&label),
            };
            prop_assert_eq!(address.to_string().parse::<Address>(), Ok(address));
            let bytes = postcard::to_vec(&address).unwrap();
            prop_assert_eq!(postcard::from_bytes::<Address>(&bytes).unwrap(), address);
            let value = crate::testing::Value::of(&address);
            prop_assert_eq!(value, crate::testing::Value::Address(address.to_string()));
        }
    }

    #[test]
    fn bytes_and_order_follow_the_label_and_then_the_number() {
        let mut all = Vec::new();
        for len in 1..=LABEL_MAX {
            for label in [&"abcdefghijklmn"[..len], &format!("{}Z", &"abcdefghijklmn"[..len - 1])] {
                all.push(Address::named(label));
                all.extend([0, 2, 0x101, u16::MAX].map(|number| Address::numbered(label, number)));
            }
        }
        for a in &all {
            let mut bytes = a.label().as_bytes().to_vec();
            bytes.extend(a.number().into_iter().flat_map(|number| [0, number as u8, (number >> 8) as u8]));
            assert_eq!(crate::encoding::encode(a).unwrap()[1..], bytes);
            for b in &all {
                assert_eq!(a.cmp(b), (a.label(), a.number()).cmp(&(b.label(), b.number())));
            }
        }
    }
}
