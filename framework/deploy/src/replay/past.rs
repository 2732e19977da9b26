//! The last events of a replay, with the states from which they can happen once more.

use std::collections::VecDeque;

use framework::Address;
use framework::testing::{Envelope, Event, Local};

use super::network::Network;
use super::outcome::Window;
use super::player::Player;

/// An event that happened again.
#[derive(Debug)]
pub(super) struct Happened {
    /// The number of its node.
    pub(super) node: usize,
    pub(super) event: Event,
    /// The event that sent the message; 0 for a message of a client.
    pub(super) sent_at: u64,
}

/// The events since the last marks. There are two marks, so that there are always events before the last one.
#[derive(Debug, Default)]
pub(super) struct Past {
    /// The nodes at the earlier and at the later mark.
    marked: [Vec<(Address, Local)>; 2],
    /// The number of events before the earlier mark.
    begin: u64,
    /// The number of events between the marks.
    between: usize,
    events: VecDeque<Happened>,
}

impl Past {
    pub(super) fn push(&mut self, event: Happened) {
        self.events.push_back(event);
    }

    /// Puts events in the place of the last one, which would have followed from a crash.
    pub(super) fn replace_last(&mut self, node: usize, events: [Event; 3]) {
        let sent_at = self.events.pop_back().map_or(0, |last| last.sent_at);
        for event in events {
            // Only the interrupted event may need a message from before.
            let sent_at = if matches!(event, Event::Crash { .. }) { sent_at } else { u64::MAX };
            self.events.push_back(Happened { node, event, sent_at });
        }
    }

    pub(super) fn last(&self) -> Option<&Happened> {
        self.events.back()
    }

    /// The number of events before the first one that is still known.
    pub(super) fn begin(&self) -> u64 {
        self.begin
    }

    pub(super) fn since_mark(&self) -> usize {
        self.events.len() - self.between
    }

    /// Marks the present.
    pub(super) fn mark(&mut self, players: &[Player]) {
        let now = players.iter().map(|player| (player.address, player.local.clone())).collect();
        let [_, later] = std::mem::take(&mut self.marked);
        if later.is_empty() {
            self.marked = [Vec::clone(&now), now];
            return;
        }
        self.marked = [later, now];
        self.events.drain(..self.between);
        self.begin += self.between as u64;
        self.between = self.events.len();
    }

    /// Moves both marks to the present.
    pub(super) fn forget(&mut self, players: &[Player]) {
        self.mark(players);
        self.mark(players);
    }

    /// The last events, with the state before them.
    pub(super) fn window(&self, network: &Network, steps: usize) -> Window {
        let skipped = self.events.len().saturating_sub(steps);
        let mut nodes = self.marked[0].clone();
        for Happened { node, event, .. } in self.events.iter().take(skipped) {
            repeat(&mut nodes[*node], event);
        }
        let before = self.begin + skipped as u64;
        let shown = self.events.iter().skip(skipped);
        let mut messages: Vec<Envelope> = shown
            .clone()
            .filter(|happened| happened.sent_at <= before)
            .filter_map(|happened| message(&happened.event).cloned())
            .collect();
        if network.links.consume() {
            // Order and repetitions matter. Lost messages stay lost, since their places are not kept.
            messages.extend(network.still_arriving(before).cloned());
        } else {
            let on_their_way = network.on_their_way().filter(|(_, sent_at)| *sent_at <= before);
            messages.extend(on_their_way.map(|(envelope, _)| envelope.clone()));
            messages.sort();
            messages.dedup();
        }
        for envelope in &messages {
            if !nodes.iter().any(|(address, _)| *address == envelope.from) {
                let stand_in = runner::recorded_client(nodes[0].1.node.as_ref());
                nodes.push((envelope.from, Local::new(stand_in)));
            }
        }
        Window {
            before,
            nodes,
            network: messages,
            events: shown.map(|happened| happened.event.clone()).collect(),
        }
    }
}

/// The message that arrives in an event.
fn message(event: &Event) -> Option<&Envelope> {
    match event {
        Event::Deliver(envelope) => Some(envelope),
        Event::Crash { during: Some(interrupted), .. } => message(&interrupted.event),
        _ => None,
    }
}

/// Lets an event happen once more; it did before, so a failure has been reported.
fn repeat((address, local): &mut (Address, Local), event: &Event) {
    let _reported = framework::testing::guard::catch(|| local.handle_unsaved(*address, event.transition()));
}
