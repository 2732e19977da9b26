//! Sets of tuples of numbers, as multi-valued decision diagrams.
//!
//! A set is a sorted list of edges: each first element of its tuples, with the set of their remainders. Equal sets are stored once, so
//! they have the same number.

use std::ops::Range;

use ahash::{AHashMap, RandomState};
use hashbrown::HashTable;

/// The number of a set in its [`Diagrams`].
pub(crate) type Set = u32;

pub(crate) const EMPTY: Set = 0;
/// The set of the empty tuple.
pub(crate) const UNIT: Set = 1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edge {
    pub(crate) value: u32,
    pub(crate) rest: Set,
}

/// A store of sets. Nothing is freed: callers copy what they still need into a new store.
pub(crate) struct Diagrams {
    edges: Vec<Edge>,
    /// The place of each set's first edge, and then the number of edges.
    starts: Vec<usize>,
    hashes: Vec<u64>,
    sets: HashTable<Set>,
    hasher: RandomState,
    /// The edges of the sets that are being built, innermost last.
    pending: Vec<Edge>,
    unions: AHashMap<(Set, Set), Set>,
    intersections: AHashMap<(Set, Set), Set>,
    swaps: AHashMap<(Set, usize), Set>,
}

impl Diagrams {
    pub(crate) fn new() -> Self {
        Self {
            edges: Vec::new(),
            starts: vec![0; 3],
            hashes: vec![0; 2],
            sets: HashTable::new(),
            hasher: RandomState::new(),
            pending: Vec::new(),
            unions: AHashMap::new(),
            intersections: AHashMap::new(),
            swaps: AHashMap::new(),
        }
    }

    /// Returns the places of a set's edges, for loops that build other sets meanwhile.
    pub(crate) fn places(&self, set: Set) -> Range<usize> {
        self.starts[set as usize]..self.starts[set as usize + 1]
    }

    pub(crate) fn edge(&self, place: usize) -> Edge {
        self.edges[place]
    }

    pub(crate) fn edges(&self, set: Set) -> &[Edge] {
        &self.edges[self.places(set)]
    }

    /// Returns the remainders of the tuples that begin with a value.
    pub(crate) fn after(&self, set: Set, value: u32) -> Set {
        let edges = self.edges(set);
        edges.binary_search_by_key(&value, |edge| edge.value).map_or(EMPTY, |place| edges[place].rest)
    }

    /// Returns the least tuple of a set.
    pub(crate) fn first(&self, set: Set) -> impl Iterator<Item = u32> {
        let path = std::iter::successors(self.edges(set).first(), |edge| self.edges(edge.rest).first());
        path.map(|edge| edge.value)
    }

    /// Returns the values that occur in a set, sorted.
    pub(crate) fn values(&self, set: Set) -> Vec<u32> {
        let mut values = fixedbitset::FixedBitSet::new();
        let mut seen = ahash::AHashSet::new();
        let mut open = vec![set];
        while let Some(set) = open.pop() {
            for edge in self.edges(set) {
                values.grow_and_insert(edge.value as usize);
                if seen.insert(edge.rest) {
                    open.push(edge.rest);
                }
            }
        }
        values.ones().map(|value| value as u32).collect()
    }

    /// Begins a set. [`push`](Self::push) adds its edges in ascending order, and [`finish`](Self::finish) takes the result of this call.
    pub(crate) fn begin(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn push(&mut self, value: u32, rest: Set) {
        if rest != EMPTY {
            self.pending.push(Edge { value, rest });
        }
    }

    pub(crate) fn finish(&mut self, begun: usize) -> Set {
        let edges = &self.pending[begun..];
        if edges.is_empty() {
            return EMPTY;
        }

        let hash = self.hasher.hash_one(edges);
        let known = self.sets.find(hash, |set| self.edges(*set) == edges).copied();
        let set = known.unwrap_or(self.hashes.len() as Set);
        if known.is_none() {
            self.edges.extend_from_slice(edges);
            self.starts.push(self.edges.len());
            self.hashes.push(hash);
            self.sets.insert_unique(hash, set, |set| self.hashes[*set as usize]);
        }

        self.pending.truncate(begun);
        set
    }

    /// Returns the set with these edges, which may repeat values and be in any order.
    pub(crate) fn of(&mut self, mut edges: Vec<Edge>) -> Set {
        edges.sort_unstable();
        edges.dedup();

        let begun = self.begin();
        for group in edges.chunk_by(|a, b| a.value == b.value) {
            let rest = group.iter().fold(EMPTY, |all, edge| self.union(all, edge.rest));
            self.push(group[0].value, rest);
        }
        self.finish(begun)
    }

    pub(crate) fn singleton(&mut self, tuple: &[u32]) -> Set {
        tuple.iter().rfold(UNIT, |rest, &value| self.of(vec![Edge { value, rest }]))
    }

    #[inline]
    pub(crate) fn union(&mut self, a: Set, b: Set) -> Set {
        if a == b || a == EMPTY || b == EMPTY { a.max(b) } else { self.merge(a.min(b), a.max(b)) }
    }

    fn merge(&mut self, a: Set, b: Set) -> Set {
        if let Some(known) = self.unions.get(&(a, b)) {
            return *known;
        }

        let begun = self.begin();
        let mut left = self.places(a);
        let mut right = self.places(b);
        while !left.is_empty() && !right.is_empty() {
            let first = self.edges[left.start];
            let second = self.edges[right.start];
            let edge = match first.value.cmp(&second.value) {
                std::cmp::Ordering::Less => first,
                std::cmp::Ordering::Greater => second,
                std::cmp::Ordering::Equal => Edge { rest: self.union(first.rest, second.rest), ..first },
            };
            self.pending.push(edge);
            left.start += usize::from(first.value == edge.value);
            right.start += usize::from(second.value == edge.value);
        }
        self.pending.extend_from_slice(&self.edges[left]);
        self.pending.extend_from_slice(&self.edges[right]);

        let union = self.finish(begun);
        self.unions.insert((a, b), union);
        union
    }

    pub(crate) fn intersection(&mut self, a: Set, b: Set) -> Set {
        if a == b || a == EMPTY || b == EMPTY {
            return a.min(b);
        }
        if let Some(known) = self.intersections.get(&(a, b)) {
            return *known;
        }

        let begun = self.begin();
        for place in self.places(a) {
            let Edge { value, rest } = self.edges[place];
            let rest = self.intersection(rest, self.after(b, value));
            self.push(value, rest);
        }

        let intersection = self.finish(begun);
        self.intersections.insert((a, b), intersection);
        intersection
    }

    /// Copies a set of another store, and replaces each value.
    pub(crate) fn import(&mut self, from: &Self, set: Set, replace: &impl Fn(u32) -> u32) -> Set {
        let mut copies = vec![EMPTY; from.hashes.len()];
        copies[UNIT as usize] = UNIT;
        self.copy(from, set, replace, &mut copies)
    }

    fn copy(&mut self, from: &Self, set: Set, replace: &impl Fn(u32) -> u32, copies: &mut [Set]) -> Set {
        let mut edges = Vec::with_capacity(from.edges(set).len());
        for edge in from.edges(set) {
            if copies[edge.rest as usize] == EMPTY {
                copies[edge.rest as usize] = self.copy(from, edge.rest, replace, copies);
            }
            let copy = Edge { value: replace(edge.value), rest: copies[edge.rest as usize] };
            if edges.last() != Some(&copy) {
                edges.push(copy);
            }
        }
        self.of(edges)
    }

    /// Moves the element at a position of each tuple to the front.
    pub(crate) fn lift(&mut self, set: Set, position: usize) -> Set {
        (0..position).rfold(set, |set, position| self.swap(set, position))
    }

    /// Undoes [`lift`](Self::lift).
    pub(crate) fn sink(&mut self, set: Set, position: usize) -> Set {
        (0..position).fold(set, |set, position| self.swap(set, position))
    }

    /// Exchanges the element at a position of each tuple with the next.
    fn swap(&mut self, set: Set, position: usize) -> Set {
        if let Some(known) = self.swaps.get(&(set, position)) {
            return *known;
        }

        let begun = self.begin();
        if position == 0 {
            self.push_swapped(set);
        } else {
            for place in self.places(set) {
                let Edge { value, rest } = self.edges[place];
                let rest = self.swap(rest, position - 1);
                self.push(value, rest);
            }
        }

        let swapped = self.finish(begun);
        self.swaps.insert((set, position), swapped);
        swapped
    }

    fn push_swapped(&mut self, set: Set) {
        let mut by_second = Vec::new();
        for first in self.edges(set) {
            for second in self.edges(first.rest) {
                by_second.push((second.value, Edge { value: first.value, rest: second.rest }));
            }
        }
        // The sort is stable, so each group stays in ascending order.
        by_second.sort_by_key(|(second, _)| *second);

        for group in by_second.chunk_by(|a, b| a.0 == b.0) {
            let begun = self.begin();
            self.pending.extend(group.iter().map(|(_, edge)| *edge));
            let rest = self.finish(begun);
            self.push(group[0].0, rest);
        }
    }
}

impl std::hash::Hash for Edge {
    /// One word instead of two halves the time to hash a set.
    fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(u64::from(self.value) << 32 | u64::from(self.rest));
    }
}

/// A set with a store of its own.
pub(crate) struct Tuples {
    pub(crate) diagrams: Diagrams,
    pub(crate) set: Set,
}

impl Tuples {
    pub(crate) fn copy_of(from: &Diagrams, set: Set) -> Self {
        let mut diagrams = Diagrams::new();
        let set = diagrams.import(from, set, &|value| value);
        Self { diagrams, set }
    }

    /// Returns the tuples with each value replaced.
    pub(crate) fn map(&self, replace: &impl Fn(u32) -> u32) -> Self {
        let mut diagrams = Diagrams::new();
        let set = diagrams.import(&self.diagrams, self.set, replace);
        Self { diagrams, set }
    }

    pub(crate) fn add(&mut self, other: &Self) {
        let copy = self.diagrams.import(&other.diagrams, other.set, &|value| value);
        self.set = self.diagrams.union(self.set, copy);
    }

    pub(crate) fn values(&self) -> Vec<u32> {
        self.diagrams.values(self.set)
    }
}
