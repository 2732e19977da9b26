//! Numbers distinct values in the order of their first use.

use std::hash::Hash;
use std::ops::Index;

use ahash::RandomState;
use hashbrown::HashTable;

pub(crate) struct Interner<T> {
    items: Vec<T>,
    numbers: HashTable<u32>,
    hasher: RandomState,
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Self { items: Vec::new(), numbers: HashTable::new(), hasher: RandomState::new() }
    }
}

impl<T: Hash + Eq> Interner<T> {
    /// Returns an interner in which this value has the number 0.
    pub(crate) fn starting_with(first: T) -> Self {
        let mut interner = Self::default();
        interner.add(first);
        interner
    }

    pub(crate) fn find(&self, item: &T) -> Option<u32> {
        self.numbers.find(self.hasher.hash_one(item), |number| self[*number] == *item).copied()
    }

    pub(crate) fn add(&mut self, item: T) -> u32 {
        if let Some(number) = self.find(&item) {
            return number;
        }

        let number = self.items.len() as u32;
        self.items.push(item);
        let hash = |number: &u32| self.hasher.hash_one(&self.items[*number as usize]);
        self.numbers.insert_unique(hash(&number), number, hash);
        number
    }
}

impl<T> Index<u32> for Interner<T> {
    type Output = T;

    fn index(&self, number: u32) -> &T {
        &self.items[number as usize]
    }
}
