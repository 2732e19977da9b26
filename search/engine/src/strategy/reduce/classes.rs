//! Partition refinement: finds the messages that are interchangeable or dead for the whole future of a local state.
//!
//! Two messages are in one class at a local state if they have the same effect there, and are in one class at every local state
//! to which the search has stepped from there. The dead ones are in the class of a message that never does anything.
//!
//! Without [speculation](super::speculation), a message may be *untried* at a later local state. It is then neither dead nor
//! like any other, so a state that holds it is dropped only for one that holds it too. If it can really arrive at that local state, some
//! kept state therefore takes it there, its handler runs, and its class may merge with another.
//!
//! The future is only known as far as it was searched, so the classes are a guess until the search ends. A wrong guess drops a
//! state too early and never invents one. The search is exhausted only when a refinement after its last step changes nothing,
//! and [a separate check](super::stability) agrees.

use std::collections::{BTreeMap, BTreeSet};

use ahash::{AHashMap, AHashSet};
use framework::order;

use super::effects::{Cause, Class, DEAD, Effects, Input, Place, Row, UNKNOWN};
use crate::storage::space::Space;

/// The knowledge about a message at a later local state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Known(Class),
    /// Its handler has not run there, so it may differ from every other message.
    Untried {
        slot: u16,
    },
}

impl Fate {
    pub(super) fn of(class_of: &[Class], slot: usize) -> Self {
        match class_of.get(slot) {
            None | Some(&UNKNOWN) => Self::Untried { slot: slot as u16 },
            Some(class) => Self::Known(*class),
        }
    }
}

/// Returns the inputs that must be known before a refinement: on a duplicating link, a message that was seen at a local state is still
/// in the network at all later ones.
pub(super) fn missing_inputs(effects: &Effects) -> Vec<Input> {
    let (mut missing, mut seen) = (Vec::new(), AHashSet::new());
    let mut open = Vec::new();
    for &(node, local) in &effects.dirty {
        open.extend(effects.row((node, local)).known().map(|(slot, _)| (local, slot)));
        while let Some((local, slot)) = open.pop() {
            if !effects.may_speculate(node, slot) {
                continue;
            }
            for &next in &effects.row((node, local)).next {
                if effects.row((node, next)).class(slot) == UNKNOWN && seen.insert((node, next, slot)) {
                    missing.push(((node, next), Cause::Message(effects.inboxes[node][slot])));
                    open.push((next, slot));
                }
            }
        }
    }
    missing
}

/// Lets the classes begin again before each dirty row at which a message may have been untried: they can merge now.
pub(super) fn reopen_earlier_rows(effects: &mut Effects) {
    let Effects { dirty, rows, speculation, .. } = effects;
    let mut open =
        Vec::from_iter(dirty.iter().copied().filter(|(node, _)| !speculation.is_unrestricted(*node)));
    while let Some((node, local)) = open.pop() {
        for &previous in &rows[node][local as usize].previous {
            if dirty.insert((node, previous)) {
                open.push((node, previous));
            }
        }
    }
}

/// Computes the coarsest classes for all known steps, within the classes by [history variables](super::histories).
/// Returns the local states whose classes have changed.
pub(super) fn refine(
    effects: &mut Effects,
    space: &Space,
    by_history: &BTreeMap<Place, Vec<Class>>,
) -> Vec<Place> {
    let mut open: BTreeSet<Place> = std::mem::take(&mut effects.dirty);
    // New messages were classified by a guess, so their rows begin again. The other rows can only split.
    let mut refined: BTreeMap<Place, Vec<Class>> = order::inserted(open.iter().map(|place| {
        let row = effects.row(*place);
        let mut class_of = by_effect(row, |slot| effects.is_single(space, effects.inboxes[place.0][slot]));
        if let Some(other) = by_history.get(place) {
            split(&mut class_of, other, &Vec::from_iter(row.known().map(|(slot, _)| slot)));
        }
        (*place, class_of)
    }));

    // A new value of a history variable can split a row whose predecessors have gained nothing.
    for &place @ (node, _) in by_history.keys() {
        open.extend(effects.row(place).previous.iter().map(|previous| (node, *previous)));
    }

    // Later local states first: distinctions travel backwards.
    while let Some(place @ (node, _)) = open.pop_last() {
        let row = effects.row(place);
        let current = |place: Place| refined.get(&place).unwrap_or(&effects.row(place).class_of);
        let mut class_of = current(place).clone();
        let slots: Vec<usize> = row.known().map(|(slot, _)| slot).collect();
        let mut has_split = false;
        for next in &row.next {
            has_split |= split(&mut class_of, current((node, *next)), &slots);
        }
        if has_split {
            refined.insert(place, class_of);
            open.extend(row.previous.iter().map(|previous| (node, *previous)));
        }
    }
    refined
        .into_iter()
        .filter_map(|(place, class_of)| replace(effects.row_mut(place), class_of).then_some(place))
        .collect()
}

/// Returns the classes of a row by immediate effect.
fn by_effect(row: &Row, is_single: impl Fn(usize) -> bool) -> Vec<Class> {
    let mut singles = vec![false; row.classes.len()];
    row.known().for_each(|(slot, class)| singles[usize::from(class)] |= is_single(slot));
    let mut numbers = AHashMap::new();
    let merged = row.classes.iter().enumerate().map(|(class, effects)| {
        let next = numbers.len() as Class;
        *numbers.entry((effects, (singles[class] && !effects.is_empty()).then_some(class))).or_insert(next)
    });
    let merged: Vec<Class> = merged.collect();
    row.class_of.iter().map(|class| merged.get(usize::from(*class)).copied().unwrap_or(UNKNOWN)).collect()
}

/// Splits the classes whose messages `other` tells apart. Returns whether there were any.
pub(super) fn split(class_of: &mut [Class], other: &[Class], slots: &[usize]) -> bool {
    let count = slots.iter().map(|slot| class_of[*slot]).max().unwrap_or(DEAD) + 1;
    // The fate in `other` of the messages that keep each number.
    let mut keeps = vec![None; count.into()];
    keeps[usize::from(DEAD)] = Some(Fate::Known(DEAD));
    let mut added: BTreeMap<(Class, Fate), Class> = BTreeMap::new();
    for &slot in slots {
        let fate = Fate::of(other, slot);
        if *keeps[usize::from(class_of[slot])].get_or_insert(fate) != fate {
            let next = count + added.len() as Class;
            class_of[slot] = *added.entry((class_of[slot], fate)).or_insert(next);
        }
    }
    !added.is_empty()
}

/// Gives a row other classes, unless they differ only in their numbers. Returns whether it did.
fn replace(row: &mut Row, class_of: Vec<Class>) -> bool {
    let slots: Vec<usize> = row.known().map(|(slot, _)| slot).collect();
    let is_split_by = |one: &[Class], other: &[Class]| split(&mut one.to_vec(), other, &slots);
    if !is_split_by(&row.class_of, &class_of) && !is_split_by(&class_of, &row.class_of) {
        return false;
    }
    let mut classes = vec![Vec::new()];
    for slot in slots {
        let class = usize::from(class_of[slot]);
        classes.resize(classes.len().max(class + 1), Vec::new());
        classes[class].clone_from(&row.classes[usize::from(row.class_of[slot])]);
    }
    (row.class_of, row.classes) = (class_of, classes);
    true
}
