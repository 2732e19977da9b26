//! Compares the collections with the standard library's B-trees, on every short sequence of operations.

use std::collections::{BTreeMap, BTreeSet};

use super::{SortedMap, SortedSet};

/// Returns every sequence of four operations, each as one of four kinds and one of three keys.
fn sequences() -> impl Iterator<Item = [(usize, usize); 4]> {
    let digit = |number: usize, place: u32| number / 12_usize.pow(place) % 12;
    let operations = move |number| [0, 1, 2, 3].map(|place| digit(number, place)).map(|it| (it / 3, it % 3));
    (0..12_usize.pow(4)).map(operations)
}

#[test]
fn a_map_agrees_with_a_b_tree() {
    for operations in sequences() {
        let mut map = SortedMap::new();
        let mut tree = BTreeMap::new();

        for (value, (kind, key)) in operations.into_iter().enumerate() {
            match kind {
                0 => assert_eq!(map.insert(key, value), tree.insert(key, value)),
                1 => assert_eq!(map.entry(key).or_insert(value), tree.entry(key).or_insert(value)),
                2 => assert_eq!(map.remove(&key), tree.remove(&key)),
                _ => assert_eq!(map.pop_first(), tree.pop_first()),
            }
            assert_eq!(map.get(&1), tree.get(&1));
        }

        assert_eq!(format!("{map:?}"), format!("{tree:?}"));
        assert_eq!(postcard::to_vec(&map), postcard::to_vec(&tree));
    }
}

#[test]
fn a_set_agrees_with_a_b_tree() {
    for operations in sequences() {
        let mut sets = [SortedSet::new(), SortedSet::new()];
        let mut trees = [BTreeSet::new(), BTreeSet::new()];

        for (kind, key) in operations {
            match kind {
                0 | 1 => assert_eq!(sets[kind].insert(key), trees[kind].insert(key)),
                2 => assert_eq!(sets[0].remove(&key), trees[0].remove(&key)),
                _ => assert_eq!(sets[0].contains(&key), trees[0].contains(&key)),
            }
        }

        assert_eq!(format!("{sets:?}"), format!("{trees:?}"));
        assert!(sets[0].difference(&sets[1]).eq(trees[0].difference(&trees[1])));
        assert_eq!(sets[0].is_subset(&sets[1]), trees[0].is_subset(&trees[1]));
    }
}
