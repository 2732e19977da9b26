//! Saves the progress of a breadth-first search in a checkpoint, and resumes from it.

use std::time::Duration;

use framework::testing::ReadSet;
use serde::{Deserialize, Serialize};

use super::recheck::Change;
use super::{Bfs, Position};
use crate::model::state::State;
use crate::storage::failure::Fallible;
use crate::storage::space::ComponentId;
use crate::storage::visited::{LevelPart, Shard, ShardParts, StateIndex};
use crate::strategy::checkpoint::Resumed;

/// The progress of a search. The order of the fields is part of the file format.
#[derive(Serialize, Deserialize)]
struct Saved {
    shards: Vec<ShardParts>,
    spilled: bool,
    position: Position,
    roots: Vec<(StateIndex, usize)>,
    levels: Vec<u64>,
    first_of_depth: Vec<Vec<(u32, u32)>>,
    digests: Vec<u64>,
    generated: u64,
    states: u64,
    pruned: Vec<u64>,
    reads: Vec<Option<ReadSet>>,
    elapsed: Duration,
}

impl Bfs<'_> {
    /// Writes a checkpoint if one [is due](crate::strategy::checkpoint::Files::is_due).
    pub(super) fn save(&mut self, position: &Position, stops: bool) -> Fallible<()> {
        let Self { engine, storage, .. } = self;
        let Some(files) = storage.files.as_mut().filter(|files| files.is_due(engine, self.states, stops))
        else {
            return Ok(());
        };

        let file = |(shard, part): (&mut Shard, &LevelPart)| {
            engine.settings.supervision.still_works();
            shard.file(&files.store, part)
        };
        engine.pool.try_each(false, storage.shards.iter_mut().zip(&position.frontier), file)?;
        let saved = Saved {
            shards: storage.shards.iter().map(Shard::parts).collect(),
            spilled: storage.spilled,
            position: position.for_checkpoint(&storage.shards),
            roots: storage.roots.clone(),
            levels: self.levels.clone(),
            first_of_depth: storage.first_of_depth.clone(),
            digests: self.digests.clone(),
            generated: self.generated,
            states: self.states,
            pruned: engine.pruned.clone(),
            reads: engine.properties.reads.clone(),
            elapsed: engine.elapsed(),
        };
        Ok(files.save(engine, self.states, &(saved, self.pruned))?)
    }

    /// Returns the position of the last checkpoint; without one, the beginning.
    pub(crate) fn resume(&mut self, starts: &[State]) -> Fallible<Position> {
        let Self { engine, storage, .. } = self;
        let Some(files) = &mut storage.files else { return Ok(Position::new(starts)) };
        let Some(Resumed { search: saved, pruned, faults }) = files.resume::<Saved>(engine)? else {
            return Ok(Position::new(starts));
        };
        if (faults > 0) != saved.position.findings.panicked.is_some() {
            return Err(files.other_handlers().into());
        }
        for (shard, parts) in storage.shards.iter_mut().zip(saved.shards) {
            shard.restore(&files.store, parts);
        }
        (storage.spilled, storage.roots, storage.first_of_depth) =
            (saved.spilled, saved.roots, saved.first_of_depth);
        (self.levels, self.digests) = (saved.levels, saved.digests);
        (self.generated, self.states) = (saved.generated, saved.states);
        (engine.pruned, engine.properties.reads) = (saved.pruned, saved.reads);
        engine.elapsed_before = saved.elapsed;
        if !saved.spilled {
            let wake = |shard: &mut Shard| {
                engine.settings.supervision.still_works();
                shard.wake(&|ids: &[ComponentId]| engine.space.hash_of(ids))
            };
            // By the threads that free this memory later, for which the allocator keeps it.
            engine.pool.try_each(false, &mut storage.shards, wake)?;
        }
        let (other_handlers, other_predicates) = (files.other_handlers(), files.other_predicates());
        self.has_trusted_prunes = pruned.is_none() && engine.pruned.iter().any(|states| *states > 0);
        match self.recheck(&saved.position, pruned)? {
            None => Ok(saved.position),
            Some(Change::Handlers) => Err(other_handlers.into()),
            Some(Change::Predicates) => Err(other_predicates.into()),
        }
    }
}
