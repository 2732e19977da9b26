//! Decides whether a plain search begins again with symmetry, although its settings do not ask for that.

use crate::model::state::State;
use crate::results::Verdict;
use crate::settings::Settings;
use crate::storage::failure::IN_MEMORY;
use crate::strategy::bfs::{Bfs, Position};
use crate::strategy::engine::{Ending, Engine};
use crate::strategy::reduce::FIRST_LOOK;

/// The states of a search that ends too soon to gain from a new beginning.
const STATES_MIN: u64 = 8_000;

/// The fewest permutations that make up for slower steps, and for the steps that commutation no longer skips.
const PERMUTATIONS_MIN: usize = 12;

/// Returns whether a search is large, and spends more on steps than on handlers. Symmetry saves no handler call.
pub(super) fn is_due(plain: &Bfs<'_>) -> bool {
    plain.states >= STATES_MIN && plain.work() >= 2 * plain.engine.work(0, 0)
}

/// Returns whether many servers are alike, in the first states at least. Most differences show there, and then cost no progress.
pub(super) fn pays(plain: &Engine<'_>, starts: &[State]) -> bool {
    let start = &starts[0];
    // The images of a step lack its effect on queues.
    let hides_steps = start.links().consume() && !plain.settings.step_invariants.is_empty();
    // Only a search without symmetry can spare the one with lazy clients, which is far larger.
    let has_clients =
        start.links().may_lose() && start.locals.iter().any(|local| local.node.as_worker().is_some());
    if hides_steps || has_clients {
        return false;
    }

    let trial = Settings { symmetry: true, progress: None, ..Settings::clone(plain.settings) };
    let settings = plain.settings.with(trial);
    let engine = Engine::new(starts, &settings).ok();
    let Some(mut engine) = engine.filter(|engine| engine.space.permutations() >= PERMUTATIONS_MIN) else {
        return false;
    };

    engine.begun = plain.begun;
    let permutations = engine.space.permutations() as u64;
    let mut bfs = Bfs::new(engine);
    let ending =
        bfs.run_from(Position::new(starts), starts, &mut |bfs| bfs.states * permutations < FIRST_LOOK);
    let has_run =
        matches!(ending.expect(IN_MEMORY), Ending::Verdict(Verdict::Canceled | Verdict::Exhausted, _));
    has_run && bfs.engine.space.difference().is_none()
}
