//! Tells messages apart by their effect on history variables.
//!
//! A history variable is part of the tuple, and sees even a message that its receiver ignores. So two messages are interchangeable at a
//! local state only if they also change the variables in the same way, and a message is dead only if it changes none. That has to hold
//! for the values that the variables have in the visited tuples with this local state. Other values do not matter: most folds, such as
//! "add the node's decision to a set", change nothing once they have seen the step that led to the local state.
//!
//! Likewise, a step is saturated only if it leaves the variables of its very tuple unchanged. A panic of a fold counts as a change. A new
//! pair of local state and value can split a class, just as a new step can. When nothing splits any more, the classes are right in every
//! visited tuple, and by induction every reachable tuple is visited.

use std::collections::{BTreeMap, BTreeSet};

use ahash::AHashMap;

use super::antichain::Shard;
use super::classes::split;
use super::effects::{Class, DEAD, Effects, Place, UNKNOWN, successor, with_crashes};
use super::stop::Stop;
use crate::storage::peers::Peers;
use crate::storage::space::{ComponentId, Miss, Space};
use crate::storage::visited::SHARDS;
use crate::strategy::engine::Engine;

/// The number of messages that are folded before the budgets are checked again.
const FOLDS_MAX: usize = 1 << 15;

/// The values of all history variables, as [`Space::histories`] returns them.
pub(super) type Values = Box<[ComponentId]>;

/// The values of the history variables that have occurred with each local state. A checkpoint lacks them, since its tuples have them.
#[derive(Default)]
pub(super) struct Histories {
    by_place: BTreeMap<Place, BTreeSet<Values>>,
    /// For each shard, the number of tuples that were read.
    read: Vec<usize>,
    /// The approximate bytes in use.
    pub(super) bytes: usize,
}

impl Histories {
    /// Reads the new tuples. A local state that has occurred with a new value needs a refinement.
    pub(super) fn read(
        &mut self,
        (space, peers): (&Space, &Peers),
        shards: &[Shard],
        effects: &mut Effects,
    ) -> Result<(), Stop> {
        if !space.sees_all {
            return Ok(());
        }
        self.read.resize(SHARDS, 0);
        let mut new = BTreeSet::new();
        for (shard, read) in shards.iter().zip(&mut self.read) {
            let tuples = std::mem::replace(read, shard.tuples.len())..shard.tuples.len();
            for ids in tuples.filter(|it| !shard.tuples[*it].is_closed).map(|it| shard.ids(it as u32)) {
                let values = space.histories(ids);
                for place in ids.iter().copied().take(space.len()).enumerate() {
                    if !self.by_place.get(&place).is_some_and(|known| known.contains(&values)) {
                        new.insert((place, values.clone()));
                    }
                }
            }
        }
        for (place, values) in peers.concat(Vec::from_iter(new))? {
            self.bytes += 64 * usize::from(self.by_place.entry(place).or_default().insert(values));
            effects.dirty.insert(place);
        }
        Ok(())
    }

    /// Returns, for each local state that needs a refinement, the classes of its messages by their effect on the variables alone.
    pub(super) fn classes(
        &self,
        engine: &mut Engine<'_>,
        peers: &Peers,
        effects: &Effects,
    ) -> Result<BTreeMap<Place, Vec<Class>>, Stop> {
        let (mut all, mut folds) = (BTreeMap::new(), 0);
        for (&place, values) in self.by_place.iter().filter(|(place, _)| effects.dirty.contains(place)) {
            let row = effects.row(place);
            let slots: Vec<usize> = row.known().map(|(slot, _)| slot).collect();
            let mut class_of = vec![UNKNOWN; row.class_of.len()];
            slots.iter().for_each(|slot| class_of[*slot] = DEAD);
            let mut by_change = class_of.clone();
            for values in values {
                let mut numbers = AHashMap::from([(Vec::new(), DEAD)]);
                for &slot in &slots {
                    let step = effects.delivery(place, slot);
                    let next = numbers.len() as Class;
                    by_change[slot] = *numbers.entry(changes(engine, values, step)).or_insert(next);
                }
                split(&mut class_of, &by_change, &slots);
                folds += slots.len();
                if folds >= FOLDS_MAX {
                    folds = 0;
                    engine.settings.supervision.still_works();
                    peers.first_spent(engine.budget_spent_in_round(&[], false))?.map_or(Ok(()), Err)?;
                }
            }
            all.insert(place, class_of);
        }
        Ok(all)
    }
}

/// Returns the new values after a delivery and after each crash in its handler, by layer, where they differ from the old ones.
///
/// A fold may panic on a step that no state can take. That counts as a change to no values, so that the message is kept, and the panic is
/// reported if a state does take the step.
pub(super) fn changes(engine: &mut Engine<'_>, values: &Values, step: Miss) -> Vec<(usize, Values)> {
    let (node, mut changes) = (step.node as usize, Vec::new());
    let before = engine.space.with_histories((node, step.component), values);
    for (layer, step) in Vec::from_iter(with_crashes(&engine.space, step)).into_iter().enumerate() {
        let Some(to) = successor(&engine.space, step) else { continue };
        let mut after = before.clone();
        if !engine.space.advance_tuple(&mut after, node, step.event, to) {
            if engine.learn_step(&before, node, step.event, to).is_err() {
                changes.push((layer, Values::default()));
                continue;
            }
            after.clone_from(&before);
            engine.space.advance_tuple(&mut after, node, step.event, to);
        }
        changes.extend(Some((layer, engine.space.histories(&after))).filter(|(_, after)| after != values));
    }
    changes
}
