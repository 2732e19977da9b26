//! The difference between two durable states: only what changed is written to the disk.

use std::ops::Range;
use std::sync::Arc;

use framework::testing::DurablePiece;
use serde::{Deserialize, Serialize};

use crate::record::bytes;

/// The number of bytes that are compared at once. A smaller number makes smaller changes and more pieces.
const BLOCK: usize = 64;

/// The new bytes as pieces, each of which is new or is taken from the old ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change(Vec<Piece>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Piece {
    /// The old bytes from a place on.
    Old { from: usize, len: usize },
    /// New bytes.
    New(#[serde(with = "bytes")] Vec<u8>),
    /// New bytes that are in a file of their own.
    Saved { file: u32, len: usize },
}

/// The largest number of slices of a state. A state of more is copied.
const SLICES_MAX: usize = 1000;

/// The bytes of a durable state, in slices that it shares with the states before it: so a change takes as long as it is, and not as long
/// as the state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Slices(Vec<(Arc<Vec<u8>>, Range<usize>)>);

impl Slices {
    pub(crate) fn of(bytes: Vec<u8>) -> Self {
        let len = bytes.len();
        Self(vec![(Arc::new(bytes), 0..len)])
    }

    /// The bytes in one piece.
    pub(crate) fn joined(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.0.iter().map(|(_, range)| range.len()).sum());
        self.0.iter().for_each(|(of, range)| bytes.extend_from_slice(&of[range.clone()]));
        bytes
    }

    /// Adds new bytes, in one slice with the shorter ones before them: what is added to the end of a state again and again makes few slices.
    fn push(&mut self, bytes: Vec<u8>) {
        let (mut len, mut first) = (bytes.len(), self.0.len());
        while first > 0 && self.0[first - 1].1.len() <= len {
            first -= 1;
            len += self.0[first].1.len();
        }
        let mut short = Self(self.0.split_off(first));
        let bytes = if short.0.is_empty() {
            bytes
        } else {
            short.0.extend(Self::of(bytes).0);
            short.joined()
        };
        self.0.extend(Self::of(bytes).0);
    }

    /// Adds bytes of another state; returns whether it has them.
    fn extend(&mut self, mut from: usize, mut len: usize, other: &Self) -> bool {
        for (bytes, range) in &other.0 {
            let skipped = from.min(range.len());
            let taken = len.min(range.len() - skipped);
            if taken > 0 {
                let start = range.start + skipped;
                self.0.push((Arc::clone(bytes), start..start + taken));
            }
            (from, len) = (from - skipped, len - taken);
            if len == 0 {
                break;
            }
        }
        len == 0
    }
}

impl Change {
    /// Compares two states. States in which fields changed and to which something was added have small changes; so have those with
    /// one insertion or removal anywhere.
    pub fn between(old: &[u8], new: &[u8]) -> Self {
        let start = common(old.iter(), new.iter());
        let (old_rest, new_rest) = (&old[start..], &new[start..]);
        let end = common(old_rest.iter().rev(), new_rest.iter().rev());
        let (old_middle, new_middle) = (&old_rest[..old_rest.len() - end], &new_rest[..new_rest.len() - end]);
        let mut change = Self(Vec::new());
        change.keep(0, start);
        for (i, block) in new_middle.chunks(BLOCK).enumerate() {
            let at = i * BLOCK;
            if old_middle.get(at..at + block.len()) == Some(block) {
                change.keep(start + at, block.len());
            } else {
                change.add(block);
            }
        }
        change.keep(old.len() - end, end);
        change
    }

    /// The change that an encoder found: it knows the places of values that are saved already.
    pub(crate) fn of(pieces: Vec<DurablePiece>) -> Self {
        let piece = |piece| match piece {
            DurablePiece::Old { from, len } => Piece::Old { from, len },
            DurablePiece::New(bytes) => Piece::New(bytes),
            DurablePiece::Saved { file, len } => Piece::Saved { file, len },
        };
        Self(pieces.into_iter().map(piece).collect())
    }

    fn keep(&mut self, from: usize, len: usize) {
        match self.0.last_mut() {
            _ if len == 0 => {}
            Some(Piece::Old { from: last, len: before }) if *last + *before == from => *before += len,
            _ => self.0.push(Piece::Old { from, len }),
        }
    }

    fn add(&mut self, bytes: &[u8]) {
        match self.0.last_mut() {
            Some(Piece::New(last)) => last.extend_from_slice(bytes),
            _ => self.0.push(Piece::New(bytes.to_vec())),
        }
    }

    /// Returns the new state; `None` if this is not a change of `old`, or needs a file.
    #[cfg(test)]
    pub(crate) fn apply(&self, old: &[u8]) -> Option<Vec<u8>> {
        self.make(&Slices::of(old.to_vec()), &mut |_, _| None).map(|new| new.joined())
    }

    /// Returns the new state; `None` if this is not a change of `old`. `read` returns the bytes in a file, whose number and length it gets.
    pub(crate) fn make(
        &self,
        old: &Slices,
        read: &mut dyn FnMut(u32, usize) -> Option<Vec<u8>>,
    ) -> Option<Slices> {
        let mut new = Slices::default();
        for piece in &self.0 {
            match piece {
                Piece::Old { from, len } if new.extend(*from, *len, old) => {}
                Piece::Old { .. } => return None,
                Piece::New(bytes) => new.push(bytes.clone()),
                Piece::Saved { file, len } => new.push(read(*file, *len)?),
            }
        }
        Some(if new.0.len() > SLICES_MAX { Slices::of(new.joined()) } else { new })
    }

    /// The files that it needs, each with the number of bytes.
    pub(crate) fn files(&self) -> impl Iterator<Item = (u32, usize)> {
        self.0.iter().filter_map(|piece| match piece {
            Piece::Saved { file, len } => Some((*file, *len)),
            Piece::Old { .. } | Piece::New(_) => None,
        })
    }
}

/// The number of equal bytes at the beginning.
fn common<'a>(one: impl Iterator<Item = &'a u8>, other: impl Iterator<Item = &'a u8>) -> usize {
    one.zip(other).take_while(|(one, other)| one == other).count()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn written(old: &[u8], new: &[u8]) -> usize {
        let new_bytes = |piece: &Piece| match piece {
            Piece::Old { .. } | Piece::Saved { .. } => 0,
            Piece::New(bytes) => bytes.len(),
        };
        Change::between(old, new).0.iter().map(new_bytes).sum()
    }

    #[test]
    fn only_what_changed_is_written() {
        let old: Vec<u8> = (0..10_000_u32).flat_map(u32::to_le_bytes).collect();
        assert_eq!(written(&old, &old), 0);
        // The number of entries at the front changes, and an entry is added at the end.
        let mut longer = old.clone();
        longer[0] += 1;
        longer.extend_from_slice(&[7; 100]);
        assert!(written(&old, &longer) <= 100 + 2 * BLOCK, "{}", written(&old, &longer));
        let mut inserted = old.clone();
        inserted.splice(50..50, [1, 2, 3]);
        assert!(written(&old, &inserted) <= 3 + BLOCK);
        assert_eq!(written(&inserted, &old), 0);
    }

    #[test]
    fn a_change_of_other_bytes_is_refused() {
        let change = Change::between(&[1, 2, 3, 4], &[1, 2, 3, 4, 5]);
        assert_eq!(change.apply(&[1, 2]), None);
    }

    proptest! {
        #[test]
        fn applied_to_the_old_state_it_gives_the_new_one(
            old in proptest::collection::vec(0_u8..3, 0..400),
            edits in proptest::collection::vec((0_usize..400, 0_usize..9, proptest::collection::vec(0_u8..3, 0..90)), 0..4),
        ) {
            let mut new = old.clone();
            for (at, removed, inserted) in edits {
                let from = at.min(new.len());
                let to = (from + removed).min(new.len());
                new.splice(from..to, inserted);
            }
            prop_assert_eq!(Change::between(&old, &new).apply(&old), Some(new));
        }
    }
}
