//! Says when a livelock needs a choice to fall the same way forever. Fairness does not cover choices, but randomness would.

use super::explain::printed;
use super::fairness::Turn;
use super::graph::Graph;
use super::steps::Move;

impl Graph<'_> {
    /// Describes an option that a round from `begin` passes up, and that would leave its `fair` component for a way to the goal.
    pub(super) fn unfair_choice(
        &mut self,
        begin: u32,
        round: &[Turn],
        fair: &[u32],
        holds: &[bool],
    ) -> Option<String> {
        if !self.space().has_choices() {
            return None;
        }

        let mut finishes = holds.to_vec();
        self.extend_backwards(&self.certain_components(), &mut finishes);
        let escapes = |to: u32| fair[to as usize] != fair[begin as usize] && finishes[to as usize];

        let sources = std::iter::once(begin).chain(round.iter().map(|turn| turn.to));
        for (state, turn) in sources.zip(round) {
            let steps = self.steps_again(state);
            let mut edges = steps.iter().filter(|step| step.fair.is_some()).zip(self.fair(state));
            let Some((other, _)) = edges.find(|(_, edge)| self.place(edge) == turn.place && escapes(edge.to))
            else {
                continue;
            };

            let (node, option) = other.moves.iter().zip(&turn.moves).find_map(|moves| match moves {
                (Move::Event((other, _)), Move::Event((taken, _))) if other != taken => Some(*other),
                _ => None,
            })?;
            let option = self.space().entry_of(node, option)?;
            return Some(format!(
                "this needs an unfair choice: {} passes up the option {} in every round; if it chooses at random, check `can_finish` instead",
                self.space().addresses[node],
                printed(&|| format!("{:?}", option.timer))
            ));
        }
        None
    }
}
