//! Saves a reduced search in a checkpoint, and resumes from it. The checkpoint has the whole visited set.

use std::time::Duration;

use super::stop::Stop;
use super::{Reduced, Visited, on_all};
use crate::strategy::properties::{Changed, Finding, Role};

impl Reduced<'_> {
    /// Writes a checkpoint if it is time for one, or if the search is about to stop.
    pub(super) fn save(&mut self, stops: bool) -> Result<(), Stop> {
        let Some(files) = self.files.as_mut().filter(|files| stops || files.is_due()) else { return Ok(()) };
        let saved = (&self.visited, self.engine.elapsed());
        Ok(files.save(&mut self.engine, &saved)?)
    }

    /// Resumes from the last checkpoint. Returns whether there was one.
    pub(super) fn resume(&mut self) -> Result<bool, Stop> {
        let Some(files) = &mut self.files else { return Ok(false) };
        let Some(resumed) = files.resume::<(Visited, Duration)>(&mut self.engine)? else { return Ok(false) };
        (self.visited, self.engine.elapsed_before) = resumed.search;
        if resumed.faults != self.visited.effects.faults.len() {
            return Err(files.other_handlers().into());
        }
        // Checking all tuples again also restores what the predicates read, and how much each prune has cut.
        let (engine, properties) = (&self.engine, &self.engine.properties);
        let pruned = on_all(engine, false, self.visited.shards.iter_mut().collect(), |shard| {
            engine.settings.supervision.still_works();
            shard.index(&engine.space);
            properties.with_evaluator(|evaluator| {
                let mut pruned = Vec::new();
                for (number, tuple) in (0..).zip(&shard.tuples) {
                    match evaluator.check(
                        properties,
                        &engine.space,
                        shard.ids(number),
                        Changed::Everything,
                        Role::Reached,
                    ) {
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
        self.judge(Vec::new()).map(|()| true)
    }
}
