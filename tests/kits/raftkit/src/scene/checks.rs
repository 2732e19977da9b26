//! The checks of a scene. They derive the right outcome from the servers' logs and terms, so they fit any state.

use std::collections::BTreeMap;

use framework::Address;
use framework::testing::{Call, Outcome, Predicate, TestNode, collect_calls};
use raft::predicates::leads_after;
use raft::{Inspect, Role};
use search::{Delivery, State};
use testkit::{Failed, Stage};

use super::{STATES, Scene, one_way};
use crate::{S1, S2, S3, about, after_a_timer, alone, deliver_all, follows, only, without, without_pending};

/// The number of times that a leader sends before one of its messages must have been a heartbeat.
const ROUNDS: usize = 10;

/// Returns the term and index of the last entry, in the order in which elections compare them.
pub(super) fn log_end(node: &impl Inspect) -> (u64, u64) {
    let index = node.last_index();
    let of_entry = node.entry(index).map(|entry| entry.term);
    let of_snapshot = node.snapshot().map(|snapshot| snapshot.last_included_term);
    (of_entry.or(of_snapshot).unwrap_or(0), index)
}

/// Returns whether one more timer can make `server` start an election.
fn is_due<N: TestNode + Inspect>(state: &State, server: Address) -> Result<bool, Failed> {
    let term = |state: &State| state.view().node::<N>(server).map(N::current_term);
    Ok(after_a_timer(state, server)?.iter().any(|next| term(next) > term(state)))
}

impl<N: TestNode + Inspect> Scene<'_, N> {
    /// Any message that the servers have ever exchanged arrives now, followed by its reply or by another one.
    pub(super) fn redeliver(&mut self) -> Result<(), Failed> {
        let mut state = self.state.clone();
        state.undrop_messages();
        let term = self.latest_term();
        let stage = self.script.stage("old messages arrive late", only(&[S1, S2, S3], &[]), term);
        let stage = self.causes.iter().cloned().fold(stage, Stage::step_invariant);
        stage.max_depth(state.depth() + 2).bounded(STATES).from(&state).map(drop)
    }

    /// Each server asks each other for its vote, and gets it exactly if its log is up to date. Returns a state for each server that can lead.
    pub(super) fn try_all_elections(&mut self) -> Result<BTreeMap<Address, State>, Failed> {
        let mut winners = BTreeMap::new();
        for candidate in [S1, S2, S3] {
            for voter in without(&[S1, S2, S3], &[candidate]) {
                let mut scene = self.branch();
                if scene.try_election(candidate, voter)? {
                    winners.insert(candidate, scene.state);
                }
            }
        }
        Ok(winners)
    }

    /// Returns whether `candidate` leads in the latest term afterwards.
    fn try_election(&mut self, candidate: Address, voter: Address) -> Result<bool, Failed> {
        if self.ask(candidate, N::role) == Role::Leader {
            return Ok(self.ask(candidate, N::current_term) == self.latest_term());
        }
        if self.voters_wait && self.ask(voter, N::role) == Role::Leader {
            return Ok(false);
        }

        let is_up_to_date = self.ask(candidate, log_end) >= self.ask(voter, log_end);
        if is_up_to_date {
            self.elect(candidate, voter)?;
        } else {
            self.refuse(candidate, voter)?;
        }
        Ok(is_up_to_date)
    }

    /// `candidate`, whose log is behind, gets no vote from `voter`, and no pre-vote.
    fn refuse(&mut self, candidate: Address, voter: Address) -> Result<(), Failed> {
        let behind = self.ask(candidate, log_end);
        let ahead = self.ask(voter, log_end);
        let pair = [candidate, voter];
        let (vote, winner, timers) = if self.voters_wait {
            ("pre-vote", Role::Candidate, &pair[..])
        } else {
            ("vote", Role::Leader, &pair[..1])
        };

        let loses = Predicate::new(format!("a server with an outdated log gets no {vote}"), move |view| {
            if view.node::<N>(candidate).is_none_or(|node| node.role() != winner) {
                return Outcome::holds();
            }
            let reason = format!(
                "{candidate}, whose log ended at index {} with term {}, got the {vote} of {voter}, whose log ends at index {} with term {}",
                behind.1, behind.0, ahead.1, ahead.0
            );
            Outcome::fails(reason).blaming(candidate, "log").blaming(voter, "log")
        });
        let catches_up =
            about(candidate, format!("{candidate} gets entries"), move |node: &N| log_end(node) != behind);

        let name = format!("{candidate} asks {voter}, whose log is ahead");
        let term = self.latest_term();
        let stage = self.script.stage(&name, only(&pair, timers), term + 1).invariant(loses);
        let stage = stage.prune(catches_up).prune(leads_after::<N>(voter, term));
        stage.bounded(STATES).from(&without_pending(&self.state)).map(drop)
    }

    /// `leader` repairs both other logs, and commits a new command.
    pub(super) fn serve(&mut self, leader: Address) -> Result<(), Failed> {
        let followers = without(&[S1, S2, S3], &[leader]);
        self.append(leader)?;
        self.commit(leader, followers[0])?;
        self.announce(leader, followers[1])
    }

    /// Whatever `leader` sends next, `follower` takes it as a sign of a leader, even if no reply gets through.
    pub(super) fn check_contact(&mut self, leader: Address, follower: Address) -> Result<(), Failed> {
        // The first message may bring a new term or a snapshot, and the second then brings nothing.
        let mut scene = self.branch();
        scene.postpone(leader, follower)?;
        scene.postpone(leader, follower)?;

        let term = self.ask(leader, N::current_term);
        if self.ask(follower, N::current_term) < term {
            let mut scene = self.branch();
            scene.campaign(follower, term)?;
            let name = format!("the candidate {follower} hears from {leader}, and becomes a follower");
            scene.reach(follows::<N>(follower).named(name), one_way(leader, follower, &[leader]))?;
        }

        // To a candidate of a later term, the same message means nothing.
        self.heartbeat(leader, follower)?;
        for gap in 1..=2 {
            self.campaign(follower, term + gap)?;
            self.redeliver()?;
        }
        Ok(())
    }

    /// A message of `leader` arrives just before the timer at which `follower` would start an election.
    ///
    /// A follower that sets a timer on the message measures the timeout with it, so it passes: a search may fire that timer at once.
    fn postpone(&mut self, leader: Address, follower: Address) -> Result<(), Failed> {
        self.wait_until_due(follower)?;

        let mut first = None;
        for _ in 0..ROUNDS {
            let messages = self.heartbeat(leader, follower)?;
            let is_late = !messages.is_empty() && is_due::<N>(&self.state, follower)?;
            self.situation("a message of the leader arrives just before a follower's timeout", is_late);

            let (_, calls) = collect_calls(|| deliver_all(&self.state, leader, follower));
            let restarts =
                calls.iter().any(|(call, _)| [Call::SetTimer, Call::Send(follower)].contains(call));

            self.deliver(&messages)?;
            if messages.is_empty() || restarts || !is_due::<N>(&self.state, follower)? {
                return Ok(());
            }
            first.get_or_insert_with(|| self.state.clone());
        }

        let heard = without_pending(first.as_ref().unwrap_or(&self.state));
        let waits = Predicate::new("a message from the leader postpones the election", move |view| {
            if view.node::<N>(follower).is_none_or(|node| node.role() == Role::Follower) {
                return Outcome::holds();
            }
            let reason =
                format!("{follower} started an election right after a message from its leader {leader}");
            Outcome::fails(reason).blaming(follower, "role")
        });
        let name = format!("a timer of {follower} fires right after a message from its leader");
        let stage = self.script.search.stage(&name).delivery(alone(&[follower])).invariant(waits);
        stage.bounded(STATES).from(&heard).map(drop)
    }

    /// Fires the timers of `server`, but not the one at which it would start an election.
    fn wait_until_due(&mut self, server: Address) -> Result<(), Failed> {
        let term = self.ask(server, N::current_term);
        let mut scene = self.branch();
        scene.campaign(server, term + 1)?;
        let events = scene.state.history();

        for event in &events[self.state.depth() as usize..] {
            let next = self.state.step(event, &Delivery::default())?;
            let is_last =
                |state: &State| state.view().node::<N>(server).is_some_and(|node| node.current_term() > term);
            if is_last(&storekit::decided(&next)?) {
                break;
            }
            self.state = next;
        }
        self.state = storekit::decided(&self.state)?;
        Ok(())
    }
}
