//! A hash table for short keys of one length. The keys are in the slots, so a lookup reads one cache line and nothing is allocated.

use crate::storage::visited::written_zeros;

/// The size at which a table no longer fits the cache, and is cleared instead of doubled.
const WORDS_MAX: usize = 1 << 19;

const SLOTS_MIN: usize = 16;

/// A cache of values by key, with linear probing. All keys must have the same length.
pub(super) struct Table<V> {
    /// For each slot the number of its value plus one, or 0 if it is free, and then its key.
    words: Vec<u32>,
    /// A power of two, and at least twice the number of values; 0 before the first.
    slots: usize,
    values: Vec<V>,
}

impl<V> Default for Table<V> {
    fn default() -> Self {
        Self { words: Vec::new(), slots: 0, values: Vec::new() }
    }
}

impl<V: Copy> Table<V> {
    pub(super) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    #[inline]
    pub(super) fn get(&self, key: &[u32]) -> Option<V> {
        if self.is_empty() {
            return None;
        }
        let number = self.words[self.place(key)].checked_sub(1)?;
        Some(self.values[number as usize])
    }

    /// Adds a value, perhaps in place of all others.
    pub(super) fn insert(&mut self, key: &[u32], value: V) {
        let is_full = self.values.len() * 2 == self.slots;
        if is_full && self.words.len() >= WORDS_MAX {
            self.words.fill(0);
            self.values.clear();
        } else if is_full {
            self.slots = SLOTS_MIN.max(self.slots * 2);
            let old = std::mem::replace(&mut self.words, written_zeros(self.slots * (key.len() + 1)));
            for slot in old.chunks_exact(key.len() + 1).filter(|slot| slot[0] != 0) {
                self.fill(&slot[1..], slot[0]);
            }
        }
        self.values.push(value);
        self.fill(key, self.values.len() as u32);
    }

    fn fill(&mut self, key: &[u32], number: u32) {
        let place = self.place(key);
        self.words[place] = number;
        self.words[place + 1..][..key.len()].copy_from_slice(key);
    }

    /// Returns the first word of the slot that has a key, or else of the free slot for it.
    #[inline(always)]
    fn place(&self, key: &[u32]) -> usize {
        let stride = key.len() + 1;
        assert!(self.words.len() == self.slots * stride, "all keys have one length");
        let step = |hash: u64, word: &u32| {
            (hash ^ u64::from(*word)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(24)
        };
        let mut slot = key.iter().fold(0, step) as usize;
        loop {
            let place = (slot & (self.slots - 1)) * stride;
            let stored = &self.words[place + 1..][..key.len()];
            // The constructor of `zip` may end up in another codegen unit, and then costs more than the comparison.
            if self.words[place] == 0 || (0..key.len()).all(|i| stored[i] == key[i]) {
                return place;
            }
            slot = slot.wrapping_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_keeps_every_value_until_it_is_full() {
        const KEYS_MAX: usize = WORDS_MAX / 8;
        let key = |number: usize| [number as u32 % 40, number as u32 / 40, 0];
        let mut table = Table::default();
        for number in 0..KEYS_MAX {
            assert_eq!(table.get(&key(number)), None);
            table.insert(&key(number), number);
        }
        assert!((0..KEYS_MAX).all(|number| table.get(&key(number)) == Some(number)));
        table.insert(&key(KEYS_MAX), 7);
        assert_eq!((table.get(&key(0)), table.get(&key(KEYS_MAX))), (None, Some(7)));
    }

    #[test]
    fn a_key_may_be_empty() {
        let mut table = Table::default();
        table.insert(&[], 'a');
        assert_eq!(table.get(&[]), Some('a'));
    }
}
