//! Chooses the image of a state that stands for all others.
//!
//! Any rule will do that chooses the same image from each state of an orbit. Each rule here first narrows the permutations down by
//! something that does not depend on the names of nodes, and then takes the image with the least hash among those that are left.
//!
//! *Sorting* gives each node a *signature*, a hash of all that the state says about it, whatever the other nodes are called. Only the
//! permutations that put the nodes in the order of their signatures are left. Nodes with equal signatures can usually trade places
//! without changing the state, and then one of their orders is enough.

use super::{Group, Images, Permutation, Space, Symmetry, Thing};
use crate::storage::space::ComponentId;

/// A set of permutations, by number.
type Permutations = u128;

/// The number of permutations up to which trying all of them is as fast as sorting.
const UNSORTED_MAX: usize = 6;

/// The state of an orbit that stands for all others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Representative {
    pub(crate) hash: u64,
    /// The permutation that leads to it.
    pub(crate) permutation: Permutation,
    /// The number of different states in the orbit.
    pub(crate) orbit: u64,
}

/// The tables of a group for sorting the nodes that it moves.
pub(super) struct Sorting {
    moved: Vec<usize>,
    /// For each of their places, the nodes that can take it, each with the permutations that put it there.
    takers: Vec<Vec<(usize, Permutations)>>,
    /// For each of them, the exchanges with an earlier node, the nearest first.
    exchanges: Vec<Vec<Exchange>>,
}

/// A permutation that exchanges two nodes, and moves no other.
struct Exchange {
    earlier: usize,
    permutation: Permutation,
    /// The permutations that keep the two in their order.
    in_order: Permutations,
}

impl Group {
    fn those(&self, is_wanted: impl Fn(&[usize]) -> bool) -> Permutations {
        let wanted = self.places.iter().enumerate().filter(|(_, places)| is_wanted(places));
        wanted.map(|(permutation, _)| 1 << permutation).sum()
    }
}

impl Sorting {
    /// Returns `None` if sorting gains nothing.
    pub(super) fn new(group: &Group) -> Option<Self> {
        let moved = Vec::from_iter((0..group.places[0].len()).filter(|node| !group.fixed.contains(node)));

        let takers_of = |place: &usize| {
            let all = moved.iter().map(|node| (*node, group.those(|places| places[*node] == *place)));
            all.filter(|(_, permutations)| *permutations != 0).collect()
        };
        let exchanges_of = |node: &usize| {
            let exchange = |earlier: usize| {
                let mut exchanged = group.places[0].clone();
                exchanged.swap(earlier, *node);
                let permutation = group.places.iter().position(|places| *places == exchanged)?;
                let in_order = group.those(|places| places[earlier] < places[*node]);
                Some(Exchange { earlier, permutation, in_order })
            };
            (0..*node).rev().filter_map(exchange).collect()
        };

        let takers = moved.iter().map(takers_of).collect();
        let exchanges = moved.iter().map(exchanges_of).collect();
        (group.len() > UNSORTED_MAX).then_some(Self { moved, takers, exchanges })
    }

    /// Returns the part that the first thing of an orbit has in the signature of each moved node, given the hashes of its images. It is
    /// the sum over the images in which that node has its first place.
    pub(super) fn parts(&self, group: &Group, hashes: &[u64]) -> impl Iterator<Item = u64> {
        self.moved.iter().map(move |node| {
            let first = group.places.iter().map(|places| places[*node]).min();
            let images = group.places.iter().zip(hashes).filter(|(places, _)| Some(places[*node]) == first);
            images.fold(0_u64, |sum, (_, hash)| sum.wrapping_add(*hash))
        })
    }

    /// Returns the permutations that sort the nodes by their signatures, as a selection sort would.
    fn sorted(&self, signatures: &[u64]) -> Permutations {
        let mut left = Permutations::MAX;
        for takers in &self.takers {
            let mut least = u64::MAX;
            let mut with_least = 0;
            for &(node, permutations) in takers {
                if permutations & left == 0 || signatures[node] > least {
                    continue;
                }
                with_least = permutations | if signatures[node] == least { with_least } else { 0 };
                least = signatures[node];
            }
            left &= with_least;
        }
        left
    }
}

impl Images {
    /// Adds the parts that a thing has in the signatures of the moved nodes.
    #[inline(always)]
    fn add_parts(&self, group: &Group, moved: &[usize], thing: Thing, signatures: &mut [u64]) {
        let (orbit, from_first) =
            self.known[thing.0][thing.1 as usize].expect("everything in a state has images");
        let parts = &self.parts[orbit as usize * moved.len()..][..moved.len()];
        let places = &group.places[usize::from(from_first)];
        for number in 0..moved.len() {
            let signature = &mut signatures[places[moved[number]]];
            *signature = signature.wrapping_add(parts[number]);
        }
    }
}

impl Space {
    /// Keeps the search to the representatives that older checkpoints store, and on which the counts of a reduced search depend.
    pub(crate) fn stop_sorting(&mut self) {
        if let Some(symmetry) = &mut self.symmetry {
            symmetry.sorting = None;
        }
    }

    /// Returns the state that stands for a state and all its images. `hashes` is memory to reuse.
    #[inline]
    pub(crate) fn representative(
        &self,
        symmetry: &Symmetry,
        ids: &[ComponentId],
        hashes: &mut Vec<u64>,
    ) -> Representative {
        let group = &symmetry.group;
        hashes.clear();

        let mut least = if let Some(sorting) = &symmetry.sorting {
            hashes.resize(self.len(), 0);
            self.by_sorting(symmetry, sorting, ids, hashes)
        } else if self.links.consume() && !group.fixed.is_empty() {
            hashes.resize(group.len(), 0);
            self.by_fixed_nodes(symmetry, ids, hashes)
        } else {
            hashes.resize(group.len(), 0);
            self.by_all_hashes(symmetry, ids, hashes)
        };

        if ids.len() > self.len() + self.outboxes.len() {
            least.hash = least.hash.wrapping_add(self.rest_hash(ids)).wrapping_sub(self.outboxes_hash(ids));
        }
        least
    }

    fn by_sorting(
        &self,
        symmetry: &Symmetry,
        sorting: &Sorting,
        ids: &[ComponentId],
        signatures: &mut [u64],
    ) -> Representative {
        let Symmetry { group, components, outboxes, .. } = symmetry;
        for (node, id) in ids[..self.len()].iter().enumerate() {
            components.add_parts(group, &sorting.moved, (node, *id), signatures);
        }
        for node in 0..self.outboxes.len() {
            outboxes.add_parts(group, &sorting.moved, (node, ids[self.outbox_word(node)]), signatures);
        }
        let sorted = sorting.sorted(signatures);

        let mut distinct = sorted;
        if !sorted.is_power_of_two() {
            let own_hash = self.hash_of_image(symmetry, ids, 0);
            for (node, exchanges) in sorting.moved.iter().zip(&sorting.exchanges) {
                let mut tied = exchanges.iter().filter(|it| signatures[it.earlier] == signatures[*node]);
                if let Some(it) =
                    tied.find(|it| self.hash_of_image(symmetry, ids, it.permutation) == own_hash)
                {
                    distinct &= it.in_order;
                }
            }
        }

        let mut least = self.least_among(symmetry, ids, distinct);
        least.orbit /= u64::from(sorted.count_ones() / distinct.count_ones());
        least
    }

    /// Leaves the images in which the nodes that never move, such as a coordinator, have the least hash.
    fn by_fixed_nodes(&self, symmetry: &Symmetry, ids: &[ComponentId], hashes: &mut [u64]) -> Representative {
        for &node in &symmetry.group.fixed {
            self.add_hashes(symmetry, ids, node, hashes);
        }

        let least = hashes.iter().copied().fold(u64::MAX, u64::min);
        let left = (0..hashes.len()).filter(|permutation| hashes[*permutation] == least);
        self.least_among(symmetry, ids, left.map(|permutation| 1 << permutation).sum())
    }

    /// Leaves all images, whose hashes it computes together.
    #[inline(always)]
    fn by_all_hashes(&self, symmetry: &Symmetry, ids: &[ComponentId], hashes: &mut [u64]) -> Representative {
        for node in 0..self.len() {
            self.add_hashes(symmetry, ids, node, hashes);
        }

        // Which hash is least cannot be predicted, so this must not branch.
        let mut hash = hashes[0];
        let mut permutation = 0;
        for (number, other) in hashes.iter().enumerate() {
            permutation = std::hint::select_unpredictable(*other < hash, number, permutation);
            hash = hash.min(*other);
        }

        let mut same = 0;
        for other in &*hashes {
            same += u32::from(*other == hash);
        }
        Representative { hash, permutation, orbit: (hashes.len() as u32 / same).into() }
    }

    /// Adds the hashes of a node's component and outbox under each permutation.
    #[inline(always)]
    fn add_hashes(&self, symmetry: &Symmetry, ids: &[ComponentId], node: usize, hashes: &mut [u64]) {
        let Symmetry { group, components, outboxes, .. } = symmetry;
        components.add_hashes(group, (node, ids[node]), hashes);
        if self.links.consume() {
            outboxes.add_hashes(group, (node, ids[self.outbox_word(node)]), hashes);
        }
    }

    /// Returns the image with the least hash under some permutations.
    fn least_among(
        &self,
        symmetry: &Symmetry,
        ids: &[ComponentId],
        mut left: Permutations,
    ) -> Representative {
        let mut least = Representative { hash: u64::MAX, permutation: 0, orbit: 0 };
        let mut same = 0;
        while left != 0 {
            let permutation = left.trailing_zeros() as usize;
            left &= left - 1;

            let hash = self.hash_of_image(symmetry, ids, permutation);
            if same == 0 || hash < least.hash {
                least = Representative { hash, permutation, ..least };
                same = 0;
            }
            same += u32::from(hash == least.hash);
        }
        Representative { orbit: (symmetry.group.len() as u32 / same).into(), ..least }
    }

    /// Returns the hash of the components and outboxes of an image.
    #[inline]
    fn hash_of_image(&self, symmetry: &Symmetry, ids: &[ComponentId], permutation: Permutation) -> u64 {
        let Symmetry { group, components, outboxes, .. } = symmetry;
        let mut hash = 0_u64;
        for (node, id) in ids[..self.len()].iter().enumerate() {
            hash = hash.wrapping_add(components.hash(group, (node, *id), permutation));
        }
        for node in 0..self.outboxes.len() {
            hash = hash.wrapping_add(outboxes.hash(group, (node, ids[self.outbox_word(node)]), permutation));
        }
        hash
    }
}
