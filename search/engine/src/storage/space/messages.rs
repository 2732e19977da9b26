//! Numbers the messages of a search, for each sender and receiver from 0.

use framework::Address;
use framework::testing::{Envelope, Payload};
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The messages between one sender and one receiver.
#[derive(Default)]
struct Pair {
    envelopes: Vec<Envelope>,
    /// Hashes of the content, so they are the same on every machine.
    hashes: Vec<u64>,
    by_content: HashTable<u32>,
}

/// All messages, by sender and receiver. The receiver one past the last node stands for all unknown addresses.
pub(crate) struct Messages {
    nodes: usize,
    pairs: Vec<Pair>,
    count: usize,
    bytes: u64,
    /// The senders and receivers between which the messages have begun a further word of a set, since the records were last widened.
    pub(super) grown: Vec<(usize, usize)>,
}

impl Messages {
    pub(super) fn new(nodes: usize) -> Self {
        let pairs = (0..nodes * (nodes + 1)).map(|_| Pair::default()).collect();
        Self { nodes, pairs, count: 0, bytes: 0, grown: Vec::new() }
    }

    #[inline]
    fn pair(&self, from: usize, to: usize) -> &Pair {
        &self.pairs[from * (self.nodes + 1) + to]
    }

    /// Returns the number of a message from `from` to `to`; `envelope` makes it if it is new.
    pub(super) fn intern(
        &mut self,
        from: usize,
        to: usize,
        envelope: impl FnOnce() -> Envelope,
        address: Address,
        message: &Payload,
    ) -> u32 {
        let unknown = to == self.nodes;
        let pair = &mut self.pairs[from * (self.nodes + 1) + to];
        let mut hash = hash_of(to, message);
        if unknown {
            hash ^= xxh3_64_with_seed(address.to_string().as_bytes(), 1);
        }
        let envelopes = &pair.envelopes;
        let same = |number: &u32| {
            let known = &envelopes[*number as usize];
            known.to == address && known.message == *message
        };
        if let Some(number) = pair.by_content.find(hash, same) {
            return *number;
        }
        let number = u32::try_from(pair.envelopes.len()).expect("fewer than 2^20 messages between two nodes");
        assert!(number < 1 << super::BIT_BITS, "fewer than 2^20 messages between two nodes");
        self.grown.extend(number.is_multiple_of(64).then_some((from, to)));
        pair.envelopes.push(envelope());
        pair.hashes.push(hash);
        self.count += 1;
        self.bytes += 160 + message.bytes().len() as u64;
        let hashes = &pair.hashes;
        pair.by_content.insert_unique(hash, number, |number| hashes[*number as usize]);
        number
    }

    /// Returns the number of a message between two nodes, if it is known.
    pub(super) fn find(&self, from: usize, to: usize, message: &Payload) -> Option<u32> {
        let pair = self.pair(from, to);
        let is_it = |number: &u32| pair.envelopes[*number as usize].message == *message;
        pair.by_content.find(hash_of(to, message), is_it).copied()
    }

    /// Returns a message by its number.
    pub(crate) fn envelope(&self, from: usize, to: usize, number: usize) -> &Envelope {
        &self.pair(from, to).envelopes[number]
    }

    /// Returns the hash of a message's content.
    pub(super) fn hash(&self, from: usize, to: usize, number: usize) -> u64 {
        self.pair(from, to).hashes[number]
    }

    /// Returns the hashes of all messages, for each sender and receiver in the order of their numbers.
    pub(super) fn hashes(&self) -> impl Iterator<Item = &[u64]> {
        self.pairs.iter().map(|pair| &pair.hashes[..])
    }

    /// Returns the number of messages from `from` to `to`.
    #[inline]
    pub(crate) fn count(&self, from: usize, to: usize) -> usize {
        self.pair(from, to).envelopes.len()
    }

    /// Returns all messages from `from` to `to`, in the order of their numbers.
    pub(crate) fn between(&self, from: usize, to: usize) -> &[Envelope] {
        &self.pair(from, to).envelopes
    }

    /// Returns the number of messages.
    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }
}

fn hash_of(to: usize, message: &Payload) -> u64 {
    let beyond_bytes = message.beyond_bytes().map_or(0, |text| xxh3_64_with_seed(text.as_bytes(), 2));
    xxh3_64_with_seed(message.bytes(), to as u64) ^ beyond_bytes
}
