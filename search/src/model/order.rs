//! Sorting outside the inner loops. The standard library's sorts are compiled again for each type and key, to about 10 KB of optimized
//! code each. This one is compiled once.

use std::cmp::Ordering;

/// A stable sort, for slices whose sorting takes no measurable share of a search.
pub(crate) fn sort_by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let swaps = swaps(items.len(), &|a, b| compare(&items[a], &items[b]));
    for (a, b) in swaps {
        items.swap(a, b);
    }
}

/// The same, by a key.
pub(crate) fn sort_by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    sort_by(items, |a, b| key(a).cmp(&key(b)));
}

/// Collects a `BTreeSet` or a `BTreeMap` by insertion. Their `FromIterator` has a sort of its own for each type.
pub(crate) fn inserted<T, C: Default + Extend<T>>(items: impl IntoIterator<Item = T>) -> C {
    let mut collection = C::default();
    collection.extend(items);
    collection
}

/// Returns the swaps that sort `len` items: those that rotate each cycle of the sorting permutation.
#[inline(never)]
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|a, b| compare(*a, *b));
    let mut swaps = Vec::new();
    for first in 0..len {
        let mut here = first;
        loop {
            let source = std::mem::replace(&mut sources[here], here);
            if source == first {
                break;
            }
            swaps.push((here, source));
            here = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_agrees_with_the_stable_sort_of_the_standard_library() {
        for digits in 0..4_usize.pow(6) {
            let mut items: Vec<(usize, usize)> = (0..6).map(|i| (digits >> (2 * i) & 3, i)).collect();
            let mut expected = items.clone();
            expected.sort_by_key(|item| item.0);
            sort_by_key(&mut items, |item| item.0);
            assert_eq!(items, expected);
        }
    }
}
