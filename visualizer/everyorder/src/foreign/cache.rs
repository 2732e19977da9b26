//! The live objects that a thread used last, so that a walk continues on them without a replay.

use std::any::Any;
use std::cell::RefCell;
use std::collections::VecDeque;

use search::record::unrecorded;

use crate::foreign::history::History;

/// The most objects that a thread keeps. An input uses an object up, so old ones rarely help.
pub(crate) const OBJECTS_MAX: usize = 32;

struct Entry {
    owner: u64,
    identity: u128,
    live: Box<dyn Any>,
}

thread_local! {
    static OBJECTS: RefCell<VecDeque<Entry>> = const { RefCell::new(VecDeque::new()) };
}

/// Removes the object of `owner` that is furthest along `history`, and returns it with the number of inputs that it lacks.
pub(crate) fn take(owner: u64, history: &History) -> Option<(Box<dyn Any>, usize)> {
    OBJECTS.with_borrow_mut(|objects| {
        history.prefixes().enumerate().find_map(|(missing, prefix)| {
            let at =
                objects.iter().position(|entry| (entry.identity, entry.owner) == (prefix.identity, owner))?;
            Some((objects.remove(at)?.live, missing))
        })
    })
}

/// Drops the objects of this thread.
pub(crate) fn clear() {
    unrecorded(|| drop(OBJECTS.take()));
}

/// Keeps an object, and at most `capacity` in all.
pub(crate) fn put(owner: u64, identity: u128, live: Box<dyn Any>, capacity: usize) {
    let evicted = OBJECTS.with_borrow_mut(|objects| {
        objects.push_front(Entry { owner, identity, live });
        objects.drain(capacity.min(objects.len())..).collect::<Vec<_>>()
    });
    if !evicted.is_empty() {
        unrecorded(|| drop(evicted));
    }
}
