//! The states from which a campaign restarts its walks: a shallow one for each abstract feature that it has seen.

use std::rc::Rc;

use ahash::AHashMap;
use framework::order;
use framework::sorted::SortedMap;
use framework::testing::Shape;

use super::tuning::TUNING;
use crate::strategy::walk::random::{Random, mix};

/// The estimated bytes of an archive and its states at which it evicts half of them. It is fixed, because results depend on it.
pub(super) const BYTES_MAX: usize = 56 << 20;

/// The resolution of a feature. Whole states soon become too many to revisit, while the coarser features single out the
/// few in which something unusual happened.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    /// The change of one node, with the kind of its cause.
    Step,
    /// The shapes of two nodes.
    Pair,
    /// The shapes of all nodes.
    Whole,
    /// The same, for states in which a minority of the servers still has its initial shape. Most bugs show in such a small
    /// scope, and it has few enough states to cover.
    Small,
    /// The shapes of all nodes, and what some of them have [lost](losses).
    Loss,
    /// The shapes of all nodes, in a state from which the guidance wants to look ahead.
    Danger,
}

/// The measures by which simple states are preferred.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    pub(super) depth: usize,
    /// The number of counters in the largest shape.
    pub(super) size: usize,
}

struct Cell<T> {
    feature: u64,
    state: Rc<T>,
    /// The least depth at which the feature was seen.
    depth: usize,
    /// The number of times that walks came here or started here.
    uses: usize,
}

impl<T> Cell<T> {
    /// Rare and shallow states are the best starts.
    fn cost(&self) -> usize {
        self.uses * (self.depth + TUNING.depth_doubling)
    }
}

struct Shelf<T> {
    cells: Vec<Cell<T>>,
    places: AHashMap<u64, usize>,
}

/// An archive of states of type `T`.
pub(super) struct Archive<T> {
    /// By level and size. Sizes do not compete, or the many large states would crowd out the rare small ones.
    shelves: [SortedMap<usize, Shelf<T>>; 6],
    cells: usize,
}

impl<T> Archive<T> {
    pub(super) fn new() -> Self {
        Self { shelves: Default::default(), cells: 0 }
    }

    /// Returns the approximate bytes in use, without those of the states.
    pub(super) fn bytes(&self) -> usize {
        self.cells * 3 * size_of::<Cell<T>>()
    }

    /// Counts a visit, and keeps the state that `save` returns if it is the shallowest, or nearly so and `replaces`. Returns whether
    /// the feature is new.
    pub(super) fn visit(
        &mut self,
        level: Level,
        feature: u64,
        extent: Extent,
        replaces: bool,
        save: impl FnOnce() -> Rc<T>,
    ) -> bool {
        let Extent { depth, size } = extent;
        let size = if matches!(level, Level::Step | Level::Pair) { 0 } else { size };
        let shelf = self.shelves[level as usize].entry(size);
        let Shelf { cells, places } =
            shelf.or_insert_with(|| Shelf { cells: Vec::new(), places: AHashMap::new() });
        let place = *places.entry(feature).or_insert(cells.len());
        let Some(cell) = cells.get_mut(place) else {
            self.cells += 1;
            cells.push(Cell { feature, state: save(), depth, uses: 1 });
            return true;
        };
        cell.uses += 1;
        // Shapes hide the messages of the past, so a slightly deeper state may lead somewhere else.
        if depth < cell.depth || replaces && depth < cell.depth + TUNING.depth_slack {
            cell.state = save();
            cell.depth = cell.depth.min(depth);
        }
        false
    }

    pub(super) fn has(&self, level: Level) -> bool {
        !self.shelves[level as usize].is_empty()
    }

    /// Drops the costlier half of the states.
    pub(super) fn evict(&mut self) {
        for Shelf { cells, places } in self.shelves.iter_mut().flat_map(SortedMap::values_mut) {
            order::sort_by_key(cells, Cell::cost);
            self.cells -= cells.drain(cells.len() / 2..).count();
            *places = cells.iter().map(|cell| cell.feature).zip(0..).collect();
        }
    }

    /// Draws a start by tournament selection.
    pub(super) fn draw(&mut self, level: Level, random: &mut Random) -> Option<Rc<T>> {
        // Each size is a fixed factor less likely than the one before; the least has little but the start.
        let shelves = &mut self.shelves[level as usize];
        let larger = match level {
            Level::Small => TUNING.larger_small,
            Level::Loss | Level::Danger => TUNING.larger_rare,
            _ => TUNING.larger,
        };
        let rank = (1..)
            .find(|_| !random.percent(larger))
            .and_then(|rank: usize| rank.checked_rem(shelves.len()))?;
        let cells = &mut shelves.values_mut().nth(rank)?.cells;
        let entrants = (0..cells.len().min(TUNING.tournament)).map(|_| random.below(cells.len()));
        let winner = entrants.min_by_key(|place| cells[*place].cost())?;
        cells[winner].uses += 1;
        Some(Rc::clone(&cells[winner].state))
    }
}

/// Hashes shapes in any order, with counters replaced by their ranks. `ranks` is scratch space.
pub(super) fn feature<'s>(shapes: impl Iterator<Item = &'s Shape> + Clone, ranks: &mut Vec<u64>) -> u64 {
    ranks.clear();
    for counter in shapes.clone().flat_map(Shape::counters) {
        if let Err(place) = ranks.binary_search(counter) {
            ranks.insert(place, *counter);
        }
    }
    let hash = |shape: &Shape| {
        let ranked = shape.counters().iter().map(|counter| ranks.partition_point(|other| other < counter));
        ranked.fold(mix(shape.facts(), 0), |hash, rank| mix(hash, rank as u64))
    };
    shapes.map(hash).fold(0, u64::wrapping_add)
}

/// Hashes the nodes that have lost a counter since their `peaks`, if there are any.
///
/// An old message does harm when it speaks of something that its node no longer has, such as entries that were overwritten. Shapes
/// alone would let a shallower state without that past displace such a state.
pub(super) fn losses(shapes: &[Rc<Shape>], peaks: &[Rc<Shape>], ranks: &mut Vec<u64>) -> Option<u64> {
    let has_lost = |(now, peak): &(&Rc<Shape>, &Rc<Shape>)| {
        !now.counters().is_empty() && peak.counters().iter().any(|counter| !now.counters().contains(counter))
    };
    let hash =
        |(now, peak): (&Rc<Shape>, &Rc<Shape>)| mix(now.facts(), feature([&**now, peak].into_iter(), ranks));
    shapes.iter().zip(peaks).filter(has_lost).map(hash).reduce(u64::wrapping_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(nodes: &[(bool, u64)]) -> u64 {
        let shape = |(leads, term): &(bool, u64)| Shape::default().fact(*leads).counter(*term).clone();
        feature(nodes.iter().map(shape).collect::<Vec<_>>().iter(), &mut Vec::new())
    }

    #[test]
    fn features_ignore_the_order_of_nodes_and_the_size_of_counters() {
        assert_eq!(of(&[(true, 2), (false, 1)]), of(&[(false, 7), (true, 40)]));
        assert_ne!(of(&[(true, 2), (false, 1)]), of(&[(true, 1), (false, 2)]));
        assert_ne!(of(&[(true, 2), (false, 1)]), of(&[(true, 2), (false, 2)]));
    }

    #[test]
    fn only_a_counter_that_is_gone_is_a_loss() {
        let shape = |counters: &[u64]| {
            [Rc::new(counters.iter().copied().fold(&mut Shape::default(), Shape::counter).clone())]
        };
        let lost = |peak: &[u64], now: &[u64]| losses(&shape(now), &shape(peak), &mut Vec::new());
        assert_eq!(lost(&[1, 1, 1], &[1, 1]), None);
        assert_eq!(lost(&[1, 1], &[2]), lost(&[4, 4], &[9]));
        assert_ne!(lost(&[1, 1], &[2]), lost(&[1, 1, 1], &[2]));
    }

    #[test]
    fn a_full_archive_keeps_its_shallow_states() {
        let mut archive = Archive::new();
        for depth in (0..100).rev() {
            assert!(
                archive.visit(Level::Whole, depth as u64, Extent { depth, size: 0 }, true, || Rc::new(depth))
            );
        }
        archive.evict();
        let kept = &archive.shelves[Level::Whole as usize][&0].cells;
        assert!(kept.len() == 50 && kept.iter().all(|cell| *cell.state < 50));
    }
}
