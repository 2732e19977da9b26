//! The obstacles to every goal: messages and timers held back by the settings, and handlers that never ran.

use framework::sorted::{SortedMap, SortedSet};
use framework::testing::{Delivery, Event, NextCommand};

use crate::model::state::State;
use crate::results::Coverage;
use crate::results::missed::{Held, Obstacles};
use crate::strategy::engine::tally::Tally;
use framework::testing::guard;

impl Obstacles {
    /// Finds the obstacles in the counts of a search and in its coverage.
    pub(crate) fn of(tally: &Tally, delivery: &Delivery, start: &State, coverage: &Coverage) -> Self {
        let without_effect = coverage.handlers.iter().filter(|handler| handler.effective == 0);
        let mut obstacles = Self {
            prunes: coverage.prunes.clone(),
            without_effect: without_effect
                .map(|handler| format!("{} of {}", handler.handler, handler.node_type))
                .collect(),
            ..Self::default()
        };
        obstacles.look_at_messages(tally, delivery, start, coverage);
        obstacles.look_at_timers(tally, delivery, start);
        // The names of the declared kinds come from student code.
        let kinds = start.locals.first().map(|local| guard::catch(|| local.node.kinds()).unwrap_or_default());
        let [messages, timers] = kinds.unwrap_or_default();
        let earlier = guard::catch(|| Earlier::of(start)).unwrap_or_default();
        let sent = tally.messages.keys().map(|(.., kind)| kind).chain(&earlier.messages);
        obstacles.never_sent = never(messages, sent.map(String::as_str));
        let set = tally.timers.keys().map(|(_, kind)| kind).chain(&earlier.timers);
        obstacles.never_set = never(timers, set.map(String::as_str));
        obstacles
    }

    fn look_at_messages(&mut self, tally: &Tally, delivery: &Delivery, start: &State, coverage: &Coverage) {
        let addresses = start.addresses();
        let mut held = SortedSet::new();
        for (from, sender) in addresses.iter().enumerate() {
            for (to, receiver) in addresses.iter().enumerate() {
                if delivery.may_deliver(*sender, *receiver) {
                    continue;
                }
                let on_link = tally.messages.iter().filter(|(key, _)| (key.0, key.1) == (from, to));
                let kinds = SortedMap::from_iter(on_link.map(|((.., kind), count)| (kind.clone(), *count)));
                held.extend(kinds.keys().map(|kind| format!("{kind} from {sender} to {receiver}")));
                if !kinds.is_empty() {
                    self.held_messages.push(Held::new(format!("{sender} → {receiver}"), kinds));
                }
            }
        }
        let open = coverage.never_delivered.iter().filter(|message| !held.contains(*message));
        self.never_delivered = open.cloned().collect();
    }

    fn look_at_timers(&mut self, tally: &Tally, delivery: &Delivery, start: &State) {
        let addresses = start.addresses();
        for (i, address) in addresses.iter().enumerate() {
            let pending = tally.timers.iter().filter(|((node, _), _)| *node == i);
            let kinds = pending.map(|((_, kind), count)| (kind.clone(), *count));
            if delivery.may_fire(*address) {
                let fired =
                    |kind: &str| tally.runs.contains_key(&(i, addresses.len(), format!("on_timer({kind})")));
                let silent = kinds.filter(|(kind, _)| !fired(kind));
                self.never_fired.extend(silent.map(|(kind, _)| format!("{kind} of {address}")));
            } else {
                let kinds = SortedMap::from_iter(kinds);
                if !kinds.is_empty() {
                    self.held_timers.push(Held::new(address.to_string(), kinds));
                }
            }
        }
    }
}

/// The kinds of messages and timers of earlier stages, which are no longer in the network or pending.
#[derive(Default)]
struct Earlier {
    messages: Vec<String>,
    timers: Vec<String>,
}

impl Earlier {
    fn of(start: &State) -> Self {
        let mut messages: Vec<String> = start.dropped().map(|envelope| envelope.message.kind()).collect();
        let mut timers = Vec::new();
        for event in start.history() {
            match event {
                Event::Deliver(envelope) => messages.push(envelope.message.kind()),
                Event::Fire { timer, .. } => timers.push(timer.timer.kind()),
                Event::Crash { .. } | Event::Restart { .. } => {}
            }
        }
        Self { messages, timers }
    }
}

/// Returns the declared kinds that never occurred. If an undeclared kind occurred, returns nothing, because then serde
/// and `Debug` use different names for the kinds.
fn never<'a>(declared: &[&str], occurred: impl Iterator<Item = &'a str>) -> Vec<String> {
    // Client workers have a timer of their own.
    let workers = std::any::type_name::<NextCommand>();
    let occurred = SortedSet::from_iter(
        occurred.filter(|kind| declared.contains(kind) || !workers.ends_with(&format!("::{kind}"))),
    );
    if occurred.iter().any(|kind| !declared.contains(kind)) {
        return Vec::new();
    }
    let missing = declared.iter().filter(|kind| !occurred.contains(**kind));
    missing.map(|kind| (*kind).to_owned()).collect()
}
