//! Scenarios in which servers are one or two terms apart.

use framework::Address;
use framework::testing::TestNode;
use raft::{Design, Inspect, Options, Role};
use testkit::{Failed, SearchTest};

use super::{STATES, Scene, one_way};
use crate::{S1, S2, S3, follows, in_term};

/// `server1` learns of a later term in each role, from a candidate, from a leader and from a reply. It still times out afterwards.
pub fn later_terms<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    for role in [Role::Follower, Role::Candidate, Role::Leader] {
        let mut scene = Scene::new::<D>(search, &Options::default(), 0)?;
        match role {
            Role::Follower => {
                scene.campaign(S2, 1)?;
                scene.deliver(&scene.sent(S2, S1))?;
            }
            Role::Leader => scene.elect(S1, S2)?,
            _ => scene.campaign(S1, 1)?,
        }

        let has_role = scene.ask(S1, |node| node.role() == role && node.current_term() > 0);
        scene.situation(&format!("server1 is {role:?} when the later terms begin"), has_role);

        for gap in 1..=2 {
            let term = scene.latest_term() + gap;
            scene.branch().hear_candidate(term)?;
            scene.branch().hear_leader(term)?;
            scene.branch().hear_reply(term)?;
        }
    }
    Ok(())
}

/// The votes for `server1` arrive one and two elections late.
pub fn late_votes<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, &Options::default(), 0)?;
    scene.campaign(S1, 1)?;
    let requests = scene.sent(S1, S2);
    scene.redeliver()?;

    for term in 2..=3 {
        scene.campaign(S1, term)?;
        scene.redeliver()?;

        let mut late = scene.branch();
        late.deliver(&requests)?;
        let is_old_vote = late.ask(S2, |node| node.voted_for() == Some(S1) && node.current_term() < term);
        late.situation("a vote of an earlier term is sent", is_old_vote && !late.sent(S2, S1).is_empty());
    }
    Ok(())
}

/// `server3` hears from a leader that it has not voted for.
pub fn heartbeats<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, &Options::default(), 0)?;
    scene.elect(S1, S2)?;
    scene.check_contact(S1, S3)
}

impl<N: TestNode + Inspect> Scene<'_, N> {
    fn hear_candidate(&mut self, term: u64) -> Result<(), Failed> {
        self.campaign(S3, term)?;
        self.step_down("a vote request", &[S3])
    }

    fn hear_leader(&mut self, term: u64) -> Result<(), Failed> {
        self.campaign(S3, term - 1)?;
        self.elect(S3, S2)?;
        self.state.drop_pending_messages();
        self.step_down("a heartbeat", &[S3])
    }

    /// `server3` need not answer a message of an earlier term. If it does, the term of the reply counts.
    fn hear_reply(&mut self, term: u64) -> Result<(), Failed> {
        let is_leader = self.ask(S1, N::role) == Role::Leader;
        let requests = if is_leader { self.heartbeat(S1, S3)? } else { self.sent(S1, S3) };
        self.campaign(S3, term)?;
        self.deliver(&requests)?;

        if !self.situation("a request is answered in a later term", !self.sent(S3, S1).is_empty()) {
            return Ok(());
        }
        self.step_down("a reply", &[])
    }

    fn step_down(&mut self, cause: &str, timers: &[Address]) -> Result<(), Failed> {
        let term = self.ask(S3, N::current_term);
        let name = format!("server1 gets {cause} of the later term {term}");
        let goal = follows::<N>(S1)
            .and(&in_term::<N>(S1, term))
            .named(format!("server1 is a follower in term {term}"));
        let stage = self.script.stage(&name, one_way(S3, S1, timers), term).states(STATES);
        self.state = stage.goal(goal).from(&self.state)?.state().clone();

        self.campaign(S1, term + 1)
    }
}
