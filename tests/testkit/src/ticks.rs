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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use framework::testing::System;
    use framework::{Context, Node};
    use serde::{Deserialize, Serialize};

    use super::*;

    /// Sends its count at every `period`th tick.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Ticker {
        count: u32,
        period: u32,
    }

    impl Node for Ticker {
        type Message = u32;
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<u32, ()>) {
            ctx.set_timer((), Duration::from_millis(10));
        }

        fn on_message(&mut self, _: Address, _: u32, _: &mut Context<u32, ()>) {}

        fn on_timer(&mut self, (): (), ctx: &mut Context<u32, ()>) {
            self.init(ctx);
            self.count += 1;
            if self.count.is_multiple_of(self.period) {
                ctx.send(Address::server(1), self.count);
            }
        }
    }

    /// The counts of the nodes in each later start.
    fn counts(periods: [u32; 2]) -> Vec<Vec<u32>> {
        let mut system = System::new();
        for (number, period) in (1..).zip(periods) {
            system.add(Address::server(number), Ticker { count: 0, period }).unwrap();
        }
        let starts = skipped(&State::initial(&system).unwrap(), &Delivery::default());
        starts
            .iter()
            .map(|later| later.state.view().nodes::<Ticker>().map(|(_, node)| node.count).collect())
            .collect()
    }

    #[test]
    fn only_the_ticks_of_a_countdown_are_skipped() {
        assert_eq!(counts([10, 19]), [[9, 18], [19, 18]]);
        assert_eq!(counts([u32::MAX, 3]), [[0, 2], [0, 5]]);
        assert!(counts([1, 2]).is_empty());
    }
}
