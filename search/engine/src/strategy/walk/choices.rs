//! The events that a probe can choose from, without those that are known to change nothing. Any other may be drawn, but one
//! that was tried before is less likely.

use super::random::Random;

/// The weight of a fresh item. That of a stale one is 1.
///
/// Most messages do something when they first arrive and nothing later; but some mistakes only show when an old one arrives
/// again. With this weight, a step of a Raft tries 2.2 events instead of 3.5, and its mistakes are found after no more steps
/// than if all events are drawn alike.
pub(crate) const FRESH: usize = 4;

/// A list whose items are open or closed. An item is fresh until it is closed for the first time, and stale afterwards.
#[derive(Clone, Debug)]
pub(crate) struct Choices<T> {
    /// First the fresh items, then the stale ones, then those that are closed.
    items: Vec<T>,
    // Invariant: fresh <= open <= items.len().
    fresh: usize,
    open: usize,
}

impl<T> Default for Choices<T> {
    fn default() -> Self {
        Self { items: Vec::new(), fresh: 0, open: 0 }
    }
}

impl<T> Choices<T> {
    /// Adds a fresh item.
    pub(crate) fn add(&mut self, item: T) {
        self.items.push(item);
        let last = self.items.len() - 1;
        self.items.swap(self.open, last);
        self.items.swap(self.fresh, self.open);
        self.open += 1;
        self.fresh += 1;
    }

    /// Adds a stale item.
    pub(crate) fn add_stale(&mut self, item: T) {
        self.add(item);
        self.fresh -= 1;
    }

    /// Returns the sum of the weights of all open items, of which the stale ones together have at most `stale_max`.
    pub(crate) fn weight(&self, stale_max: usize) -> usize {
        self.fresh * FRESH + (self.open - self.fresh).min(stale_max)
    }

    /// Returns the place of an open item for a number below the [weight](Self::weight).
    pub(crate) fn place(&self, number: usize, random: &mut Random) -> usize {
        if number < self.fresh * FRESH {
            number / FRESH
        } else {
            self.fresh + random.below(self.open - self.fresh)
        }
    }

    /// Returns all items, open or closed.
    pub(crate) fn items(&self) -> &[T] {
        &self.items
    }

    pub(crate) fn is_fresh(&self, place: usize) -> bool {
        place < self.fresh
    }

    /// Returns the open item at a place.
    pub(crate) fn get(&self, place: usize) -> &T {
        &self.items[..self.open][place]
    }

    /// Closes the open item at a place.
    pub(crate) fn close(&mut self, mut place: usize) {
        if place < self.fresh {
            self.fresh -= 1;
            self.items.swap(place, self.fresh);
            place = self.fresh;
        }
        self.open -= 1;
        self.items.swap(place, self.open);
    }

    /// Opens all items.
    pub(crate) fn reopen(&mut self) {
        self.open = self.items.len();
    }

    /// Removes all items.
    pub(crate) fn clear(&mut self) {
        self.items.clear();
        (self.fresh, self.open) = (0, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the weight of each open item.
    fn weights(choices: &Choices<char>) -> Vec<(char, usize)> {
        let weight = |place| (*choices.get(place), if choices.is_fresh(place) { FRESH } else { 1 });
        let mut items: Vec<(char, usize)> = (0..choices.open).map(weight).collect();
        items.sort_unstable();
        assert_eq!(choices.weight(usize::MAX), items.iter().map(|(_, weight)| weight).sum::<usize>());
        items
    }

    #[test]
    fn closed_items_are_not_offered_until_they_are_opened_again_and_less_often_then() {
        let mut choices = Choices::default();
        "abcde".chars().for_each(|item| choices.add(item));
        let close = |choices: &mut Choices<char>, item| {
            let place = (0..choices.open).find(|place| *choices.get(*place) == item).unwrap();
            choices.close(place);
        };
        close(&mut choices, 'b');
        close(&mut choices, 'a');
        assert_eq!(weights(&choices), [('c', FRESH), ('d', FRESH), ('e', FRESH)]);
        choices.add('f');
        choices.reopen();
        let all = [('a', 1), ('b', 1), ('c', FRESH), ('d', FRESH), ('e', FRESH), ('f', FRESH)];
        assert_eq!(weights(&choices), all);
        close(&mut choices, 'a');
        close(&mut choices, 'f');
        assert_eq!(weights(&choices), [('b', 1), ('c', FRESH), ('d', FRESH), ('e', FRESH)]);
    }
}
