//! Rules about a follower that never catches up.
//!
//! No single step shows that, and a design may back up slowly, or wait for its next heartbeat. So copies of the leader and the follower
//! talk to each other without losses, for longer than any repair takes.

use std::collections::BTreeSet;
use std::time::Duration;

use framework::Address;
use framework::testing::predicate::Breach;
use framework::testing::{Envelope, Payload, PendingTimer};

use super::probe::Server;
use super::{Servers, is_voter};
use crate::inspect::{Inspect, Role};
use crate::predicates::{has_entry, term_at};

/// The time that the copies get, and the further time for each entry that the leader may have to back up over.
const TIME: Duration = Duration::from_secs(10);
const TIME_PER_ENTRY: Duration = Duration::from_secs(1);
/// The number of handler calls after which they stop in any case.
const CALLS_MAX: usize = 20_000;

/// Blames the leader's step on a reply of a follower that will never get its next entry.
pub(super) fn logs_are_repaired(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let reply = servers.sender(number)?;
    let (leader, follower) = (reply.envelope.to, reply.address);
    let (leading, following) = in_one_term(servers, number, leader, follower)?;

    // The first entry that the follower lacks, or the end of a snapshot. A leader need not send what it cannot commit.
    let last = leading.last_index();
    let owed =
        if term_at(leading, last) == Some(leading.current_term()) { last } else { leading.commit_index() };
    let lacks = |state: &dyn Inspect, index| {
        term_at(leading, index).is_some_and(|term| !has_entry(state, index, term))
    };
    let index = (1..=owed).rev().take_while(|index| lacks(following, *index)).last()?;

    let has_moved =
        |state: &dyn Inspect| !lacks(state, index) || state.last_index() != following.last_index();
    if !Dialogue::never(servers, number, [leader, follower], &has_moved) {
        return None;
    }
    let lacking =
        if index < leading.first_index() { "the snapshot".to_owned() } else { format!("entry {index}") };
    let reason = format!(
        "{follower} lacks {lacking} of its leader {leader}, and would not get it even if all their messages arrived from here on (§5.3)"
    );
    Some(Breach::at(number, reason).or_sender(reply.number))
}

/// Blames a follower's step on a message of its leader, if it has a committed entry and will never know that.
pub(super) fn commits_are_learned(servers: &Servers<'_, '_>, number: usize) -> Option<Breach> {
    let request = servers.sender(number)?;
    let (leader, follower) = (request.address, request.envelope.to);
    let (leading, following) = in_one_term(servers, number, leader, follower)?;

    let index = following.commit_index() + 1;
    let is_due = request.state?.commit_index() >= index
        && has_entry(following, leading.commit_index(), term_at(leading, leading.commit_index())?)
        && is_voter(servers.configuration(leading), follower);
    if !is_due
        || !Dialogue::never(servers, number, [leader, follower], &|state| state.commit_index() >= index)
    {
        return None;
    }
    let reason = format!(
        "{leader} has committed entry {index}; its follower {follower} has that entry, but never commits it (§5.3)"
    );
    Some(Breach::at(number, reason).or_sender(request.number))
}

/// A leader and a follower after an event, if they are that in one term and one group.
fn in_one_term<'a>(
    servers: &Servers<'_, 'a>,
    number: usize,
    leader: Address,
    follower: Address,
) -> Option<(&'a dyn Inspect, &'a dyn Inspect)> {
    let leading = servers.at(number, leader).filter(|state| state.role() == Role::Leader)?;
    let following = servers.at(number, follower).filter(|state| state.role() == Role::Follower)?;
    let is_member = servers.configuration(leading).members().contains(&follower);
    (is_member && leading.current_term() == following.current_term()).then_some((leading, following))
}

/// Copies of a leader and a follower, in this order.
struct Dialogue {
    addresses: [Address; 2],
    copies: [Box<dyn Server>; 2],
    now: Duration,
    timers: Vec<Timeout>,
    messages: BTreeSet<Envelope>,
    calls: usize,
}

struct Timeout {
    at: Duration,
    server: Address,
    timer: Payload,
}

impl Dialogue {
    /// Whether the follower is `done` neither in the rest of the path, nor by talking to the leader after an event.
    fn never(
        servers: &Servers<'_, '_>,
        number: usize,
        pair: [Address; 2],
        done: &dyn Fn(&dyn Inspect) -> bool,
    ) -> bool {
        let mut later = (number..=servers.path.last()).filter_map(|at| servers.at(at, pair[1]));
        !later.any(done)
            && Self::after(servers, number, pair).and_then(|talk| talk.reaches(done)) == Some(false)
    }

    fn after(servers: &Servers<'_, '_>, number: usize, addresses: [Address; 2]) -> Option<Self> {
        let view = servers.path.after(number);
        let [leader, follower] = addresses.map(|server| (servers.look)(view, server));
        // What the event has sent is on its way, and so is work that a server has deferred by a message to itself.
        let deferred = view.envelopes().into_iter().filter(|sent| sent.from == sent.to);
        let mut talk = Self {
            addresses,
            copies: [leader?.copy(), follower?.copy()],
            now: Duration::ZERO,
            timers: Vec::new(),
            messages: deferred.chain(servers.sent(number)).collect(),
            calls: 0,
        };

        for server in addresses {
            if view.timers(server).iter().any(PendingTimer::is_choice) {
                return None;
            }
            talk.set(server, view.timers(server).to_vec());
        }
        Some(talk)
    }

    /// Whether the follower gets `done`. `None` if that is not known, as when a role changes first.
    fn reaches(mut self, done: &dyn Fn(&dyn Inspect) -> bool) -> Option<bool> {
        let entries = self.copies[0].last_index().saturating_sub(self.copies[1].commit_index());
        let end = TIME + TIME_PER_ENTRY * u32::try_from(entries).ok()?;
        while self.now < end && self.calls < CALLS_MAX {
            // One round trip for each timeout: the servers may answer each other without end.
            for _ in 0..2 {
                for Envelope { from, to, message } in std::mem::take(&mut self.messages) {
                    self.step(to, Some(from), &message)?;
                }
            }
            if done(&*self.copies[1]) {
                return Some(true);
            }

            let next = (0..self.timers.len()).min_by_key(|place| self.timers[*place].at)?;
            let Timeout { at, server, timer } = self.timers.remove(next);
            self.now = at;
            self.step(server, None, &timer)?;
        }
        Some(false)
    }

    fn step(&mut self, server: Address, from: Option<Address>, input: &Payload) -> Option<()> {
        let Some(place) = self.addresses.iter().position(|known| *known == server) else { return Some(()) };
        let role = self.copies[place].role();
        let (sent, timers) = self.copies[place].step(server, from, input)?;

        self.messages.extend(sent);
        self.set(server, timers);
        self.calls += 1;
        (self.copies[place].role() == role).then_some(())
    }

    fn set(&mut self, server: Address, timers: Vec<PendingTimer>) {
        for PendingTimer { timer, length } in timers {
            if length.is_cancel() {
                self.timers.retain(|other| other.server != server || other.timer != timer);
            } else {
                let at = self.now.saturating_add(length.timed().unwrap_or(length.at_most()));
                self.timers.push(Timeout { at, server, timer });
            }
        }
    }
}
