//! Finds the components that can be part of a violation, and so must stay while the other nodes reach the rest of it.
//!
//! One kind is half of a violating pair, which shows by trying the invariants of pairs on all known components. Most of these pairs never
//! occur in one state, so a failure or a panic here only limits the reduction. The other kind has a step that a deadlock may have too.

use std::ops::ControlFlow;

use framework::Address;
use framework::testing::{Envelope, Local, Locals, Parts, Predicate, View, guard};

use crate::storage::space::{ComponentId, Space, Successor};
use crate::strategy::engine::Engine;

/// The suspects among the components of a search.
pub(super) struct Suspects {
    /// The conjuncts of the invariants that are about pairs.
    invariants: Vec<Predicate>,
    /// By node, whether each of its first components is half of a violating pair.
    found: Vec<Vec<bool>>,
    /// By node, whether one of the invariants may apply to it.
    is_watched: Vec<bool>,
}

/// Two nodes by themselves, which is all that such an invariant sees.
struct Pair<'a>([(Address, &'a Local); 2]);

impl Locals for Pair<'_> {
    fn len(&self) -> usize {
        2
    }

    fn address(&self, i: usize) -> Address {
        self.0[i].0
    }

    fn local(&self, i: usize) -> &Local {
        self.0[i].1
    }

    fn messages(&self, _: &mut dyn FnMut(&Envelope) -> ControlFlow<()>) {}
}

impl Suspects {
    pub(super) fn new(engine: &Engine<'_>) -> Self {
        let Engine { settings, space, starts, .. } = engine;
        let conjuncts = settings.invariants.iter().flat_map(Predicate::conjuncts);
        let invariants = Vec::from_iter(conjuncts.filter(|it| matches!(it.parts(), Parts::EachPair(_))));
        let mut suspects = Self { invariants, found: vec![Vec::new(); space.len()], is_watched: Vec::new() };

        // Whether an invariant applies depends on the types alone, once both nodes have started.
        let is_started = |node: usize| framework::testing::Source::is_up(&space.state_ref(&starts[0]), node);
        let applies = |a: usize, b: usize| {
            let pair = pair_of(space, [(a, starts[0][a]), (b, starts[0][b])]);
            !is_started(a) || !is_started(b) || suspects.judge(&pair).is_some()
        };
        let is_watched =
            |a: usize| !suspects.invariants.is_empty() && (0..space.len()).any(|b| a != b && applies(a, b));
        suspects.is_watched = (0..space.len()).map(is_watched).collect();
        suspects
    }

    /// Returns for each node and component whether it is one, as far as the pairs were tried.
    pub(super) fn all(&self, space: &Space) -> Vec<Vec<bool>> {
        let of_node = |(node, in_pairs): (usize, &Vec<bool>)| {
            let is_suspect = |id: usize| {
                in_pairs.get(id) == Some(&true)
                    || space.seeks_deadlocks && has_idle_step(space, node, id as ComponentId)
            };
            (0..space.nodes[node].components.len()).map(is_suspect).collect()
        };
        self.found.iter().enumerate().map(of_node).collect()
    }

    /// Returns the number of pairs that were not tried yet.
    pub(super) fn untried(&self, space: &Space) -> u64 {
        let pairs = |count: &dyn Fn(usize) -> usize| {
            let counts =
                (0..space.len()).filter(|node| self.is_watched[*node]).map(|node| count(node) as u64);
            let (sum, squares) =
                counts.fold((0, 0), |(sum, squares), count| (sum + count, squares + count * count));
            (sum * sum - squares) / 2
        };
        pairs(&|node| space.nodes[node].components.len()) - pairs(&|node| self.found[node].len())
    }

    /// Tries the next new component with all earlier ones of other nodes. Returns the number of pairs, or `None` if none is new.
    pub(super) fn try_next(&mut self, space: &Space) -> Option<u64> {
        let is_behind = |node: &usize| self.found[*node].len() < space.nodes[*node].components.len();
        let node = (0..space.len()).filter(|node| self.is_watched[*node]).find(is_behind)?;
        let id = self.found[node].len() as ComponentId;

        let mut is_suspect = false;
        let mut pairs = 0;
        for other in (0..space.len()).filter(|other| *other != node) {
            for other_id in 0..self.found[other].len() {
                if is_suspect && self.found[other][other_id] {
                    continue;
                }
                pairs += 1;
                if self.judge(&pair_of(space, [(node, id), (other, other_id as ComponentId)])) == Some(false)
                {
                    is_suspect = true;
                    self.found[other][other_id] = true;
                }
            }
        }
        self.found[node].push(is_suspect);
        Some(pairs)
    }

    /// Returns whether the invariants hold for a pair, or `None` if none of them applies to it.
    fn judge(&self, pair: &Pair<'_>) -> Option<bool> {
        let view = View::new(pair);
        let judge_all = || {
            let outcomes = self.invariants.iter().filter_map(|invariant| match invariant.parts() {
                Parts::EachPair(check) => check(&view, pair.0[0].0, pair.0[1].0),
                _ => None,
            });
            outcomes.map(|outcome| outcome.is_ok()).reduce(|all, holds| all && holds)
        };
        guard::catch(judge_all).unwrap_or(Some(false))
    }
}

/// Returns whether a component has a step that does not rule out a deadlock: an optional action, or a handler whose choices may all
/// change nothing.
fn has_idle_step(space: &Space, node: usize, id: ComponentId) -> bool {
    let mut is_found = false;
    space.nodes[node].components.for_each_in_row(&space.layouts[node], id, |event, successor| {
        let is_from_other = event.group() != node && event.group() < space.len();
        let chooses = space.local(node, successor.id).is_choosing();
        is_found |= space.is_optional((node, event))
            || chooses && !is_from_other && !can_change(space, (node, id), successor);
    });
    is_found && !space.local(node, id).is_choosing()
}

/// Returns whether the known choices after a step can send to another node, or end at another component than the `origin`.
fn can_change(space: &Space, (node, origin): (usize, ComponentId), step: Successor) -> bool {
    // A component records its open choices, so these steps form a tree.
    let mut pending = vec![step];
    while let Some(step) = pending.pop() {
        let sends = space.sends(node, step.sent).iter().any(|(to, _)| usize::from(*to) != node);
        let chooses = space.local(node, step.id).is_choosing();
        if sends || !chooses && step.id != origin {
            return true;
        }
        if chooses {
            space.nodes[node]
                .components
                .for_each_in_row(&space.layouts[node], step.id, |_, next| pending.push(next));
        }
    }
    false
}

/// Returns components of two nodes, in the order in which the nodes were added.
fn pair_of(space: &Space, mut components: [(usize, ComponentId); 2]) -> Pair<'_> {
    if components[0].0 > components[1].0 {
        components.swap(0, 1);
    }
    Pair(components.map(|(node, id)| (space.addresses[node], space.local(node, id))))
}
