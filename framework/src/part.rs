//! Values that a deployment saves once, however often the durable state of a node contains them.
#![expect(clippy::disallowed_types, reason = "the order of a hash map is never used here")]

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasherDefault, Hasher};
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde::ser::SerializeSeq;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::context::Durable;
use crate::encoding::{self, EncodeError};
use crate::payload::Payload;

/// A value that never changes, such as an entry of a log: a node persists its whole state again and again, and a process
/// writes each part of it to the disk only once.
///
/// A part is cheap to clone, and otherwise behaves like its value: it has the same bytes, the same text and the same
/// fields. So a search does not see the difference between `Vector<Entry>` and `Vector<Part<Entry>>`.
///
/// ```
/// # use framework::Part;
/// let entry = Part::new((3, "PUT"));
/// assert_eq!(entry.0, 3);
/// assert_eq!(format!("{entry:?}"), r#"(3, "PUT")"#);
/// ```
pub struct Part<T>(Arc<Content<T>>);

struct Content<T> {
    value: T,
    /// The file that has its bytes, and their number.
    file: OnceLock<(u32, usize)>,
}

impl<T> Part<T> {
    /// Wraps a value.
    pub fn new(value: T) -> Self {
        Self(Arc::new(Content { value, file: OnceLock::new() }))
    }
}

impl<T: Serialize + Send + Sync + 'static> Part<T> {
    /// Serializes a vector of parts as its elements. With `#[serde(serialize_with = "Part::serialize_all")]` at a field, a process that
    /// saves a long log again looks only at what has changed in it, and not at every part.
    ///
    /// # Errors
    ///
    /// When a value cannot be serialized.
    pub fn serialize_all<S: Serializer>(parts: &im::Vector<Self>, serializer: S) -> Result<S::Ok, S::Error> {
        let mut elements = serializer.serialize_seq(Some(parts.len()))?;
        let mut leaves = parts.leaves().peekable();
        while let Some(leaf) = leaves.next() {
            let address = leaf.as_ptr().addr();
            if SEPARATING.get() && ENCODER.with_borrow_mut(|encoder| encoder.repeat(address)) {
                continue;
            }
            let at = ENCODER.with_borrow(DurableEncoder::place);
            leaf.iter().try_for_each(|part| elements.serialize_element(part))?;
            // The last leaf grows with the vector.
            if SEPARATING.get() && leaves.peek().is_some() {
                ENCODER.with_borrow_mut(|encoder| encoder.group(address, at));
            }
        }
        elements.end()
    }
}

impl<T> From<T> for Part<T> {
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T> Clone for Part<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Deref for Part<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.value
    }
}

impl<T: fmt::Debug> fmt::Debug for Part<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.value.fmt(f)
    }
}

impl<T: Serialize + Send + Sync + 'static> Serialize for Part<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Inside another part, a part is content like everything else.
        if !SEPARATING.get() {
            return self.0.value.serialize(serializer);
        }
        ENCODER.with_borrow_mut(|encoder| encoder.part(&self.0)).map_err(serde::ser::Error::custom)?;
        // In canonical bytes, a unit takes no place.
        serializer.serialize_unit()
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Part<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::new)
    }
}

/// A piece of the canonical bytes of a durable state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DurablePiece {
    /// Bytes of the state before, from a place on.
    Old {
        /// The place of the first byte.
        from: usize,
        /// The number of bytes.
        len: usize,
    },
    /// Bytes that are new, or may be.
    New(Vec<u8>),
    /// The bytes of a [`LargePart`], which are new.
    Saved {
        /// The number of its file.
        file: u32,
        /// The number of bytes.
        len: usize,
    },
}

/// A [`Part`] of a message that a process saves before the node persists it.
///
/// A node that persists a large value has to wait until it is saved, and so do all its messages. If it first sends the value to
/// itself, as a part of a message, the process saves it meanwhile, and the message arrives when that is done. In a search this is a
/// message like any other.
pub struct LargePart {
    bytes: Vec<u8>,
    content: Arc<dyn Filed>,
}

trait Filed: Send + Sync {
    fn file(&self) -> &OnceLock<(u32, usize)>;
}

impl<T: Send + Sync> Filed for Content<T> {
    fn file(&self) -> &OnceLock<(u32, usize)> {
        &self.file
    }
}

impl LargePart {
    /// Finds the parts of a value that have at least `min` bytes and are not saved yet.
    ///
    /// # Errors
    ///
    /// When the value has no canonical bytes.
    pub fn all(value: &Payload, min: usize) -> Result<Vec<Self>, EncodeError> {
        let mut encoder = DurableEncoder { large: Some((min, Vec::new())), ..DurableEncoder::default() };
        value.encode_durable(&mut encoder)?;
        Ok(encoder.large.map(|(_, found)| found).unwrap_or_default())
    }

    /// The canonical bytes.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// From now on, [`DurablePiece::Saved`] stands for the part.
    pub fn is_saved_in(self, file: u32) {
        let _saved_twice = self.content.file().set((file, self.bytes.len()));
    }
}

impl fmt::Debug for LargePart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.bytes.len())
    }
}

/// Encodes the durable states of one node, one after the other, without encoding any [`Part`] twice.
///
/// A deployment handles a batch of events, encodes the state that the node persisted last, saves it, and only then sends
/// messages. The canonical bytes of the state are the pieces, one after the other:
///
/// ```
/// # use framework::{Address, Context, Node, Part};
/// # use framework::testing::{DurableEncoder, DurablePiece, Local, Payload, Stimulus};
/// # use serde::{Deserialize, Serialize};
/// #[derive(Clone, Debug, Serialize, Deserialize)]
/// struct Journal { lines: Vec<Part<String>> }
///
/// impl Node for Journal {
///     type Message = String;
///     type Timer = ();
///     fn on_message(&mut self, _: Address, line: String, ctx: &mut Context<String, ()>) {
///         self.lines.push(Part::new(line));
///         ctx.persist(self.lines.clone());
///     }
/// }
///
/// # let (client, own) = (Address::client(1), Address::server(1));
/// let mut local = Local::new(Box::new(Journal { lines: Vec::new() }));
/// let mut encoder = DurableEncoder::default();
/// let mut pieces = Vec::new();
/// for line in ["one", "two", "three"] {
///     let message = Payload::new(line.to_owned())?;
///     let handled = local.handle_unsaved(own, Stimulus::Message { from: client, message: &message })?;
///     assert!(handled.persisted.is_some());
///     pieces = encoder.encode(local.durable.as_ref().expect("it has persisted"))?;
/// }
/// let (len, three) = (vec![3], b"\x05three".to_vec());
/// assert_eq!(pieces, [DurablePiece::New(len), DurablePiece::Old { from: 1, len: 8 }, DurablePiece::New(three)]);
/// # Ok::<(), framework::testing::EncodeError>(())
/// ```
///
/// A state without parts is one new piece. So is the first state that an encoder sees. A state that is the same as the one before
/// has no pieces.
#[derive(Default)]
pub struct DurableEncoder {
    /// The last state. As long as it is there, no other part and no other leaf of a vector gets the address of one of its own.
    last: Option<Durable>,
    /// The parts of the last state, in the order in which they were first found. A leaf of a vector is a part, too, in the place of those
    /// that are in it.
    parts: Vec<Placed>,
    /// The place of each in `parts`, by the address of the value.
    places: HashMap<usize, usize, BuildHasherDefault<AddressHasher>>,
    /// The place in `parts` after that of the last part. Most parts follow the one that they followed before, so a state with a long log
    /// takes few searches in `places`.
    next: usize,
    /// The number of states so far.
    round: u64,
    /// Whether the last state was encoded to its end. A `Serialize` may fail or panic.
    complete: bool,
    /// The number of parts in this state.
    present: usize,
    /// The number of bytes of all parts in this state so far.
    len: usize,
    /// The bytes of the last state that belong to no part.
    rest: Option<Vec<u8>>,
    /// The parts of this state, each with the number of bytes before it that belong to no part.
    found: Vec<(usize, DurablePiece)>,
    /// If only large parts are wanted, their least number of bytes, and those found.
    large: Option<(usize, Vec<LargePart>)>,
}

/// A part of a state.
struct Placed {
    /// The address of its value, or of the leaf.
    address: usize,
    /// The place of its first byte in the last state that has it.
    at: usize,
    /// Its place in the state before that, if it was there.
    before: Option<usize>,
    len: usize,
    /// The last state that has it.
    round: u64,
}

thread_local! {
    /// Whether parts are now encoded apart from the value that contains them. Every part asks, also in a search.
    static SEPARATING: Cell<bool> = const { Cell::new(false) };
    /// The number of bytes that belong to no part so far.
    static WRITTEN: Cell<usize> = const { Cell::new(0) };
    static ENCODER: RefCell<DurableEncoder> = RefCell::default();
}

impl DurableEncoder {
    /// Encodes the state that a node persisted last, relative to the state of the last call.
    ///
    /// # Errors
    ///
    /// When the state has no canonical bytes. Then the next state is one new piece.
    pub fn encode(&mut self, durable: &Durable) -> Result<Vec<DurablePiece>, EncodeError> {
        let pieces = durable.encode_durable(self);
        self.last = Some(durable.clone());
        pieces
    }

    pub(crate) fn encode_value<T: Serialize>(&mut self, value: &T) -> Result<Vec<DurablePiece>, EncodeError> {
        self.separate(&|| encoding::encode_counting(value, |len| WRITTEN.set(len)))
    }

    /// Takes a function that encodes the state, so that this one is compiled once for all types.
    fn separate(
        &mut self,
        encode: &dyn Fn() -> Result<Vec<u8>, EncodeError>,
    ) -> Result<Vec<DurablePiece>, EncodeError> {
        if !self.complete {
            self.parts.clear();
            self.places.clear();
            self.rest = None;
        }
        let len_before = self.len;
        (self.complete, self.present, self.len, self.next) = (false, 0, 0, 0);
        self.round += 1;
        self.found.clear();
        let separating = Separating::begin(self);
        let rest = encode();
        drop(separating);
        let rest = rest?;
        if self.present < self.parts.len() {
            let round = self.round;
            self.parts.retain(|part| part.round == round);
            self.places.clear();
            self.places.extend(self.parts.iter().zip(0..).map(|(part, place)| (part.address, place)));
        }
        self.complete = true;
        let is_same = self.rest.as_ref() == Some(&rest) && self.len == len_before && self.parts_stay();
        let pieces = if is_same { Vec::new() } else { self.join(&rest) };
        self.rest = Some(rest);
        Ok(pieces)
    }

    /// Whether every part of the state is where it was in the one before.
    fn parts_stay(&self) -> bool {
        let mut before = 0;
        self.found.iter().all(|(written, part)| {
            let at = written + before;
            before += part.len();
            matches!(part, DurablePiece::Old { from, .. } if *from == at)
        })
    }

    /// Puts the parts between the other bytes.
    fn join(&mut self, rest: &[u8]) -> Vec<DurablePiece> {
        let mut pieces = Vec::new();
        let mut copied = 0;
        for (at, part) in self.found.drain(..) {
            add(&mut pieces, DurablePiece::New(rest[copied..at].to_vec()));
            add(&mut pieces, part);
            copied = at;
        }
        add(&mut pieces, DurablePiece::New(rest[copied..].to_vec()));
        if pieces.is_empty() {
            pieces.push(DurablePiece::New(Vec::new()));
        }
        pieces
    }

    /// Notes that the state has a part here.
    fn part<T: Serialize + Send + Sync + 'static>(
        &mut self,
        part: &Arc<Content<T>>,
    ) -> Result<(), EncodeError> {
        if let Some((min, found)) = &mut self.large {
            let bytes = if part.file.get().is_some() { Vec::new() } else { whole(&part.value)? };
            if bytes.len() >= *min {
                let content = Arc::<Content<T>>::clone(part);
                found.push(LargePart { bytes, content });
            }
            return Ok(());
        }
        let address = Arc::as_ptr(part).addr();
        let known = self.known(address);
        let piece = if let Some((Some(from), len)) = known {
            DurablePiece::Old { from, len }
        } else {
            let piece = match part.file.get() {
                Some((file, len)) => DurablePiece::Saved { file: *file, len: *len },
                None => DurablePiece::New(whole(&part.value)?),
            };
            if known.is_none() {
                self.place_part(address, self.place(), piece.len());
            }
            piece
        };
        self.add(piece);
        Ok(())
    }

    /// The place in the state of what comes next.
    fn place(&self) -> usize {
        WRITTEN.get() + self.len
    }

    /// Looks for a part of the last state, and notes that this one has it here. Returns its place in the last state, unless that is this
    /// one, and its length.
    fn known(&mut self, address: usize) -> Option<(Option<usize>, usize)> {
        let (at, round) = (self.place(), self.round);
        let is_next = self.parts.get(self.next).is_some_and(|placed| placed.address == address);
        let place = if is_next { self.next } else { *self.places.get(&address)? };
        self.next = place + 1;
        let placed = &mut self.parts[place];
        if placed.round < round {
            self.present += 1;
            (placed.before, placed.at, placed.round) = (Some(placed.at), at, round);
        }
        Some((placed.before, placed.len))
    }

    /// Notes that the state has a new part.
    fn place_part(&mut self, address: usize, at: usize, len: usize) {
        self.present += 1;
        self.places.insert(address, self.parts.len());
        self.parts.push(Placed { address, at, before: None, len, round: self.round });
        self.next = self.parts.len();
    }

    /// Adds a piece to those of the state.
    fn add(&mut self, piece: DurablePiece) {
        let written = WRITTEN.get();
        self.len += piece.len();
        let before = self.found.last_mut().filter(|(last, _)| *last == written);
        if !before.is_some_and(|(_, before)| before.extend(&piece)) {
            self.found.push((written, piece));
        }
    }

    /// Adds all parts of a leaf at once, if the last state had the same leaf. Returns whether it did.
    fn repeat(&mut self, leaf: usize) -> bool {
        let Some((Some(from), len)) = self.known(leaf) else { return false };
        self.add(DurablePiece::Old { from, len });
        true
    }

    /// Notes that all parts from a place on belong to a leaf, so that the next state needs to look for the leaf only.
    fn group(&mut self, leaf: usize, at: usize) {
        if !self.places.contains_key(&leaf) {
            self.place_part(leaf, at, self.place() - at);
        }
    }
}

/// Encodes a part with all parts that are in it.
fn whole<T: Serialize>(value: &T) -> Result<Vec<u8>, EncodeError> {
    SEPARATING.set(false);
    let bytes = encoding::encode(value);
    SEPARATING.set(true);
    bytes
}

impl DurablePiece {
    /// The number of bytes.
    fn len(&self) -> usize {
        match self {
            Self::Old { len, .. } | Self::Saved { len, .. } => *len,
            Self::New(bytes) => bytes.len(),
        }
    }

    /// Adds the bytes of `next`, if both together are one piece.
    fn extend(&mut self, next: &Self) -> bool {
        match (self, next) {
            (Self::Old { from, len }, Self::Old { from: next, len: more }) if *from + *len == *next => {
                *len += more
            }
            (Self::New(bytes), Self::New(more)) => bytes.extend_from_slice(more),
            _ => return false,
        }
        true
    }
}

fn add(pieces: &mut Vec<DurablePiece>, piece: DurablePiece) {
    if piece.len() > 0 && !pieces.last_mut().is_some_and(|last| last.extend(&piece)) {
        pieces.push(piece);
    }
}

impl fmt::Debug for DurableEncoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DurableEncoder").field("parts", &self.parts.len()).finish_non_exhaustive()
    }
}

/// The time in which this thread encodes parts apart. It ends even if a `Serialize` panics.
struct Separating<'a>(&'a mut DurableEncoder);

impl<'a> Separating<'a> {
    fn begin(encoder: &'a mut DurableEncoder) -> Self {
        ENCODER.set(std::mem::take(encoder));
        WRITTEN.set(0);
        SEPARATING.set(true);
        Self(encoder)
    }
}

impl Drop for Separating<'_> {
    fn drop(&mut self) {
        SEPARATING.set(false);
        *self.0 = ENCODER.take();
    }
}

/// Spreads addresses over a table.
#[derive(Default)]
struct AddressHasher(u64);

impl Hasher for AddressHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_usize(usize::from(*byte));
        }
    }

    fn write_usize(&mut self, address: usize) {
        // The low bits of addresses are equal, and those of the product depend only on them.
        self.0 = (self.0 ^ address as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Data;
    use crate::testing::{Payload, guard};

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct State {
        term: u64,
        snapshot: Option<Part<String>>,
        log: Vec<Part<String>>,
        end: u8,
    }

    fn state(log: &[&Part<String>]) -> State {
        State { term: 300, snapshot: None, log: log.iter().map(|part| (*part).clone()).collect(), end: 7 }
    }

    fn part(text: &str) -> Part<String> {
        Part::new(text.to_owned())
    }

    /// A state whose log is longer than a leaf.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Long {
        term: u64,
        #[serde(serialize_with = "Part::serialize_all")]
        log: im::Vector<Part<String>>,
        end: u8,
    }

    /// The canonical bytes of the last state, as a disk has them.
    #[derive(Default)]
    struct Disk(Vec<u8>, Vec<Vec<u8>>);

    impl Disk {
        /// Saves a state, checks that the disk has it, and returns the number of bytes that were written.
        fn save<S: Data>(&mut self, encoder: &mut DurableEncoder, state: &S) -> usize {
            let durable = Payload::late(state.clone());
            let (mut bytes, mut written) = (Vec::new(), 0);
            let pieces = encoder.encode(&durable).unwrap();
            if pieces.is_empty() {
                assert_eq!(self.0, durable.bytes(), "{state:?}");
                return 0;
            }
            for piece in pieces {
                match piece {
                    DurablePiece::Old { from, len } => bytes.extend_from_slice(&self.0[from..from + len]),
                    DurablePiece::New(new) => {
                        written += new.len();
                        bytes.extend(new);
                    }
                    DurablePiece::Saved { file, .. } => bytes.extend_from_slice(&self.1[file as usize]),
                }
            }
            assert_eq!(bytes, durable.bytes(), "{state:?}");
            self.0 = bytes;
            written
        }
    }

    /// The term, the missing snapshot, the length of the log, and the end.
    const REST: usize = 5;

    #[test]
    fn a_part_is_written_once() {
        let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
        let (a, b, c, d) = (part("a"), part("b"), part("c"), part("d"));
        assert_eq!(disk.save(&mut encoder, &state(&[&a, &b])), REST + 4);
        assert_eq!(disk.save(&mut encoder, &state(&[&a, &b, &c])), REST + 2);
        // A log that was cut after a conflict.
        assert_eq!(disk.save(&mut encoder, &state(&[&a, &d])), REST + 2);
        // A snapshot replaces entries.
        assert_eq!(disk.save(&mut encoder, &State { snapshot: Some(a.clone()), ..state(&[&d]) }), REST);
        assert_eq!(disk.save(&mut encoder, &State { snapshot: Some(a.clone()), ..state(&[&d]) }), 0);
        // An equal value is another part.
        assert_eq!(disk.save(&mut encoder, &state(&[&part("d")])), REST + 2);
        assert_eq!(encoder.parts.len(), 1);
    }

    #[test]
    fn a_part_that_was_saved_before_is_not_written() {
        let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
        let (large, small) = (part(&"x".repeat(1000)), part("y"));
        disk.save(&mut encoder, &state(&[&small]));
        let message = Payload::late((7_u8, large.clone(), small.clone()));
        for found in LargePart::all(&message, 100).unwrap() {
            disk.1.push(found.bytes().to_vec());
            found.is_saved_in(0);
        }
        assert_eq!(disk.1, [encoding::encode(&large).unwrap()]);
        assert!(LargePart::all(&message, 100).unwrap().is_empty());
        let with_snapshot = State { snapshot: Some(large.clone()), ..state(&[&small]) };
        assert_eq!(disk.save(&mut encoder, &with_snapshot), REST);
        assert_eq!(
            disk.save(&mut encoder, &State { snapshot: Some(large), ..state(&[&small, &part("z")]) }),
            REST + 2
        );
    }

    #[test]
    fn a_long_log_is_one_piece() {
        let mut log: Vec<Part<String>> = (0..1000).map(|i| part(&i.to_string())).collect();
        let mut encoder = DurableEncoder::default();
        let mut encode =
            |log: &[Part<String>]| encoder.encode(&Payload::late(state(&Vec::from_iter(log)))).unwrap();
        assert!(matches!(encode(&log)[..], [DurablePiece::New(_)]));
        log.push(part("next"));
        let pieces = encode(&log);
        assert!(
            matches!(&pieces[..], [DurablePiece::New(_), DurablePiece::Old { .. }, DurablePiece::New(end)] if end.len() == 6),
            "{pieces:?}"
        );
    }

    #[test]
    fn unchanged_leaves_are_not_looked_at() {
        let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
        let mut state = Long { term: 1, log: (0..10_000).map(|i| part(&i.to_string())).collect(), end: 7 };
        disk.save(&mut encoder, &state);
        for term in 2..4 {
            state.term = term;
            state.log.push_back(part("new"));
            assert_eq!(disk.save(&mut encoder, &state), 1 + 2 + 4 + 1);
        }
        assert!(encoder.parts.len() < 10_000 / 64 + 2 * 64, "{encoder:?}");
    }

    #[test]
    fn a_failure_is_reported_and_loses_no_part() {
        #[derive(Clone, Debug, Serialize, Deserialize)]
        struct Fails(Part<String>, #[serde(serialize_with = "fail")] u8);
        fn fail<S: Serializer>(how: &u8, _: S) -> Result<S::Ok, S::Error> {
            assert_eq!(*how, 0, "on purpose");
            Err(serde::ser::Error::custom("on purpose"))
        }
        let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
        let (a, b) = (part("a"), part("b"));
        disk.save(&mut encoder, &state(&[&a]));
        let fails = Payload::late(Fails(b.clone(), 0));
        assert_eq!(encoder.encode(&fails).unwrap_err(), fails.encoded().unwrap_err());
        assert_eq!(disk.save(&mut encoder, &state(&[&a, &b])), REST + 4);
        let panics = Payload::late(Fails(b.clone(), 1));
        assert!(guard::catch(|| encoder.encode(&panics)).is_err());
        assert_eq!(disk.save(&mut encoder, &state(&[&a, &b])), REST + 4);
        assert_eq!(
            encoding::encode(&b),
            encoding::encode(&"b"),
            "the thread encodes parts as their values again"
        );
    }

    #[derive(Clone, Debug)]
    enum Edit {
        Append(u8),
        Truncate(usize),
        Discard(usize),
        /// Takes an entry of the log once more.
        Repeat(usize),
    }

    fn edit() -> impl Strategy<Value = Edit> {
        prop_oneof![
            4 => any::<u8>().prop_map(Edit::Append),
            1 => (0..80_usize).prop_map(Edit::Truncate),
            1 => (0..200_usize).prop_map(Edit::Discard),
            1 => (0..200_usize).prop_map(Edit::Repeat),
        ]
    }

    proptest! {
        /// Any changes of a long log, of which some are saved together.
        #[test]
        fn the_pieces_of_a_long_log_are_the_canonical_bytes(edits in proptest::collection::vec((edit(), any::<bool>()), 0..60)) {
            let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
            let mut state = Long { term: 1, log: im::Vector::new(), end: 7 };
            for (edit, saves) in edits {
                let log = &mut state.log;
                match edit {
                    Edit::Append(count) => log.extend((0..count).map(|i| part(&i.to_string()))),
                    Edit::Truncate(count) => log.truncate(log.len().saturating_sub(count)),
                    Edit::Discard(count) => *log = log.skip(count.min(log.len())),
                    Edit::Repeat(i) => log.extend(log.get(i).cloned()),
                }
                state.term += 1;
                if saves {
                    disk.save(&mut encoder, &state);
                }
            }
        }

        /// Any sequence of states, also with a part at several places.
        #[test]
        fn the_pieces_are_the_canonical_bytes(states in proptest::collection::vec(proptest::collection::vec(0_usize..6, 0..8), 0..6)) {
            let parts = ["", "a", "b", "cc", "ddd", "b"].map(part);
            let (mut disk, mut encoder) = (Disk::default(), DurableEncoder::default());
            for log in states {
                disk.save(&mut encoder, &state(&log.iter().map(|i| &parts[*i]).collect::<Vec<_>>()));
            }
        }
    }
}
