//! Saves a reduced search in a checkpoint, and resumes from it. The checkpoint has the whole visited set.

use std::time::Duration;

use super::effects::{Effects, successor, with_crashes};
use super::expand::Expanded;
use super::round::{Hit, Worker};
use super::speculation::Speculation;
use super::stop::Stop;
use super::{Reduced, Visited};
use crate::storage::space::{Miss, Space};
use crate::storage::visited::state_index;
use crate::strategy::checkpoint::is_crash_point;
use crate::strategy::properties::{Changed, Finding, Role};

impl Reduced<'_> {
    /// Writes a checkpoint if one [is due](crate::strategy::checkpoint::Files::is_due).
    pub(super) fn save(&mut self, stops: bool) -> Result<(), Stop> {
        let states = self.visited.states;
        let Some(files) = self.files.as_mut().filter(|files| files.is_due(&self.engine, states, stops))
        else {
            return Ok(());
        };

        let saved = (&self.visited, self.engine.elapsed());
        Ok(files.save(&mut self.engine, states, &saved)?)
    }

    /// Resumes from the last checkpoint. Returns whether there was one.
    pub(super) fn resume(&mut self) -> Result<bool, Stop> {
        let Some(files) = &mut self.files else { return Ok(false) };
        let Some(resumed) = files.resume::<(Visited, Duration)>(&mut self.engine)? else { return Ok(false) };
        (self.visited, self.engine.elapsed_before) = resumed.search;
        self.visited.effects.speculation = Speculation::new(&self.engine.space, self.kinds.as_ref());
        if resumed.faults != self.visited.effects.faults.len() {
            return Err(files.other_handlers().into());
        }
        // Checking all tuples and their images again also restores what the predicates read, and how much each prune has cut.
        let (engine, properties) = (&self.engine, &self.engine.properties);
        let pruned = engine.pool.map(false, &mut self.visited.shards, |shard| {
            engine.settings.supervision.still_works();
            shard.index(&engine.space);
            properties.with_evaluator(|evaluator| {
                let mut pruned = Vec::new();
                for (number, tuple) in (0..).zip(&shard.tuples) {
                    let (space, ids, all) = (&engine.space, shard.ids(number), Changed::Everything);
                    let finding = evaluator.check(properties, space, ids, all, Role::Reached);
                    if let Some(symmetry) = space.symmetry.as_deref()
                        && evaluator
                            .difference(properties, (space, symmetry), ids, all, finding.as_ref())
                            .is_some()
                    {
                        return None;
                    }
                    match finding {
                        None if !tuple.is_closed => {}
                        Some(Finding::Pruned(prune)) if tuple.is_closed => pruned.push(prune),
                        _ => return None,
                    }
                }
                Some(pruned)
            })
        });
        for pruned in pruned {
            pruned
                .ok_or_else(|| files.other_predicates())?
                .into_iter()
                .for_each(|prune| self.engine.pruned[prune] += 1);
        }
        if has_new_crash_point(&self.engine.space, &self.visited.effects) {
            return Err(files.other_handlers().into());
        }

        let Expanded { hits, candidates, .. } = self.expand_again();
        self.judge(hits)?;
        if !candidates.is_empty() {
            self.admit(candidates)?;
        }
        Ok(true)
    }

    /// Repeats the steps of the undominated states that were expanded. A step invariant may have changed, and with symmetry an older
    /// checkpoint may lack a successor.
    fn expand_again(&self) -> Expanded {
        let (engine, Visited { effects, shards, .. }) = (&self.engine, &self.visited);
        let kinds = self.kinds.as_ref();
        let mut all = Expanded::default();
        if engine.settings.step_invariants.is_empty() && engine.space.symmetry.is_none() {
            return all;
        }

        let by_shard = engine.pool.map(false, shards.iter().enumerate(), |(number, shard)| {
            let is_expanded = |number: &u32| {
                let record = &shard.records[*number as usize];
                !record.is_queued && !shard.tuples[record.tuple as usize].is_closed
            };
            let records = (0..shard.records.len() as u32).filter(is_expanded);
            let states = Vec::from_iter(records.map(|record| state_index(number, record)));
            engine.properties.with_evaluator(|evaluator| {
                let mut worker = Worker::new(engine, effects, kinds, evaluator);
                Vec::from_iter(states.chunks(1 << 10).map(|block| {
                    engine.settings.supervision.still_works();
                    let Expanded { hits, candidates, .. } = worker.expand(shards, block);
                    (hits.into_iter().filter(|(hit, _)| !matches!(hit, Hit::Fault(..))).min(), candidates)
                }))
            })
        });

        for (hit, candidates) in by_shard.into_iter().flatten() {
            all.hits.extend(hit);
            all.candidates.extend(candidates);
        }
        all
    }
}

/// Returns whether a known handler can crash at a point that the search has not tried.
fn has_new_crash_point(space: &Space, effects: &Effects) -> bool {
    let mut rows =
        (0..).zip(&effects.rows).flat_map(|(node, rows)| (0..).zip(rows).map(move |row| (node, row)));
    space.layers > 1
        && rows.any(|(node, (component, row))| {
            let own = row.own.iter().flatten().map(|(event, _)| *event);
            let inbox = &effects.inboxes[node as usize];
            let messages = row.known().map(|(slot, _)| effects.messages[usize::from(inbox[slot])].event);
            let mut crashes = own
                .chain(messages)
                .flat_map(|event| with_crashes(space, Miss { node, component, event }).skip(1));
            crashes.any(|crash| {
                successor(space, crash).is_none()
                    && !effects.faults.contains_key(&crash)
                    && is_crash_point(space, crash)
            })
        })
}
