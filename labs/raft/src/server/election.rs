// SOLUTION FILE
//! Leader election: timeouts, votes, and victory. (Section 5.2, and 5.4.1 for the comparison of logs)

use std::collections::BTreeSet;

use framework::Address;

use crate::Context;
use crate::message::{Message, RequestVote, RequestVoteReply};
use crate::server::RaftServer;
use crate::server::log::{Entry, Payload};
use crate::server::role::{Leader, RoleData};
use crate::timer::{ELECTION_TIMEOUT, Timer};

impl RaftServer {
    pub(crate) fn set_election_timer(&self, ctx: &mut Context) {
        ctx.set_timer(Timer::Election, ELECTION_TIMEOUT);
    }

    /// Figure 2, Rules for Servers: Followers, second rule, and Candidates, last rule.
    ///
    /// The timer is not reset when the server hears from a leader. So the first timeout after that is only counted, and
    /// the next one starts an election.
    pub(crate) fn on_election_timer(&mut self, ctx: &mut Context) {
        self.set_election_timer(ctx);
        match self.role {
            RoleData::Leader(_) => self.on_leader_timeout(ctx.address()),
            RoleData::Follower { timeouts_since_contact: Some(0) } => {
                let timeouts_since_contact = self.voters_wait().then_some(1);
                self.role = RoleData::Follower { timeouts_since_contact };
            }
            // It gives its vote to others again: a learner may be a voter without knowing it.
            _ if !self.may_campaign(ctx.address()) => {
                self.role = RoleData::Follower { timeouts_since_contact: None };
            }
            _ if self.options.pre_vote => self.start_pre_vote(ctx),
            _ => self.start_election(false, ctx),
        }
    }

    /// Figure 2, Rules for Servers, Candidates, "On conversion to candidate". `transfer` says whether the leader asked for
    /// the election (part 7).
    pub(crate) fn start_election(&mut self, transfer: bool, ctx: &mut Context) {
        let own = ctx.address();
        self.current_term += 1;
        self.voted_for = Some(own);
        self.role = RoleData::Candidate { votes: BTreeSet::from([own]) };
        self.persist(ctx);
        let request = Message::RequestVote(RequestVote {
            term: self.current_term,
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
            transfer,
        });
        ctx.broadcast(&self.other_voters(own), &request);
        self.lead_if_elected(ctx);
    }

    /// Figure 2, RequestVote RPC, receiver implementation.
    pub(crate) fn on_request_vote(
        &mut self,
        candidate: Address,
        request: &RequestVote,
        new_term: bool,
        ctx: &mut Context,
    ) {
        let free = self.voted_for.is_none_or(|voted_for| voted_for == candidate);
        let vote_granted = request.term == self.current_term
            && free
            && self.is_up_to_date(request.last_log_term, request.last_log_index);
        if vote_granted {
            self.voted_for = Some(candidate);
            // A candidate or leader has voted for itself, so this is a follower, or would be a candidate.
            self.role = RoleData::Follower { timeouts_since_contact: Some(0) };
        }
        if new_term || vote_granted {
            self.persist(ctx);
        }
        let reply = RequestVoteReply { term: self.current_term, vote_granted };
        ctx.send(candidate, Message::RequestVoteReply(reply));
    }

    /// Returns whether a log that ends like this is at least as up-to-date as its own: the later term wins, and if the terms
    /// are equal, the longer log. (Section 5.4.1)
    pub(crate) fn is_up_to_date(&self, last_log_term: u64, last_log_index: u64) -> bool {
        (last_log_term, last_log_index) >= (self.log.last_term(), self.log.last_index())
    }

    pub(crate) fn on_request_vote_reply(
        &mut self,
        voter: Address,
        reply: &RequestVoteReply,
        ctx: &mut Context,
    ) {
        // A vote of an earlier term does not count in this one.
        if reply.term == self.current_term
            && reply.vote_granted
            && let RoleData::Candidate { votes } = &mut self.role
        {
            votes.insert(voter);
            self.lead_if_elected(ctx);
        }
    }

    /// Figure 2, Rules for Servers: Candidates, second rule, and Leaders, first rule.
    fn lead_if_elected(&mut self, ctx: &mut Context) {
        if let RoleData::Candidate { votes } = &self.role
            && self.is_majority(|server| votes.contains(server))
        {
            let followers = self.followers(ctx.address());
            self.role = RoleData::Leader(Leader::of(&followers, self.log.last_index() + 1));
            if self.options.noop {
                self.log.append(Entry { term: self.current_term, payload: Payload::Noop });
                self.persist(ctx);
            }
            self.on_heartbeat_timer(self.current_term, ctx);
            self.advance_commit_index(ctx);
        }
    }
}
