//! Learns which views one property cannot tell apart.
//!
//! The property runs on one representative of each group of views. If it reads only facets on which the group agrees, it would have taken
//! the same path on every other member. Otherwise the group is split by such a facet, and the check is repeated.

use std::collections::{BTreeMap, BTreeSet};

use crate::nodes::{Nodes, StateId};
use crate::tuple::take_reads;

pub(crate) struct Partition {
    /// The members of each group, by its representative.
    groups: BTreeMap<StateId, Vec<StateId>>,
    /// By view.
    representatives: Vec<StateId>,
    /// By representative, the facets on which its group agrees, as bits.
    agreed: Vec<u32>,
    /// The groups to split, with the facets to split them by.
    disputed: BTreeMap<StateId, u32>,
}

impl Partition {
    /// Returns the partition in which each node has one group for its marked views, and one for the others.
    pub(crate) fn new(nodes: &Nodes, views: &[StateId], is_marked: impl Fn(StateId) -> bool) -> Self {
        let mut partition = Self {
            groups: BTreeMap::new(),
            representatives: nodes.ids().collect(),
            agreed: vec![0; nodes.ids().len()],
            disputed: BTreeMap::new(),
        };
        partition.add_groups(nodes, views, |view| nodes[view].node as u32 * 2 + u32::from(is_marked(view)));
        partition
    }

    fn add_groups(&mut self, nodes: &Nodes, views: &[StateId], key: impl Fn(StateId) -> u32) {
        let mut groups: BTreeMap<u32, Vec<StateId>> = BTreeMap::new();
        for &view in views {
            groups.entry(key(view)).or_default().push(view);
        }

        for members in groups.into_values() {
            let first = members[0];
            take_reads(nodes, first);

            let mut agreed = members.iter().fold(u32::MAX, |all, member| all & nodes[*member].known_facets());
            for (facet, value) in nodes[first].facets.iter().enumerate() {
                if members.iter().any(|member| nodes[*member].facets.get(facet) != Some(value)) {
                    agreed &= !(1 << facet);
                }
            }
            self.agreed[first as usize] = agreed;

            for member in &members {
                self.representatives[*member as usize] = first;
            }
            self.groups.insert(first, members);
        }
    }

    pub(crate) fn representative(&self, view: StateId) -> StateId {
        self.representatives[view as usize]
    }

    /// Returns whether a group agrees on the facets that were read. If not, it will be split.
    pub(crate) fn agrees(&mut self, representative: StateId, read: u32) -> bool {
        let disputed = read & !self.agreed[representative as usize];
        if disputed != 0 {
            *self.disputed.entry(representative).or_default() |= disputed;
        }
        disputed == 0
    }

    pub(crate) fn is_stable(&self) -> bool {
        self.disputed.is_empty()
    }

    /// Splits each disputed group by its first disputed facet, which may decide whether the others are read. Returns `false` if the views
    /// lack that facet.
    pub(crate) fn refine(&mut self, nodes: &Nodes) -> bool {
        for (representative, disputed) in std::mem::take(&mut self.disputed) {
            let facet = disputed.trailing_zeros() as usize;
            let members = self.groups.remove(&representative).unwrap_or_default();
            if members.iter().any(|member| facet >= nodes[*member].facets.len()) {
                return false;
            }
            self.add_groups(nodes, &members, |view| nodes[view].facets[facet]);
        }
        true
    }

    /// Returns all states whose views are in a group.
    pub(crate) fn states(&self, nodes: &Nodes, representative: StateId) -> Vec<StateId> {
        let views =
            BTreeSet::from_iter(self.groups[&representative].iter().map(|member| nodes[*member].view));
        nodes.ids().filter(|state| views.contains(&nodes[*state].view)).collect()
    }
}
