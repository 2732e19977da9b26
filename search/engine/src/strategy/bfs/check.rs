//! Checks new states against the predicates, and expanded ones for deadlock.

use framework::order;
use framework::testing::View;

use super::Bfs;
use super::expand::Output;
use super::findings::{LevelFindings, keep_least};
use crate::model::deadlock;
use crate::storage::failure::Fallible;
use crate::storage::space::ComponentId;
use crate::storage::visited::{Moved, Shard, StateIndex, mix, state_index};
use crate::strategy::engine::{Ending, Found};
use crate::strategy::properties::{Changed, Finding, Role};

/// A finding at a state of a shard, with the state's hash and record.
type NewFinding = (Finding, u64, u32);

impl Bfs<'_> {
    /// Checks the states that were just added.
    pub(super) fn check(
        &mut self,
        depth: u32,
        small: bool,
        findings: &mut LevelFindings,
    ) -> Fallible<Option<Ending>> {
        let properties = &self.engine.properties;
        let space = &self.engine.space;
        let starts = &self.engine.starts;
        let check = |shard: &mut Shard| {
            let digest = shard.take_digest();
            let mut found: Vec<NewFinding> = Vec::new();
            let mut difference = None;
            if shard.new.is_empty() || properties.is_empty() {
                return (digest, found, difference);
            }
            properties.with_evaluator(|evaluator| {
                for record in shard.new.clone() {
                    let Moved { node, before } = shard.moved(record);
                    if node == Moved::SKIP {
                        continue;
                    }
                    let ids = shard.components(record);
                    let changed = Changed::since(space, ids, node.into(), before);
                    let finding = evaluator.check(properties, space, ids, changed, Role::Reached);
                    if let Some(symmetry) = space.symmetry.as_deref()
                        && difference.is_none()
                    {
                        let finding = finding.as_ref();
                        difference =
                            evaluator.difference(properties, (space, symmetry), ids, changed, finding);
                    }
                    if let Some(finding) = finding {
                        // A start is never pruned, even if it is reached from another start.
                        if matches!(finding, Finding::Pruned(_)) && starts.iter().any(|start| start == ids) {
                            continue;
                        }
                        found.push((finding, space.hash_of(ids), record));
                        shard.skip(record);
                    }
                }
            });
            (digest, found, difference)
        };
        let checked: Vec<(u64, Vec<NewFinding>, Option<String>)> =
            self.engine.pool.map(small, &mut self.storage.shards, check);
        self.engine.properties.settle();
        let (checked, reads): (Vec<_>, Vec<_>) =
            self.storage.peers.all((checked, self.engine.properties.reads.clone()))?.into_iter().unzip();
        self.engine.properties.join(reads);
        let checked = self.storage.peers.by_shard(checked);
        let mut panic: Option<(u64, String, String, StateIndex)> = None;
        for (number, (digest, found, difference)) in checked.into_iter().enumerate() {
            if let Some(difference) = difference {
                self.engine.space.note_difference(difference);
            }
            let level = &mut self.digests[depth as usize];
            *level = level.wrapping_add(digest);
            for (finding, hash, record) in found {
                let state = state_index(number, record);
                match finding {
                    Finding::Violates(invariant) => {
                        keep_least(&mut findings.violated, (invariant, hash, state));
                    }
                    Finding::Matches(goal) => findings.goals.push((goal, hash, state)),
                    Finding::Pruned(prune) => {
                        self.engine.pruned[prune] += 1;
                        self.pruned = self.pruned.wrapping_add(mix(hash));
                    }
                    Finding::Panics(predicate, text) => {
                        keep_least(&mut panic, (hash, predicate, text, state))
                    }
                }
            }
        }
        // The next stage starts from at most this many goal states.
        let keep = self.engine.settings.max_goal_states.max(1);
        if findings.goals.len() > keep {
            order::sort_by(&mut findings.goals, Ord::cmp);
            findings.goals.truncate(keep);
        }
        let Some((_, predicate, panic, state)) = panic else { return Ok(None) };
        Ok(Some(Ending::Found(Found::PredicatePanic { predicate, panic, at: self.path(state)? })))
    }

    /// Notes the stuck states among those that were just expanded. An event that the commutation rule leaves out counts:
    /// it was worked out where it was possible first, so the masks know whether it changes anything.
    pub(super) fn note_stuck(
        &mut self,
        outputs: &[Output],
        findings: &mut LevelFindings,
    ) -> Fallible<Option<Ending>> {
        // Only the graph of the liveness check can tell whether a capacity has caused a deadlock.
        let Some(ends) = self.engine.settings.stuck.as_ref().filter(|_| self.engine.space.capacity.is_none())
        else {
            return Ok(None);
        };
        let space = &self.engine.space;
        let partial_ends = &self.engine.settings.partial_ends;
        let may_end = |ids: &[ComponentId]| deadlock::may_end(ends, &View::new(&space.state_ref(ids)));
        let mut panic: Option<(u64, StateIndex, (String, String))> = None;
        let mut stuck = None;
        let mut is_symmetric = true;
        for state in outputs.iter().flat_map(|output| &output.still) {
            let ids = self.storage.components(*state);
            if !space.is_idle(ids) {
                continue;
            }
            let ends_here = may_end(ids);
            is_symmetric &=
                space.images(ids).all(|image| may_end(&image).ok() == ends_here.as_ref().ok().copied());
            match ends_here {
                Ok(true) => partial_ends.note(ends, &View::new(&space.state_ref(ids))),
                Ok(false) => keep_least(&mut stuck, (space.hash_of(ids), *state)),
                Err(text) => keep_least(&mut panic, (space.hash_of(ids), *state, text)),
            }
        }
        for (more, other, same) in self.storage.peers.all((panic.take(), stuck, is_symmetric))? {
            more.into_iter().for_each(|more| keep_least(&mut panic, more));
            other.into_iter().for_each(|other| keep_least(&mut findings.stuck, other));
            is_symmetric &= same;
        }
        if ends.len() > 1 {
            partial_ends.extend(self.storage.peers.concat(partial_ends.to_vec())?);
        }
        if !is_symmetric {
            self.engine.space.note_difference("a goal for stuck states tells servers apart".to_owned());
        }
        let Some((_, state, (predicate, panic))) = panic else { return Ok(None) };
        Ok(Some(Ending::Found(Found::PredicatePanic { predicate, panic, at: self.path(state)? })))
    }
}
