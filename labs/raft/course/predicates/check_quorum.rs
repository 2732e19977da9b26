//! Check-quorum, recognized by its effect on copies of the servers, since tests know no timer of a solution. (Part 7)

use std::time::Duration;

use framework::Address;
use framework::order;
use framework::testing::predicate::trial::{Handled, deliver, fire};
use framework::testing::{Envelope, Outcome, Payload, PendingTimer, Predicate, TestNode, View};

use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::is_quorum;
use crate::predicates::{Group, term_at};

/// The number of timers after which a leader is taken not to step down.
const TIMERS_MAX: usize = 100;

/// A leader does not step down right after a majority has answered it, even if those servers are not up to date. A leader that is
/// leaving the group is not judged.
///
/// On a fast network a follower catches up long before the leader counts its answers, so runs do not show this. Here a copy of the
/// leader hears nothing until the timer at which it would step down. Just before that timer, its latest messages make one round trip to
/// a bare majority, of the followers that lag most. However a design measures its timeout, it has then heard from a majority within it.
pub fn answers_keep_the_leader<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("a leader that hears from a majority does not step down", move |view| {
        let mut leaders = view.nodes::<N>().filter(|(server, node)| {
            node.role() == Role::Leader && group.latest_configuration(node).voters.contains(server)
        });
        leaders.find_map(|leader| ignored_answers(&group, view, leader)).unwrap_or_else(Outcome::holds)
    })
}

fn ignored_answers<N: TestNode + Inspect>(
    group: &Group<N>,
    view: &View<'_>,
    (leader, node): (Address, &N),
) -> Option<Outcome> {
    let mut copy = Isolated::new(leader, node, view.timers(leader))?;
    let deadline = copy.run_until_it_would_step_down()?;
    let configuration = group.latest_configuration(node);
    let votes =
        |server: &Address| configuration.voters.contains(server) || configuration.outgoing.contains(server);
    let mut followers: Vec<(Address, &N)> = view
        .nodes::<N>()
        .filter(|(server, other)| {
            *server != leader && votes(server) && other.current_term() <= node.current_term()
        })
        .collect();
    order::sort_by_key(&mut followers, |(_, other)| {
        (term_at(*other, other.last_index()), other.last_index())
    });
    let mut followers = followers.into_iter();
    let mut answered = Vec::new();
    while !is_quorum(configuration, |server| server == leader || answered.contains(&server)) {
        let (follower, other) = followers.next()?;
        answered.extend(copy.round_trip(follower, other.clone())?.then_some(follower));
    }
    // An answer may have ended a transfer or a joint configuration, or reset the timer.
    if copy.node.role() != Role::Leader
        || answered.is_empty()
        || copy.run_until_it_would_step_down()? > deadline
        || group.latest_configuration(&copy.node) != configuration
    {
        return None;
    }
    let names: Vec<String> = answered.iter().map(Address::to_string).collect();
    let reason = format!(
        "if {leader} now heard nothing until its quorum check is due, and then got answers to its latest messages from {}, it would \
         still step down",
        names.join(" and ")
    );
    Some(answered.iter().fold(Outcome::fails(reason).blaming(leader, "role"), |outcome, follower| {
        outcome.blaming(*follower, "log")
    }))
}

/// A copy of a leader that runs by itself in virtual time.
struct Isolated<N> {
    own: Address,
    node: N,
    now: Duration,
    /// The pending timers, with the times at which they fire.
    timers: Vec<(Duration, Payload)>,
    /// For each receiver, the messages of the latest timer that sent it any.
    latest: Vec<Envelope>,
}

impl<N: TestNode + Inspect> Isolated<N> {
    /// Returns `None` while a handler waits for a choice.
    fn new(own: Address, node: &N, timers: &[PendingTimer]) -> Option<Self> {
        if timers.iter().any(PendingTimer::is_choice) {
            return None;
        }
        let timers =
            timers.iter().map(|pending| (pending.length.at_least(), pending.timer.clone())).collect();
        Some(Self { own, node: node.clone(), now: Duration::ZERO, timers, latest: Vec::new() })
    }

    /// Fires timers, but not the one at which it steps down. Returns the time of that one.
    fn run_until_it_would_step_down(&mut self) -> Option<Duration> {
        for _ in 0..TIMERS_MAX {
            let next = (0..self.timers.len()).min_by_key(|at| self.timers[*at].0)?;
            let handled = fire(&self.node, self.own, &self.timers[next].1)?;
            self.now = self.timers[next].0;
            if handled.node.role() != Role::Leader {
                return Some(self.now);
            }
            self.timers.remove(next);
            let sent = self.adopt(handled);
            self.latest.retain(|earlier| sent.iter().all(|later| later.to != earlier.to));
            self.latest.extend(sent);
        }
        None
    }

    /// Delivers the latest messages to a follower, and its answers to the leader. Returns whether there were any.
    fn round_trip(&mut self, follower: Address, mut node: N) -> Option<bool> {
        let mut has_answered = false;
        for request in self.latest.clone().iter().filter(|request| request.to == follower) {
            let handled = deliver(&node, request)?;
            node = handled.node;
            for answer in handled.sent.iter().filter(|answer| answer.to == request.from) {
                self.adopt(deliver(&self.node, answer)?);
                has_answered = node.role() == Role::Follower;
            }
        }
        Some(has_answered)
    }

    /// Takes over the result of a handler, and returns its messages.
    fn adopt(&mut self, handled: Handled<N>) -> Vec<Envelope> {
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
