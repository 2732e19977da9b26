//! States between the stages of a search: messages that arrive or are lost, timers that fire, servers that crash.

use clientserver::{KvCommand, KvWorkload};
use framework::Address;
use framework::testing::{Event, Workload};
use search::{Delivery, Settings, State};
use testkit::Failed;

/// The largest number of choices in a row.
const CHOICES_MAX: usize = 1_000;

/// A client that appends these values to one key, `k`.
pub fn appends(values: &[&str]) -> KvWorkload {
    let append = |value: &&str| KvCommand::Append { key: "k".to_owned(), value: (*value).to_owned() };
    Workload::commands(values.iter().map(append).collect::<Vec<_>>())
}

/// The state in which no handler waits for a choice: each has taken its first option. A scenario needs nodes that have started,
/// and the other options would multiply the states of all its stages; runs and guided searches draw them. Clients that wait to
/// invoke a command have done so, since a scenario expects their requests in the network.
///
/// # Errors
///
/// When a handler panics, or never stops choosing.
pub fn decided(state: &State) -> Result<State, Failed> {
    let mut delivery = Delivery::default();
    delivery.network(false).timers(false);
    let is_open = |event: &Event| matches!(event, Event::Fire { timer, .. } if timer.is_choice() || timer.is_invocation());
    let mut state = state.clone();
    for _ in 0..CHOICES_MAX {
        let Some(event) = state.events(&delivery).into_iter().find(is_open) else { return Ok(state) };
        state = state.step(&event, &delivery)?;
    }
    Err(Failed::because(format!("a handler still chooses after {CHOICES_MAX} choices of the first option")))
}

/// Delivers all messages from `from` to `to` once each, in a fixed order. The content of the messages does not matter:
/// replies that no predicate can observe arrive in this way.
///
/// # Errors
///
/// When a handler panics.
pub fn deliver_all(state: &State, from: Address, to: Address) -> Result<State, Failed> {
    let mut delivery = Delivery::default();
    delivery.network(false).link(from, to, true).timers(false);
    let mut state = decided(state)?;
    for event in state.events(&delivery) {
        if matches!(&event, Event::Deliver(envelope) if (envelope.from, envelope.to) == (from, to)) {
            state = decided(&state.step(&event, &delivery)?)?;
        }
    }
    Ok(state)
}

/// The states after one timer of `server` has fired, whichever that may be.
///
/// # Errors
///
/// When it has none, or a handler panics.
pub fn after_a_timer(state: &State, server: Address) -> Result<Vec<State>, Failed> {
    let mut delivery = Delivery::default();
    delivery.network(false).timers(false).node_timers(server, true);
    let state = &decided(state)?;
    let events = state.events(&delivery).into_iter();
    let fired = events.filter(|event| matches!(event, Event::Fire { node, .. } if *node == server));
    let states: Vec<State> =
        fired.map(|event| decided(&state.step(&event, &delivery)?)).collect::<Result<_, _>>()?;
    if states.is_empty() {
        return Err(Failed::because(format!(
            "no timer of {server} is set, so it will never stand for election"
        )));
    }
    Ok(states)
}

/// Lets a server crash and restart at once.
///
/// # Errors
///
/// When its `recover` panics.
pub fn crash_and_restart(state: &State, server: Address) -> Result<State, Failed> {
    let delivery = Delivery::default();
    let down = state.step(&Event::Crash { node: server, during: None }, &delivery)?;
    decided(&down.step(&Event::Restart { node: server }, &delivery)?)
}

/// Lets these servers crash and restart, `count` times in all, at any moment, even inside a handler: for
/// [`testkit::Stage::settings`].
pub fn crashes(servers: &[Address], count: u16) -> impl FnOnce(&mut Settings) + use<'_> {
    move |settings| {
        settings.faults.crashes(count).restarts(count).only_servers(servers);
    }
}

/// The state without the messages in the network: they are lost.
pub fn without_pending(state: &State) -> State {
    let mut state = state.clone();
    state.drop_pending_messages();
    state
}
