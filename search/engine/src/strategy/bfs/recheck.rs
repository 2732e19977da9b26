//! Checks the states and steps of a checkpoint again. Predicates are code, and may depend on options, so nothing else can tell whether
//! they have changed.

use ahash::AHashSet;
use framework::testing::View;

use super::{BLOCK, Bfs, Position};
use crate::model::deadlock;
use crate::storage::failure::Fallible;
use crate::storage::space::{ComponentId, EventId, LocalId, Miss};
use crate::storage::visited::{mix, record_of};
use crate::strategy::bfs::explored::Visit;
use crate::strategy::checkpoint::is_crash_point;
use crate::strategy::properties::{Changed, Evaluator, Finding, Role};

/// A change that invalidates a checkpoint.
pub(super) enum Change {
    Handlers,
    Predicates,
}

/// The findings of one thread.
#[derive(Default)]
struct Tally {
    other_handlers: bool,
    other_predicates: bool,
    pruned: Vec<u64>,
    hash_of_pruned: u64,
    /// The findings of the unfinished level: the step invariants that fail, and whether there is a deadlock.
    violated_steps: AHashSet<usize>,
    is_stuck: bool,
    /// The crashes in handlers that were tried.
    tried: AHashSet<(usize, LocalId, EventId)>,
}

impl Bfs<'_> {
    /// Returns what has changed, if a new search would not have the findings of the checkpoint. `saved` is its hash of the
    /// pruned states.
    pub(super) fn recheck(&mut self, at: &Position, saved: Option<u64>) -> Fallible<Option<Change>> {
        let engine = &self.engine;
        // For each shard, the first state that is not expanded yet.
        let (mut blocks, mut unexpanded) = (at.expanded as u32, Vec::new());
        for part in &at.frontier {
            let own = blocks.min(part.len.div_ceil(BLOCK));
            unexpanded.push(part.first + part.len.min(own * BLOCK));
            blocks -= own;
        }
        let make = || Tally { pruned: vec![0; engine.pruned.len()], ..Tally::default() };
        let tallies = self.try_for_each_shard(make, |tally, shard| {
            engine.properties.with_evaluator(|evaluator| {
                self.try_for_each_state_of(shard, |visit| {
                    if visit.state.is_multiple_of(1 << 12) {
                        engine.settings.supervision.still_works();
                    }
                    if self.recheck_state(at, visit, evaluator, tally)
                        && record_of(visit.state) < unexpanded[shard]
                    {
                        self.recheck_steps(at, visit, evaluator, tally);
                    }
                })
            })
        })?;
        let pruned =
            (0..engine.pruned.len()).map(|prune| tallies.iter().map(|it| it.pruned[prune]).sum::<u64>());
        let violated_step = tallies.iter().flat_map(|it| it.violated_steps.iter().copied()).min();
        self.pruned = tallies.iter().map(|it| it.hash_of_pruned).fold(0, u64::wrapping_add);
        let agree = !tallies.iter().any(|it| it.other_predicates)
            && saved.is_none_or(|saved| saved == self.pruned)
            && pruned.eq(engine.pruned.iter().copied())
            && violated_step == at.findings.violated_step.map(|step| step.invariant)
            && tallies.iter().any(|it| it.is_stuck) == at.findings.stuck.is_some();
        self.engine.properties.settle();
        let other_handlers = tallies.iter().any(|it| it.other_handlers).then_some(Change::Handlers);
        Ok(other_handlers.or((!agree).then_some(Change::Predicates)))
    }

    /// Checks a state. Returns whether a search expands it.
    fn recheck_state(
        &self,
        at: &Position,
        visit: Visit<'_>,
        evaluator: &mut Evaluator,
        tally: &mut Tally,
    ) -> bool {
        let (space, properties) = (&self.engine.space, &self.engine.properties);
        let (violated, goals) = (at.findings.violated, &at.findings.goals);
        let is_start = self.engine.starts.iter().any(|start| start == visit.ids);
        let role = if is_start { Role::Start } else { Role::Reached };
        let finding = evaluator.check(properties, space, visit.ids, Changed::Everything, role);
        // Only the unfinished level can have findings.
        let is_last = visit.depth > at.depth;
        tally.other_predicates |= match finding {
            None => violated.iter().chain(goals).any(|found| found.2 == visit.state),
            Some(Finding::Pruned(prune)) => {
                tally.pruned[prune] += 1;
                tally.hash_of_pruned = tally.hash_of_pruned.wrapping_add(mix(space.hash_of(visit.ids)));
                false
            }
            Some(Finding::Violates(_)) => !is_last || violated.is_none(),
            Some(Finding::Matches(_)) => !is_last || goals.is_empty(),
            Some(Finding::Panics(..)) => true,
        };
        if let Some(symmetry) = space.symmetry.as_deref().filter(|_| !is_start) {
            let difference = evaluator.difference(
                properties,
                (space, symmetry),
                visit.ids,
                Changed::Everything,
                finding.as_ref(),
            );
            tally.other_predicates |= difference.is_some();
        }
        finding.is_none()
    }

    /// Checks the steps of an expanded state, and whether it is a deadlock.
    fn recheck_steps(&self, at: &Position, visit: Visit<'_>, evaluator: &mut Evaluator, tally: &mut Tally) {
        let (space, settings, ids) = (&self.engine.space, self.engine.settings, visit.ids);
        let is_early = visit.depth < at.depth;
        let has_steps = !settings.step_invariants.is_empty();
        let mut check = |node: usize, event, successor| match successor {
            None if space.layer_of(event).0 > 0
                && tally.tried.insert((node, space.local_of(node, ids[node]), event)) =>
            {
                tally.other_handlers |=
                    is_crash_point(space, Miss { node: node as u32, component: ids[node], event });
            }
            Some(next)
                if has_steps
                    && !space.stutters(ids, node, event, successor)
                    && !space.has_to_wait(ids, node, event) =>
            {
                match evaluator.check_step(&self.engine.properties, space, ids, (node, event), next) {
                    None => {}
                    Some(Ok(invariant)) if !is_early => _ = tally.violated_steps.insert(invariant),
                    Some(_) => tally.other_predicates = true,
                }
            }
            _ => {}
        };
        if has_steps || space.layers > 1 {
            space.for_each_step(ids, |node, event, successor| {
                check(node, event, successor);
                true
            });
        }
        let Some(ends) = settings.stuck.as_ref().filter(|_| space.capacity.is_none() && space.is_idle(ids))
        else {
            return;
        };
        let may_end = |ids: &[ComponentId]| deadlock::may_end(ends, &View::new(&space.state_ref(ids)));
        let here = may_end(ids);
        settings.partial_ends.note(ends, &View::new(&space.state_ref(ids)));
        tally.is_stuck |= here == Ok(false);
        tally.other_predicates |= here.is_err()
            || (is_early && here == Ok(false))
            || space.images(ids).any(|image| may_end(&image) != here);
    }
}
