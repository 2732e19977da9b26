//! The strongly connected components of a graph: the greatest sets in which every state can be reached from every other one. A run
//! that never ends stays in one of them from some point on.

use super::graph::{Edge, NONE};

/// The bytes that this needs for a state, at most.
pub(super) const BYTES: u64 = 4 + 4 + 4 + 4 + 4 + 32;

/// The components of some states.
pub(super) struct Components {
    /// For each state one member of its component, or [`NONE`].
    pub(super) of: Vec<u32>,
    /// The states, component by component. A component comes after all that it leads to.
    order: Vec<u32>,
}

impl Components {
    /// Finds the components of the states `within` and the edges that count, with Tarjan's algorithm and without recursion.
    pub(super) fn new<'g>(
        within: &[bool],
        edges: impl Fn(u32) -> &'g [Edge],
        counts: impl Fn(&Edge) -> bool,
    ) -> Self {
        let mut of = vec![NONE; within.len()];
        let mut order = Vec::new();
        // For each state a number in the order in which states are found, from 1; then the least number that it leads to, among
        // those of states without a component yet.
        let mut least = vec![0_u32; within.len()];
        let mut found = 0;
        // The states that were found and have no component yet.
        let mut open = Vec::new();
        // The path to the current state: each state with its number, and the edges that are left.
        let mut path: Vec<(u32, u32, &[Edge])> = Vec::new();
        for first in (0..).take(within.len()).filter(|first| within[*first as usize]) {
            let mut entering = (least[first as usize] == 0).then_some(first);
            loop {
                if let Some(state) = entering.take() {
                    found += 1;
                    least[state as usize] = found;
                    open.push(state);
                    path.push((state, found, edges(state)));
                }
                let Some((state, number, left)) = path.last_mut() else { break };
                let here = *state as usize;
                if let Some(edge) = left.first() {
                    match least[edge.to as usize] {
                        _ if !counts(edge) => *left = &left[1..],
                        0 if within[edge.to as usize] => entering = Some(edge.to),
                        0 => *left = &left[1..],
                        there => {
                            least[here] = least[here].min(there);
                            *left = &left[1..];
                        }
                    }
                    continue;
                }
                if least[here] == *number {
                    let begin =
                        open.iter().rposition(|member| member == state).expect("it has no component yet");
                    for member in open.drain(begin..) {
                        least[member as usize] = DONE;
                        of[member as usize] = *state;
                        order.push(member);
                    }
                }
                path.pop();
            }
        }
        Self { of, order }
    }

    /// Returns the members of each component. One comes after all that it leads to.
    pub(super) fn iter(&self) -> impl Iterator<Item = &[u32]> {
        self.order.chunk_by(|a, b| self.are_together(*a, *b))
    }

    /// Returns whether a state is in the component of `member`.
    pub(super) fn are_together(&self, member: u32, state: u32) -> bool {
        self.of[member as usize] == self.of[state as usize]
    }
}

/// Takes the place of the least number once a state has its component.
const DONE: u32 = u32::MAX;
