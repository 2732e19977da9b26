//! The strongly connected components of the visited states: the greatest sets in which every state can be reached from every
//! other one. A run that never ends stays in one of them from some point on.

use crate::analysis::predecessors::Predecessors;

/// The component of a state from which no way leads back to it.
pub(crate) const ALONE: u32 = u32::MAX;

/// The bytes that this needs for a state, at most.
pub(super) const BYTES: u64 = 1 + 4 + 4 + 4 + 12;

/// Returns the component of each state, by one of its states. States that are `left` out belong to none, and no way leads through
/// them.
///
/// This is Tarjan's algorithm, without recursion. It follows steps backwards, which gives the same components.
pub(crate) fn of(predecessors: &Predecessors, left: &[bool]) -> Vec<u32> {
    let mut components = vec![ALONE; left.len()];
    // For each state a number in the order in which states are found, from 1; then the least number that it leads to, among those
    // of states without a component yet.
    let mut least = vec![0_u32; left.len()];
    let mut found = 0;
    // The states that were found and have no component yet, and those on the way to the current one, with the number of their steps
    // that were followed.
    let (mut open, mut way): (Vec<u32>, Vec<(u32, u32, usize)>) = (Vec::new(), Vec::new());
    for first in (0..).take(left.len()) {
        if least[first as usize] == 0 && !left[first as usize] {
            way.push((first, 0, 0));
        }
        while let Some((state, number, followed)) = way.last_mut() {
            let here = *state as usize;
            if *followed == 0 && least[here] == 0 {
                found += 1;
                (*number, least[here]) = (found, found);
                open.push(*state);
            }
            if let Some(next) = predecessors.of_state(*state).get(*followed) {
                let there = *next as usize;
                if left[there] || least[there] == DONE {
                    *followed += 1;
                } else if least[there] == 0 {
                    way.push((*next, 0, 0));
                } else {
                    least[here] = least[here].min(least[there]);
                    *followed += 1;
                }
                continue;
            }
            let (root, number) = (*state, *number);
            way.pop();
            if least[here] != number {
                continue;
            }
            let begin = open.iter().rposition(|state| *state == root).unwrap_or_default();
            let members = open.split_off(begin);
            for member in &members {
                least[*member as usize] = DONE;
                if members.len() > 1 {
                    components[*member as usize] = root;
                }
            }
        }
    }
    components
}

/// Takes the place of the least number once a state has its component.
const DONE: u32 = u32::MAX;
