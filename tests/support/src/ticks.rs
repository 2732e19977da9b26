//! Skips the ticks with which a node counts down to a timeout, so that they do not use up the depth of a search.

use framework::Address;
use framework::testing::Event;
use search::{Delivery, State};

/// The fewest ticks that are worth another search. A timer that first clears a flag has one.
const TICKS_MIN: usize = 2;
/// The number of ticks after which a node is taken never to time out.
const TICKS_MAX: usize = 1_000;

/// A state that is only some ticks and `timeouts` other events after the start of a stage.
pub(crate) struct Later {
    pub(crate) state: State,
    pub(crate) timeouts: u32,
}

/// The end of a node's countdown.
struct Countdown {
    due: State,
    timed_out: State,
}

/// Returns the state in which each node that counts ticks is one tick from its timeout, and then the one in which the first of them is one
/// tick from its second. Empty if no node counts ticks.
pub(crate) fn skipped(start: &State, delivery: &Delivery) -> Vec<Later> {
    let mut state = start.clone();
    let mut first = None;
    for &node in start.addresses().iter().rev() {
        if let Some(Countdown { due, timed_out }) = count_down(&state, node, delivery) {
            state = due;
            first = Some((node, timed_out));
        }
    }

    let Some((node, timed_out)) = first else { return Vec::new() };
    let again = count_down(&timed_out, node, delivery).map(|again| Later { state: again.due, timeouts: 1 });
    [Later { state, timeouts: 0 }].into_iter().chain(again).collect()
}

/// Fires the timers of a node in turn, until one would send a message.
fn count_down(start: &State, node: Address, delivery: &Delivery) -> Option<Countdown> {
    let is_timer = |event: &Event| matches!(event, Event::Fire { .. }) && event.node() == node;
    let sent = start.network().len();

    let mut state = start.clone();
    for ticks in 0..TICKS_MAX {
        let timers = state.events(delivery).into_iter().filter(is_timer);
        let next: Vec<State> = timers.filter_map(|event| state.step(&event, delivery).ok()).collect();
        if let Some(timed_out) = next.iter().find(|next| next.network().len() > sent) {
            return (ticks >= TICKS_MIN).then(|| Countdown { due: state, timed_out: timed_out.clone() });
        }
        state = next.into_iter().next()?;
    }
    None
}
