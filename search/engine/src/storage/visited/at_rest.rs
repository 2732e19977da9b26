//! States at rest: those of a search that outgrows memory, in a file.
//!
//! The slots of a shard then only know its latest states, each once. When memory is full again, all states at rest are read in
//! order and looked up among the latest ones; those that are not found again are new. They stay in the order in which they were
//! reached, so their numbers are the same as in memory.

use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::records::Filed;
use super::{LevelPart, Moved, SLOTS_MIN, Shard, StateIndex, Steps, Store, mix};
use crate::storage::disk::DiskError;
use crate::storage::space::{ComponentId, Covers};

/// The parts of a shard that a checkpoint keeps. All others are in the file, or follow from them.
#[derive(Serialize, Deserialize)]
pub(crate) struct ShardParts {
    filed: Vec<Filed>,
    last: Vec<u32>,
    level: u32,
    moved: Steps,
    open: u64,
}

impl Shard {
    /// Removes the latest states that are also among those at rest, or that one of those `covers`.
    pub(crate) fn forget_known(
        &mut self,
        hash_of_state: &impl Fn(&[ComponentId]) -> u64,
        covers: Option<&Covers<'_>>,
    ) -> Result<(), DiskError> {
        let (base, len) = (self.base, self.len());
        if base == len {
            return Ok(());
        }
        let mut is_known = vec![false; (len - base) as usize];
        self.records.for_each(base, |_, words| {
            let key = self.records.key_of(words);
            if let Some(covers) = covers {
                let covered =
                    self.alike(hash_of_state(key)).filter(|record| covers(key, self.components(*record)));
                covered.for_each(|record| is_known[(record - base) as usize] = true);
            } else if let Some(record) = self.find(hash_of_state(key), key) {
                is_known[(record - base) as usize] = true;
            }
        })?;
        let mut kept = base;
        let mut rounds = self.rounds.iter_mut().peekable();
        let first_moved = len - u32::try_from(self.moved.len()).expect("a shard's records fit 26 bits");
        for (record, is_known) in (base..).zip(is_known) {
            while let Some(round) = rounds.next_if(|round| round.len == record) {
                round.len = kept;
            }
            if is_known {
                let round = rounds.peek_mut().expect("every state was added in a round");
                round.digest = round.digest.wrapping_sub(mix(hash_of_state(self.records.key(record))));
            } else {
                self.records.replace(kept, record);
                self.moved.replace((kept - first_moved) as usize, (record - first_moved) as usize);
                kept += 1;
            }
        }
        rounds.for_each(|round| round.len = kept);
        self.records.truncate(kept);
        self.moved.truncate((kept - first_moved) as usize);
        // The slots have the numbers from before.
        self.slots = vec![0; SLOTS_MIN];
        Ok(())
    }

    /// Writes the states that are not in the file yet, except for the last few.
    pub(crate) fn file(&mut self, store: &Arc<Store>, frontier: &LevelPart) -> Result<(), DiskError> {
        let (len, moved) = (self.len() as usize, &self.moved);
        self.records.file(store, |record| {
            let of_level = (record as usize + moved.len()).checked_sub(len);
            // The steps to older states are never needed again.
            of_level
                .and_then(|place| moved.get(place))
                .or_else(|| frontier.moved(record))
                .unwrap_or(Moved::START)
        })
    }

    /// Puts all states to rest. From now on the slots know later states only.
    pub(crate) fn rest(&mut self, store: &Arc<Store>, frontier: &LevelPart) -> Result<(), DiskError> {
        self.file(store, frontier)?;
        self.records.rest();
        self.base = self.len();
        self.slots = vec![0; SLOTS_MIN];
        let in_memory = (self.len() - self.records.filed().max(self.level).min(self.len())) as usize;
        let in_file = self.moved.len().saturating_sub(in_memory);
        self.open += self.moved.open(..in_file);
        self.moved.forget(..in_file);
        Ok(())
    }

    /// Loads states of the frontier from disk, as far as they are not in memory.
    pub(crate) fn load_frontier(&self, frontier: &LevelPart, records: Range<u32>) -> Result<(), DiskError> {
        let steps = frontier.moved(records.start).is_none();
        self.records.load(records, steps)
    }

    /// Returns the components and the predecessor of a state that may be on disk.
    pub(crate) fn read(&self, record: u32) -> Result<(Vec<ComponentId>, StateIndex), DiskError> {
        self.records.load(record..record + 1, false)?;
        Ok((self.components(record).to_vec(), self.predecessor(record)))
    }

    /// Frees the memory of states at rest that somebody looked at, before `record`.
    pub(crate) fn release(&mut self, record: u32) {
        self.records.release(record);
    }

    /// Returns the parts for a checkpoint. All full pieces of records must be in the file.
    pub(crate) fn parts(&self) -> ShardParts {
        let (filed, last) = self.records.parts();
        let in_memory = (self.len() - self.records.filed().max(self.level).min(self.len())) as usize;
        let in_file = self.moved.len().saturating_sub(in_memory);
        ShardParts {
            filed: filed.to_vec(),
            last: last.to_vec(),
            level: self.level,
            moved: self.moved.after(in_file),
            open: self.open + self.moved.open(..in_file),
        }
    }

    /// Puts the parts of a checkpoint into an empty shard. Its states are at rest.
    pub(crate) fn restore(&mut self, store: &Arc<Store>, parts: ShardParts) {
        self.records.of_parts(store, parts.filed, parts.last);
        (self.level, self.moved, self.open) = (parts.level, parts.moved, parts.open);
        self.base = self.len();
        self.new = self.base..self.base;
    }

    /// Brings all states back into memory and into the slots.
    pub(crate) fn wake(&mut self, hash_of_state: &impl Fn(&[ComponentId]) -> u64) -> Result<(), DiskError> {
        self.records.wake()?;
        self.base = 0;
        self.fill_slots(hash_of_state);
        Ok(())
    }
}

impl LevelPart {
    /// Returns the part for a checkpoint: without the steps that are in the file.
    pub(crate) fn for_checkpoint(&self, shard: &Shard) -> Self {
        let first_in_memory = shard.records.filed().clamp(self.first, self.first + self.len);
        let in_memory = (self.first + self.len - first_in_memory) as usize;
        let moved = self.moved.after(self.moved.len().saturating_sub(in_memory));
        Self { moved, ..*self }
    }
}
