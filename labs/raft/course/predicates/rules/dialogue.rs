//! Lets copies of a leader and its followers talk to each other, without losses and without clients, to learn whether they make progress.
//!
//! A design may back up by one entry for each heartbeat, or count many ticks, so no fixed time is enough. But such work shows as new states
//! or new messages. The copies are stuck once each step has only repeated an earlier one for several of their longest timeouts.

use std::collections::BTreeSet;
use std::time::Duration;

use framework::Address;
use framework::testing::{Envelope, Payload, PendingTimer, TestNode, View};

use super::probe::Server;
use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::is_quorum;
use crate::predicates::{Group, term_at};

/// The number of its timeouts for which each pending timer must have brought nothing new.
const QUIET_TIMEOUTS: u32 = 10;
/// The number of handler calls after which the copies stop.
const CALLS_MAX: usize = 5_000;

/// The end of a [`Dialogue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Done,
    /// The copies only repeat themselves.
    Stuck,
    /// They are still busy, perhaps only with counting their messages.
    Busy,
}

/// The result of a [`Dialogue`].
pub(super) struct Talked {
    pub(super) end: End,
    /// The distinct messages that arrived.
    pub(super) delivered: BTreeSet<Envelope>,
}

/// Copies of some servers, with their timers and their messages to each other.
#[derive(Default)]
pub(super) struct Dialogue {
    copies: Vec<(Address, Box<dyn Server>)>,
    timers: Vec<Timeout>,
    messages: BTreeSet<Envelope>,
    now: Duration,
    longest_timer: Duration,
    /// The steps so far: the server, its bytes, the sender and the input.
    seen: BTreeSet<(Address, Vec<u8>, Option<Address>, Payload)>,
    last_news: Duration,
    calls: usize,
}

struct Timeout {
    at: Duration,
    server: Address,
    timer: Payload,
}

/// The index up to which a leader has to replicate and commit without a further command.
pub(super) fn owed(leader: &dyn Inspect) -> u64 {
    let last = leader.last_index();
    if term_at(leader, last) == Some(leader.current_term()) { last } else { leader.commit_index() }
}

impl<N: TestNode + Inspect> Group<N> {
    /// Whether a majority follows a leader, some of it has entries to apply, and none ever would on a perfect network. No correct
    /// solution gets into such a state.
    #[doc(hidden)]
    pub fn is_stuck(&self, view: &View<'_>) -> bool {
        let leaders = view.nodes::<N>().filter(|(_, node)| node.role() == Role::Leader);
        let Some((_, leader)) = leaders.max_by_key(|(_, node)| node.current_term()) else { return false };
        let configuration = self.latest_configuration(leader);

        let is_with_it =
            |node: &N| node.current_term() == leader.current_term() && !super::is_campaigning(node.role());
        let side = view.nodes::<N>().filter(|(_, node)| is_with_it(node));
        let side: Vec<(Address, &dyn Server)> =
            side.map(|(server, node)| (server, node as &dyn Server)).collect();
        let lags = |(server, node): &(Address, &dyn Server)| {
            super::is_voter(configuration, *server) && node.last_applied() < owed(leader)
        };
        // Copies always take the first option of a choice. Part 2 has no clients, and needs no commits.
        let is_judged = !leader.may_choose()
            && view.workers().next().is_some()
            && side.iter().any(lags)
            && is_quorum(configuration, |voter| side.iter().any(|(server, _)| *server == voter));

        let has_applied = |server, copy: &dyn Inspect| {
            view.node::<N>(server).is_some_and(|node| copy.last_applied() > node.last_applied())
        };
        is_judged
            && Dialogue::run(view, &side, Vec::new(), &has_applied).is_some_and(|it| it.end == End::Stuck)
    }
}

impl Dialogue {
    /// Runs copies of some servers until one is `done`. Of their messages to each other, only those `in_flight` arrive. `None` if a role
    /// changes first, a term decreases, or a server waits for a choice.
    pub(super) fn run(
        view: &View<'_>,
        servers: &[(Address, &dyn Server)],
        in_flight: Vec<Envelope>,
        done: &dyn Fn(Address, &dyn Inspect) -> bool,
    ) -> Option<Talked> {
        // A server may have deferred work by a message to itself.
        let deferred = view.envelopes().into_iter().filter(|sent| sent.from == sent.to);
        let mut talk = Self { messages: deferred.chain(in_flight).collect(), ..Self::default() };
        for (address, server) in servers {
            if view.timers(*address).iter().any(PendingTimer::is_choice) {
                return None;
            }
            talk.copies.push((*address, server.copy()));
            talk.set(*address, view.timers(*address).to_vec());
        }

        let end = talk.go_on(done)?;
        let inputs = talk.seen.into_iter();
        let delivered =
            inputs.filter_map(|(to, _, from, message)| Some(Envelope { from: from?, to, message }));
        Some(Talked { end, delivered: delivered.collect() })
    }

    fn go_on(&mut self, done: &dyn Fn(Address, &dyn Inspect) -> bool) -> Option<End> {
        while self.calls < CALLS_MAX {
            // One round trip for each timeout: the servers may answer each other without end.
            self.deliver()?;
            self.deliver()?;
            if self.copies.iter().any(|(address, copy)| done(*address, &**copy)) {
                return Some(End::Done);
            }
            let is_quiet = self.now - self.last_news > self.longest_timer.saturating_mul(QUIET_TIMEOUTS);
            if is_quiet || self.timers.is_empty() && self.messages.is_empty() {
                return Some(End::Stuck);
            }
            self.time_out()?;
        }
        Some(End::Busy)
    }

    fn deliver(&mut self) -> Option<()> {
        let messages = std::mem::take(&mut self.messages);
        messages.into_iter().try_for_each(|sent| self.step(sent.to, Some(sent.from), sent.message))
    }

    fn time_out(&mut self) -> Option<()> {
        let Some(next) = (0..self.timers.len()).min_by_key(|place| self.timers[*place].at) else {
            return Some(());
        };
        let Timeout { at, server, timer } = self.timers.remove(next);
        self.now = at;
        self.step(server, None, timer)
    }

    fn step(&mut self, server: Address, from: Option<Address>, input: Payload) -> Option<()> {
        let Some((_, copy)) = self.copies.iter_mut().find(|(known, _)| *known == server) else {
            return Some(());
        };
        if self.seen.insert((server, copy.bytes()?, from, input.clone())) {
            self.last_news = self.now;
        }
        self.calls += 1;

        let (role, term) = (copy.role(), copy.current_term());
        let (sent, timers) = copy.step(server, from, &input)?;
        // A server that forgets its term breaks a safety rule, which names the true step.
        if copy.role() != role || copy.current_term() < term {
            return None;
        }

        self.messages.extend(sent);
        self.set(server, timers);
        Some(())
    }

    fn set(&mut self, server: Address, timers: Vec<PendingTimer>) {
        for PendingTimer { timer, length } in timers {
            if length.is_cancel() {
                self.timers.retain(|other| other.server != server || other.timer != timer);
            } else {
                let length = length.timed().unwrap_or(length.at_most());
                self.longest_timer = self.longest_timer.max(length);
                self.timers.push(Timeout { at: self.now.saturating_add(length), server, timer });
            }
        }
    }
}
