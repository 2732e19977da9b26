//! Maps and sets in sorted vectors, for the small collections of this project's own crates.
//!
//! They behave, print and serialize as `BTreeMap` and `BTreeSet` do. But a B-tree is compiled again for each type of entry, to about
//! twenty times as much code, and users wait for that in their first build. An insertion takes linear time here, so a collection that
//! grows with a search or a run should remain a B-tree.

mod map;
mod set;
#[cfg(test)]
mod tests;

pub use map::{Entry, SortedMap};
pub use set::SortedSet;
