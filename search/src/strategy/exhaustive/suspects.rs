//! Finds the components that can be half of a violating pair, by trying the invariants of pairs on all known ones.
//!
//! Most of these pairs never occur in one state. A failure or a panic here is therefore no finding, and only limits the reduction.

use std::ops::ControlFlow;

use framework::Address;
use framework::testing::{Envelope, Local, Locals, Parts, Predicate, View, guard};

use crate::storage::space::{ComponentId, Space};
use crate::strategy::engine::Engine;

/// The suspects among the components of a search.
pub(super) struct Suspects {
    /// The conjuncts of the invariants that are about pairs.
    invariants: Vec<Predicate>,
    /// By node, whether each of its first components is one.
    pub(super) found: Vec<Vec<bool>>,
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

/// Returns components of two nodes, in the order in which the nodes were added.
fn pair_of(space: &Space, mut components: [(usize, ComponentId); 2]) -> Pair<'_> {
    if components[0].0 > components[1].0 {
        components.swap(0, 1);
    }
    Pair(components.map(|(node, id)| (space.addresses[node], space.local(node, id))))
}
