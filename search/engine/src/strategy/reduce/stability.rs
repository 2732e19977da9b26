//! Checks the classes of messages from scratch, before a reduced search says that it is exhausted.
//!
//! Refinement is incremental, so a local state that it forgets to revisit would make a proof false. This check uses none of its worklists.
//! Classes are *stable* if the messages of a class have the same effect, change the history variables of each visited tuple in the same way,
//! and share a class again after each step. Dead messages must do nothing, and stay dead.

use std::collections::BTreeSet;

use super::Reduced;
use super::classes::Fate;
use super::effects::{DEAD, Place, Row};
use super::histories::{Values, changes};
use super::stop::Stop;
use crate::storage::space::ComponentId;

impl Reduced<'_> {
    /// Returns whether all classes are stable.
    pub(super) fn is_stable(&mut self) -> Result<bool, Stop> {
        let mut is_stable = true;
        for node in 0..self.visited.effects.rows.len() {
            for local in 0..self.visited.effects.rows[node].len() as ComponentId {
                is_stable &= self.agrees_on_effects((node, local))?;
                is_stable &= self.agrees_after_steps((node, local));
                self.show_progress(local as usize);
            }
        }

        for (count, (place, values)) in self.visited_histories().into_iter().enumerate() {
            is_stable &= self.agrees_on_histories(place, &values);
            self.show_progress(count);
        }

        // Each process has seen only its own tuples.
        Ok(!self.peers.all(is_stable)?.contains(&false))
    }

    /// Keeps the supervisor from taking a long check for a hang. That is a system call, so it is rare.
    fn show_progress(&self, count: usize) {
        if count.is_multiple_of(1 << 10) {
            self.engine.settings.supervision.still_works();
        }
    }

    fn agrees_on_effects(&mut self, place: Place) -> Result<bool, Stop> {
        let effects = &mut self.visited.effects;
        for (slot, class) in Vec::from_iter(effects.row(place).known()) {
            let own = effects.effects_of(&mut self.engine, effects.delivery(place, slot))?;
            if own != effects.row(place).classes[usize::from(class)] || class == DEAD && !own.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn agrees_after_steps(&self, place @ (node, _): Place) -> bool {
        let effects = &self.visited.effects;
        let row = effects.row(place);
        row.next
            .iter()
            .map(|next| effects.row((node, *next)))
            .all(|next| is_constant_in_classes(row, Fate::Known(DEAD), |slot| Fate::of(&next.class_of, slot)))
    }

    fn agrees_on_histories(&mut self, place: Place, values: &Values) -> bool {
        let effects = &self.visited.effects;
        is_constant_in_classes(effects.row(place), Vec::new(), |slot| {
            changes(&mut self.engine, values, effects.delivery(place, slot))
        })
    }

    /// Returns each local state with the values that the history variables have in its expanded tuples.
    fn visited_histories(&self) -> BTreeSet<(Place, Values)> {
        let space = &self.engine.space;
        let mut pairs = BTreeSet::new();
        if !space.sees_all {
            return pairs;
        }

        for shard in &self.visited.shards {
            for (number, _) in (0..).zip(&shard.tuples).filter(|(_, tuple)| !tuple.is_closed) {
                let ids = shard.ids(number);
                let places = ids.iter().copied().take(space.len()).enumerate();
                pairs.extend(places.map(|place| (place, space.histories(ids))));
            }
            self.engine.settings.supervision.still_works();
        }
        pairs
    }
}

/// Returns whether a function of messages has one value in each class of a row, and `of_dead` in that of the dead ones.
fn is_constant_in_classes<T: Clone + PartialEq>(
    row: &Row,
    of_dead: T,
    mut of_slot: impl FnMut(usize) -> T,
) -> bool {
    let mut by_class = vec![None; row.classes.len().max(1)];
    by_class[usize::from(DEAD)] = Some(of_dead);
    row.known().all(|(slot, class)| {
        let value = of_slot(slot);
        *by_class[usize::from(class)].get_or_insert_with(|| value.clone()) == value
    })
}

#[cfg(test)]
mod tests {
    use super::super::effects::UNKNOWN;
    use super::*;

    #[test]
    fn a_class_has_one_value_and_dead_messages_have_the_given_one() {
        let row =
            Row { class_of: vec![DEAD, 1, UNKNOWN, 1, 2], classes: vec![Vec::new(); 3], ..Row::default() };
        let is_constant = |values: [u8; 5]| is_constant_in_classes(&row, 0, |slot| values[slot]);

        assert!(is_constant([0, 7, 9, 7, 0]));
        assert!(!is_constant([0, 7, 7, 8, 8]));
        assert!(!is_constant([7, 7, 7, 7, 7]));
    }
}
