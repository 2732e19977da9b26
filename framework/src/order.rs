//! Sorting outside the inner loops. The standard library's sorts are compiled again for each type and key, to about 10 KB of optimized
//! code each. This one is compiled once.

use std::cmp::Ordering;

/// The greatest length that is sorted by insertion, which allocates nothing.
const SHORT: usize = 12;

/// A stable sort, for slices that are short, or whose sorting takes no measurable share of a search.
pub fn sort_by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    if items.len() <= SHORT {
        for next in 1..items.len() {
            let mut place = next;
            while place > 0 && compare(&items[place - 1], &items[place]).is_gt() {
                items.swap(place - 1, place);
                place -= 1;
            }
        }
        return;
    }

    let swaps = swaps(items.len(), &|a, b| compare(&items[a], &items[b]));
    for (a, b) in swaps {
        items.swap(a, b);
    }
}

/// The same, in the order of the items.
pub fn sort<T: Ord>(items: &mut [T]) {
    sort_by(items, T::cmp);
}

/// The same, by a key.
pub fn sort_by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    sort_by(items, |a, b| key(a).cmp(&key(b)));
}

/// Collects a `BTreeSet` or a `BTreeMap` by insertion. Their `FromIterator` has a sort of its own for each type.
pub fn inserted<T, C: Default + Extend<T>>(items: impl IntoIterator<Item = T>) -> C {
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
            for len in [6, SHORT + 1] {
                let mut items = Vec::from_iter((0..len).map(|i| (digits >> (2 * (i % 6)) & 3, i)));
                let mut expected = items.clone();
                expected.sort_by_key(|item| item.0);
                sort_by_key(&mut items, |item| item.0);
                assert_eq!(items, expected);
            }
        }
    }
}
