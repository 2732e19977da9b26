// SOLUTION FILE
//! Changes of the members: a server learns of them from the store, a leader finishes them, and those who are left out stop. (Part 3)
//!
//! Source: Lamport, "Paxos Made Simple", end of section 3.

use std::collections::BTreeSet;

use clientserver::{AmoApplication, KvStore};
use framework::Address;
use serde::{Deserialize, Serialize};

use crate::Context;
use crate::message::Message;
use crate::server::PaxosServer;
use crate::server::log::Ballot;
use crate::server::members::{Members, is_majority};
use crate::server::role::Role;

/// The state after a slot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    /// The slot.
    pub executed: u64,
    /// The store.
    pub application: AmoApplication<KvStore>,
    /// The members, as far as they are known then.
    pub members: Members,
}

impl PaxosServer {
    /// Reads the members from the store after a command was executed. A leader has no promises of new ones.
    pub(crate) fn note_members(&mut self) {
        if self.members.can_change()
            && let Some(named) = crate::members(self.application.application())
            && self.members.change(self.log.executed, named)
            && let Role::Leader(leader) = &mut self.role
        {
            leader.asks_again = true;
        }
    }

    /// Returns whether a server has no part any more: it is not a member in the last slot that is executed, nor in a later one.
    pub(crate) fn is_left_out(&self, server: Address) -> bool {
        !self.members.from(self.log.executed).any(|members| members.contains(&server))
    }

    /// Lets a leader ask for the promises that it lacks, when everything that it has proposed is chosen; or lets it stop, if it is left out
    /// and a majority of the new members knows that they are the members.
    pub(crate) fn follow_members(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &self.role else { return };
        // A slot that it knew to be chosen may be forgotten before a majority has accepted it again.
        if leader.asks_again && leader.accepted.keys().all(|slot| *slot <= self.log.cleared) {
            self.prepare(ctx);
        } else if self.is_left_out(ctx.address()) {
            let change = self.members.last_change();
            let know = leader.executed.iter().filter(|(_, executed)| **executed >= change);
            let know = know.map(|(server, _)| *server).collect();
            if self.members.of(change).is_some_and(|members| is_majority(members, &know)) {
                self.role = Role::Left;
            }
        }
    }

    /// Returns whether a server that has executed this much cannot continue with the log: the next slots are forgotten here, or it was not
    /// a member then and knows of none.
    pub(crate) fn needs_snapshot(&self, server: Address, executed: u64) -> bool {
        let was_member = self.members.of(executed).is_some_and(|members| members.contains(&server));
        executed < self.log.cleared || !was_member
    }

    /// Returns whether a server that wants to lead has to learn first: its promises would lack slots that are forgotten here, or it does
    /// not know that it is left out. Its ballot must not disturb the others then.
    /// In a group that never changes, neither happens.
    pub(crate) fn must_teach(&self, candidate: Address, executed: u64) -> bool {
        // One that has executed more knows the members better.
        let knows_better = executed <= self.log.executed && !self.members.are_unknown();
        self.members.can_change()
            && (executed < self.log.cleared || knows_better && self.is_left_out(candidate))
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot {
            executed: self.log.executed,
            application: self.application.clone(),
            members: self.members.clone(),
        }
    }

    pub(crate) fn on_snapshot(&mut self, from: Address, snapshot: Snapshot, ctx: &mut Context) {
        if snapshot.executed > self.log.executed {
            self.log.executed = snapshot.executed;
            self.log.clear(snapshot.executed);
            self.application = snapshot.application;
            self.members = snapshot.members;
            self.role = Role::Follower { heard: true };
            self.persist(ctx);
        }
        if snapshot.executed >= self.log.executed && self.is_left_out(ctx.address()) {
            self.note_informed(from);
        }
    }

    /// Counts a server that knows that this one is left out. If it stopped at the first, that one might fail before the new members
    /// have the store.
    fn note_informed(&mut self, server: Address) {
        let mut informed = match &self.role {
            Role::Left => return,
            Role::Leaving { informed } => informed.clone(),
            _ => BTreeSet::new(),
        };
        informed.insert(server);
        let is_done = self.members.from(self.log.executed).all(|members| is_majority(members, &informed));
        self.role = if is_done { Role::Left } else { Role::Leaving { informed } };
    }

    /// Gives the members the store. Those that have it answer the request with a snapshot, and its ballot is too early to disturb any.
    pub(crate) fn inform_members(&self, ctx: &mut Context) {
        let Role::Leaving { informed } = &self.role else { return };
        let others = &self.others(ctx.address()) - informed;
        let ballot = Ballot { round: 0, leader: ctx.address() };
        ctx.broadcast(&others, &Message::Snapshot(self.snapshot()));
        ctx.broadcast(&others, &Message::Prepare { ballot, executed: self.log.executed });
    }

    /// Tells a leader that it has promised a later ballot, whose server may have left. A member would instead try to lead.
    pub(crate) fn report_later_ballot(&self, message: &Message, ctx: &mut Context) {
        if let Message::Heartbeat { ballot: earlier, .. } = message
            && let Some(ballot) = self.ballot.filter(|ballot| ballot > earlier)
            && self.is_left_out(ctx.address())
        {
            ctx.send(earlier.leader, Message::Progress { ballot, executed: self.log.executed });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use framework::Node;
    use framework::testing::Effect;

    use super::*;
    use crate::server::role::Leader;
    use crate::timer::Timer;

    fn servers<const N: usize>(numbers: [u16; N]) -> Vec<Address> {
        numbers.map(Address::server).into()
    }

    fn sent(own: u16, handler: impl FnOnce(&mut Context)) -> Vec<(Address, Message)> {
        let mut ctx = Context::new(Address::server(own));
        handler(&mut ctx);
        let sends = ctx.into_effects().into_iter().filter_map(|effect| match effect {
            Effect::Send { to, message } => Some((to, message)),
            _ => None,
        });
        sends.collect()
    }

    #[test]
    fn a_leader_does_not_wait_for_a_slot_that_it_has_forgotten() {
        let mut server = PaxosServer::changing(servers([1, 2]), 1);
        (server.log.executed, server.log.cleared) = (1, 1);
        let accepted = BTreeMap::from([(1, BTreeSet::new())]);
        server.role = Role::Leader(Leader { accepted, asks_again: true, ..Leader::default() });
        let sent = sent(1, |ctx| server.on_timer(Timer::Leader, ctx));
        assert!(matches!(sent[..], [(_, Message::Prepare { .. })]), "{sent:?}");
    }

    #[test]
    fn a_new_server_tells_a_leader_of_its_later_ballot() {
        let [earlier, later] = [1, 2].map(|number| Ballot { round: 1, leader: Address::server(number) });
        let mut server = PaxosServer { ballot: Some(later), ..PaxosServer::changing(Vec::new(), 1) };
        let heartbeat = Message::Heartbeat { ballot: earlier, chosen: Vec::new(), executed_by_all: 0 };
        let sent = sent(4, |ctx| server.on_message(earlier.leader, heartbeat, ctx));
        assert!(matches!(&sent[..], [(to, reply)] if *to == earlier.leader && reply.ballot() == Some(later)));
    }

    #[test]
    fn a_removed_server_stays_until_a_majority_of_the_members_has_the_store() {
        let mut old = PaxosServer::changing(servers([1, 2, 3]), 1);
        let mut snapshot = Snapshot { executed: 2, ..old.snapshot() };
        snapshot.members.change(1, servers([3, 4, 5]).into_iter().collect());
        sent(1, |ctx| old.on_snapshot(Address::server(3), snapshot, ctx));

        let mut new = PaxosServer::changing(Vec::new(), 1);
        let messages = sent(1, |ctx| old.on_timer(Timer::Leader, ctx));
        for (to, message) in messages.into_iter().filter(|(to, _)| *to == Address::server(4)) {
            for (_, reply) in sent(4, |ctx| new.on_message(Address::server(1), message, ctx)) {
                sent(1, |ctx| old.on_message(to, reply, ctx));
            }
        }
        assert_eq!(new.log.executed, 2);
        assert!(sent(1, |ctx| old.on_timer(Timer::Leader, ctx)).is_empty());
    }
}
