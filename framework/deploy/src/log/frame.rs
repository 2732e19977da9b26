//! A record with its length and checksums, so that a reader knows whether it is as it was written.

use xxhash_rust::xxh3::xxh3_64;

/// The bytes before a record: its length, a checksum of the length, a checksum of the record.
pub(super) const HEAD: usize = 16;

/// The bytes before a record, decoded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    pub(super) len: u32,
    sum: u64,
}

fn sum_of_len(len: u32) -> u32 {
    // The upper half: a length of zero must not have a checksum of zero.
    u32::try_from(xxh3_64(&len.to_le_bytes()) >> 32).expect("the upper half of a u64 fits")
}

/// Fills in the first bytes of `record`, which were left free for the head.
///
/// # Panics
///
/// Panics when the record has 4 GiB or more.
pub(super) fn seal(record: &mut [u8]) {
    let (head, body) = record.split_at_mut(HEAD);
    let len = u32::try_from(body.len()).expect("a record is smaller than 4 GiB");
    head[..4].copy_from_slice(&len.to_le_bytes());
    head[4..8].copy_from_slice(&sum_of_len(len).to_le_bytes());
    head[8..].copy_from_slice(&xxh3_64(body).to_le_bytes());
}

impl Head {
    /// Decodes a head; `None` if it is not as it was written.
    pub(super) fn read(head: [u8; HEAD]) -> Option<Self> {
        let word = |at: usize| u32::from_le_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
        let (len, sum) = (word(0), u64::from(word(8)) | u64::from(word(12)) << 32);
        (word(4) == sum_of_len(len)).then_some(Self { len, sum })
    }

    /// Whether the record is as it was written.
    pub(super) fn matches(self, body: &[u8]) -> bool {
        self.sum == xxh3_64(body)
    }
}
