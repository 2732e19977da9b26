// SOLUTION FILE
//! Phase 1: a server that hears from no leader takes a new ballot, asks the others for promises, and learns what they have accepted.

use std::collections::BTreeSet;

use framework::Address;

use crate::Context;
use crate::message::Message;
use crate::server::PaxosServer;
use crate::server::log::{Ballot, Slots};
use crate::server::members::is_majority;
use crate::server::role::{Leader, Role};
use crate::timer::{LEADER_TIMEOUT, Timer};

impl PaxosServer {
    pub(crate) fn set_leader_timer(&self, ctx: &mut Context) {
        ctx.set_timer(Timer::Leader, LEADER_TIMEOUT);
    }

    /// Returns whether a message of this ballot counts. A later ballot than its own replaces that, and with it any leadership.
    pub(crate) fn follows(&mut self, ballot: Ballot) -> bool {
        if self.ballot < Some(ballot) {
            self.ballot = Some(ballot);
            self.role = Role::Follower { heard: true };
        }
        self.ballot == Some(ballot)
    }

    /// Tries to lead if it heard from no leader since the last time.
    pub(crate) fn on_leader_timer(&mut self, ctx: &mut Context) {
        self.set_leader_timer(ctx);
        match &mut self.role {
            Role::Leader(_) => self.follow_members(ctx),
            Role::Left => {}
            Role::Follower { heard } if *heard => *heard = false,
            // One that waits to join has no one to ask.
            Role::Follower { .. } | Role::Candidate { .. } if self.members.are_unknown() => {}
            Role::Follower { .. } | Role::Candidate { .. } => self.prepare(ctx),
            Role::Leaving { .. } => self.inform_members(ctx),
        }
    }

    /// Begins phase 1 with a ballot that is later than all it has seen.
    pub(crate) fn prepare(&mut self, ctx: &mut Context) {
        let own = ctx.address();
        let ballot = Ballot { round: self.ballot.map_or(0, |ballot| ballot.round) + 1, leader: own };
        let executed = self.log.executed;
        self.ballot = Some(ballot);
        self.role = Role::Candidate { promised: BTreeSet::from([own]), found: self.log.after(executed) };
        self.persist(ctx);
        ctx.broadcast(&self.others(own), &Message::Prepare { ballot, executed });
        self.lead_if_promised(ctx);
    }

    /// Promises to ignore earlier ballots; [`follows`](Self::follows) keeps the promise.
    pub(crate) fn on_prepare(&mut self, ballot: Ballot, executed: u64, ctx: &mut Context) {
        self.persist(ctx);
        ctx.send(ballot.leader, Message::Promise { ballot, accepted: self.log.after(executed) });
    }

    pub(crate) fn on_promise(&mut self, from: Address, accepted: Slots, ctx: &mut Context) {
        let Role::Candidate { promised, found } = &mut self.role else { return };
        promised.insert(from);
        for (slot, other) in accepted {
            if found.get(&slot).is_none_or(|known| known.ballot < other.ballot) {
                found.insert(slot, other);
            }
        }
        self.lead_if_promised(ctx);
    }

    /// Begins phase 2 if a majority has promised, of each set of members that is known: any value that may be chosen was found, and is
    /// proposed again. Slots between them in which nothing was found get no command, and neither do those before a change takes effect.
    fn lead_if_promised(&mut self, ctx: &mut Context) {
        let Role::Candidate { promised, found } = &self.role else { return };
        let executed = self.log.executed;
        if !self.members.from(executed + 1).all(|members| is_majority(members, promised)) {
            return;
        }
        let mut found = found.clone();
        let last = found.get_max().map_or(0, |(slot, _)| *slot).max(self.members.last_change());
        let known = self.members.known_up_to(executed);
        self.role = Role::Leader(Leader { asks_again: last > known, ..Leader::default() });
        for slot in executed + 1..=last.min(known) {
            let value = found.remove(&slot).and_then(|accepted| accepted.value);
            self.propose(slot, value, ctx);
        }
        self.send_heartbeats(ctx);
    }
}
