//! Checks that the predicates treat servers alike: each state must have the same finding as all its images.

use super::memory::{WholeMemory, locals_of};
use super::table::Table;
use super::{Changed, Evaluator, Finding, Properties, Role};
use crate::storage::space::{ComponentId, Space, Symmetry};

/// The states that are known to have the same finding as their images.
#[derive(Default)]
pub(super) struct SymmetryMemory {
    by_locals: WholeMemory<()>,
    /// If all predicates are invariants of one node or two, the pairs of locals for which they hold in every image. These repeat far more.
    by_pairs: Table<()>,
}

/// Returns the keys of the pairs that a node has in a state, among them the one with itself.
fn pairs_of(space: &Space, ids: &[ComponentId], node: usize) -> impl Iterator<Item = [u32; 4]> {
    let own = space.local_of(node, ids[node]);
    (0..space.len()).map(move |other| [node as u32, own, other as u32, space.local_of(other, ids[other])])
}

impl Evaluator {
    /// Looks for a predicate that tells servers apart which are alike: one that makes a difference between a state with this finding and
    /// an image of it. Returns it in words.
    pub(crate) fn difference(
        &mut self,
        properties: &Properties<'_>,
        (space, symmetry): (&Space, &Symmetry),
        ids: &[ComponentId],
        changed: Changed,
        finding: Option<&Finding>,
    ) -> Option<String> {
        let is_by_pairs =
            properties.others.is_empty() && properties.settings.monitors.is_empty() && finding.is_none();
        let memory = &mut self.symmetric;
        let is_known = match changed {
            Changed::Sent(_) if is_by_pairs => true,
            Changed::Local(node) if is_by_pairs => {
                pairs_of(space, ids, node).all(|key| memory.by_pairs.get(&key).is_some())
            }
            _ => {
                locals_of(&mut self.key, space, ids);
                memory.by_locals.is_useful() && memory.by_locals.answer(&self.key).is_some()
            }
        };
        if is_known {
            return None;
        }

        let mut image = std::mem::take(&mut self.image);
        let other = symmetry.exchanges().find_map(|(permutation, places)| {
            image.clear();
            space.push_image(symmetry, ids, permutation, &mut image);
            let other = self.check(properties, space, &image, changed.image(places), Role::Reached);
            (other.as_ref() != finding).then_some(other)
        });
        self.image = image;

        match (other, changed) {
            (Some(other), _) => return Some(describe(properties, finding.or(other.as_ref())?)),
            (None, Changed::Local(node)) if is_by_pairs => {
                let by_pairs = &mut self.symmetric.by_pairs;
                for key in pairs_of(space, ids, node) {
                    if by_pairs.get(&key).is_none() {
                        by_pairs.insert(&key, ());
                    }
                }
            }
            _ if self.symmetric.by_locals.is_useful() && !self.has_read_network() => {
                locals_of(&mut self.key, space, ids);
                self.symmetric.by_locals.remember(&self.key, ());
            }
            _ => {}
        }
        None
    }
}

fn describe(properties: &Properties<'_>, finding: &Finding) -> String {
    let settings = properties.settings;
    let name = match finding {
        Finding::Violates(invariant) => settings.name_of_invariant(*invariant),
        Finding::Matches(goal) => settings.goals[*goal].name(),
        Finding::Pruned(prune) => settings.prunes[*prune].name(),
        Finding::Panics(predicate, _) => predicate,
    };
    format!("the predicate `{name}` tells servers apart")
}
