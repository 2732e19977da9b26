//! Phase 1, judged on copies of the servers, since tests know no message and no ballot of a solution.

use std::collections::VecDeque;
use std::time::Duration;

use framework::Address;
use framework::testing::predicate::trial::{Handled, deliver, fire};
use framework::testing::{Envelope, Outcome, Payload, PendingTimer, Predicate, TestNode, View};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::describe;

/// The number of timers and round trips after which a server is taken not to get two promises.
const ROUNDS_MAX: usize = 24;

/// The number of messages to itself that a server handles after one event.
const OWN_MESSAGES_MAX: usize = 30;

/// A new leader proposes the same command in a slot, in whichever order two promises arrive.
///
/// The command of the highest ballot does not depend on that order. Overwriting a chosen command takes one ballot more than getting the
/// comparison wrong, so this check tries it out: where two servers have different commands in a slot, a copy of a third one asks for their
/// promises.
pub fn promises_commute<N: TestNode + Inspect>() -> Predicate {
    Predicate::new("the order of promises does not matter", |view| {
        let servers: Vec<(Address, &N)> = view.nodes().collect();
        // In a smaller group, the first answer decides.
        if servers.len() < 4 {
            return Outcome::holds();
        }
        let mut pairs =
            servers.iter().enumerate().flat_map(|(i, a)| servers[i + 1..].iter().map(|b| [*a, *b]));
        let problem = pairs.find_map(|rivals @ [(a, one), (b, other)]| {
            let slot = contested(one, other)?;
            let thirds = servers.iter().filter(|(server, node)| ![a, b].contains(server) && !node.leads());
            // One is enough, and one with a command of its own has more to compare.
            let candidate = thirds.max_by_key(|(_, node)| node.status(slot) == SlotStatus::Accepted)?;
            order_matters(view, *candidate, rivals)
        });
        problem.unwrap_or_else(Outcome::holds)
    })
}

/// Returns the first slot in which two servers have different commands.
fn contested(a: &impl Inspect, b: &impl Inspect) -> Option<u64> {
    let mut slots =
        a.first_non_cleared().max(b.first_non_cleared())..=a.last_non_empty().min(b.last_non_empty());
    slots.find(|slot| {
        a.command(*slot) != b.command(*slot)
            && ![a.status(*slot), b.status(*slot)].contains(&SlotStatus::Empty)
    })
}

fn order_matters<N: TestNode + Inspect>(
    view: &View<'_>,
    (own, node): (Address, &N),
    rivals: [(Address, &N); 2],
) -> Option<Outcome> {
    let mut candidate = Alone::new(own, node, view.timers(own))?;
    let mut next = Vec::new();
    for _ in 0..ROUNDS_MAX {
        let requests = if next.is_empty() { candidate.fire()? } else { std::mem::take(&mut next) };
        let [first, second] = rivals.map(|(rival, its)| {
            let mut rival = Alone { own: rival, node: its.clone(), now: Duration::ZERO, timers: Vec::new() };
            rival.receive(&requests)
        });
        if first.is_empty() || second.is_empty() {
            continue;
        }
        let Some((one, other)) =
            candidate.elected_by(&first, &second).zip(candidate.elected_by(&second, &first))
        else {
            // The answers may tell it of a later ballot, or be those of a round before phase 1.
            next = candidate.receive(&[first, second].concat());
            if candidate.node.leads() {
                break;
            }
            continue;
        };
        // Other slots may be filled with waiting requests, in any order, or be reported only as chosen and fetched later.
        let is_reported =
            |slot: &u64| rivals.iter().all(|(_, its)| its.status(*slot) == SlotStatus::Accepted);
        let (slot, [(a, _), (b, _)]) = (contested(&one, &other).filter(is_reported)?, rivals);
        let reason = format!(
            "if {own} now tried to lead, and got the promises of {a} and then {b}, it would have {} in slot {slot}; in the other order, {}",
            describe(&one, slot),
            describe(&other, slot)
        );
        return Some(Outcome::fails(reason).blaming(own, "log").blaming(a, "log").blaming(b, "log"));
    }
    None
}

/// A copy of a server that runs by itself in virtual time. Its messages to itself arrive at once.
#[derive(Clone)]
struct Alone<N> {
    own: Address,
    node: N,
    now: Duration,
    /// The pending timers, with the times at which they fire.
    timers: Vec<(Duration, Payload)>,
}

impl<N: TestNode + Inspect> Alone<N> {
    /// Returns `None` while a handler waits for a choice.
    fn new(own: Address, node: &N, timers: &[PendingTimer]) -> Option<Self> {
        if timers.iter().any(PendingTimer::is_choice) {
            return None;
        }
        let timers =
            timers.iter().map(|pending| (pending.length.at_least(), pending.timer.clone())).collect();
        Some(Self { own, node: node.clone(), now: Duration::ZERO, timers })
    }

    /// Fires the next timer, and returns what it sends. Returns `None` if it has no timer, or leads.
    fn fire(&mut self) -> Option<Vec<Envelope>> {
        let next =
            (0..self.timers.len()).min_by_key(|at| self.timers[*at].0).filter(|_| !self.node.leads())?;
        let timer;
        (self.now, timer) = self.timers.remove(next);
        let sent = self.adopt(fire(&self.node, self.own, &timer));
        Some(self.settle(sent))
    }

    /// Handles those of the messages that are for it, and returns what it sends.
    fn receive(&mut self, messages: &[Envelope]) -> Vec<Envelope> {
        let (own, mut answers) = (self.own, Vec::new());
        for envelope in messages.iter().filter(|envelope| envelope.to == own) {
            let sent = self.adopt(deliver(&self.node, envelope));
            answers.extend(self.settle(sent));
        }
        answers
    }

    /// Returns the server after two sets of answers, if it leads then and not earlier.
    fn elected_by(&self, first: &[Envelope], second: &[Envelope]) -> Option<N> {
        let mut copy = self.clone();
        copy.receive(first);
        if copy.node.leads() {
            return None;
        }
        copy.receive(second);
        copy.node.leads().then_some(copy.node)
    }

    /// Handles its messages to itself, and returns the others.
    fn settle(&mut self, sent: Vec<Envelope>) -> Vec<Envelope> {
        let (mut open, mut others, mut handled) = (VecDeque::from(sent), Vec::new(), 0);
        while let Some(envelope) = open.pop_front() {
            if envelope.to != self.own {
                others.push(envelope);
            } else if handled < OWN_MESSAGES_MAX {
                handled += 1;
                open.extend(self.adopt(deliver(&self.node, &envelope)));
            }
        }
        others
    }

    /// Takes over the result of a handler, if it could be tried, and returns its messages.
    fn adopt(&mut self, handled: Option<Handled<N>>) -> Vec<Envelope> {
        let Some(handled) = handled else { return Vec::new() };
        self.node = handled.node;
        for PendingTimer { timer, length } in handled.timers {
            if length.is_cancel() {
                self.timers.retain(|(_, pending)| pending.bytes() != timer.bytes());
            } else {
                self.timers.push((self.now.saturating_add(length.at_least()), timer));
            }
        }
        handled.sent
    }
}
