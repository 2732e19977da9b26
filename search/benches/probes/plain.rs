//! The limit for any walk: a loop that runs each handler once, in place, and checks nothing.

use framework::Address;
use framework::testing::{Local, Payload, Stimulus};
use search::{Random, State};

/// The chance in percent that a timer fires although messages are in flight.
const TIMER_PERCENT: usize = 15;

/// Takes `steps` events in walks of `depth`. Each message arrives at most once.
pub(super) fn walk(start: &State, depth: u32, steps: u64) {
    let (addresses, mut random) = (start.addresses(), Random::new(1));
    let first: Vec<(Address, Address, Payload)> =
        start.network().into_iter().map(|sent| (sent.from, sent.to, sent.message)).collect();
    for _ in 0..steps / u64::from(depth) {
        let mut locals: Vec<Local> = (0..addresses.len()).map(|node| start.local(node).clone()).collect();
        let mut in_flight = first.clone();
        let mut taken = 0;
        while taken < depth {
            let (node, handled) = if in_flight.is_empty() || random.percent(TIMER_PERCENT) {
                let node = random.below(locals.len());
                let Some(timer) = random.choose(locals[node].timers.fireable().into_iter()).cloned() else {
                    continue;
                };
                (node, locals[node].handle_unsaved(addresses[node], Stimulus::Timer(&timer)))
            } else {
                let (from, to, message) = in_flight.swap_remove(random.below(in_flight.len()));
                let node = addresses.iter().position(|address| *address == to).expect("the receiver exists");
                (node, locals[node].handle_unsaved(to, Stimulus::Message { from, message: &message }))
            };
            let sent = handled.expect("messages have bytes").sent;
            in_flight.extend(sent.into_iter().map(|(to, message)| (addresses[node], to, message)));
            taken += 1;
        }
    }
}
