//! Scenarios in which the snapshot index, the commit index and the last index of a server differ, and so do the ends of the logs.
//!
//! The comments write a log as its commands with their terms: `a1 d2`. A design may have empty entries between them.

use framework::testing::TestNode;
use raft::{Design, Inspect, Options};
use testkit::{Failed, SearchTest};

use super::Scene;
use super::checks::log_end;
use crate::{S1, S2, S3, crash_and_restart};

/// The checks in each state of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trial {
    /// Old messages arrive, and each server asks each other for its vote.
    Votes,
    /// Each winner also repairs the other logs.
    Repairs,
    /// As `Votes`, after all servers have restarted.
    Restarts,
}

/// Logs of one term, whose lengths differ by zero, one and two.
pub fn of_one_term<D: Design + Default>(
    search: &mut SearchTest,
    options: &Options,
    trial: Trial,
) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, options, 5)?;
    scene.commit_everywhere()?;

    // a1 b1 c1 | a1 b1 | a1
    scene.append(S1)?;
    scene.replicate(S1, S2)?;
    scene.append(S1)?;
    let [first, second, third] = scene.log_ends();
    scene.situation("three logs of one term differ in length", first > second && second > third);
    scene.examine(trial)?;

    // a1 b1 c1 d1 | a1 b1 c1 d1 | a1 b1 c1, and server3 knows only `a` to be committed.
    scene.replicate(S1, S3)?;
    scene.append(S1)?;
    scene.replicate(S1, S2)?;
    let lags = scene.ask(S3, |node| node.commit_index() < node.last_index());
    let [first, second, third] = scene.log_ends();
    scene.situation("the shortest log has uncommitted entries", lags && first == second && second > third);
    scene.examine(trial)?;

    // The logs are equal, but the commit indexes are not.
    scene.commit(S1, S3)?;
    let knows_more = scene.ask(S1, Inspect::commit_index) > scene.ask(S2, Inspect::commit_index);
    scene.situation("equal logs have different commit indexes", knows_more && scene.log_ends() == [first; 3]);
    scene.examine(trial)
}

/// Logs whose last terms differ by zero, one and two, and are behind the servers' current terms.
pub fn of_several_terms<D: Design + Default>(
    search: &mut SearchTest,
    options: &Options,
    trial: Trial,
) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, options, 6)?;
    scene.commit_everywhere()?;

    // a1 b1 c1 | a1 d2 | a1
    scene.append(S1)?;
    scene.append(S1)?;
    scene.elect(S2, S3)?;
    scene.append(S2)?;
    let [first, second, _] = scene.log_ends();
    scene.situation(
        "a log of a later term is no longer than another",
        first.0 < second.0 && first.1 >= second.1,
    );
    scene.examine(trial)?;

    // a1 b1 c1 | a1 d2 | a1 b1 c1, and server2 learns that its term is over.
    scene.elect(S1, S3)?;
    scene.replicate(S1, S3)?;
    let heartbeat = scene.heartbeat(S1, S2)?;
    scene.deliver(&heartbeat)?;
    let is_behind = scene.ask(S2, |node| log_end(node).0 < node.current_term());
    scene.situation("a server's log ends in a term before its own", is_behind);
    scene.examine(trial)?;

    // a1 b1 c1 e3 | a1 d2 | a1 b1 c1
    scene.append(S1)?;
    let [first, second, _] = scene.log_ends();
    scene.situation("the longest log ends in the latest term", first.0 > second.0 && first.1 > second.1);
    scene.examine(trial)
}

/// A new leader's messages do not fit the log of a follower, which is one or two entries short, or has a conflicting entry.
pub fn rejections<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut start = Scene::new::<D>(search, &Options::default(), 3)?;
    for (conflicts, missing) in [(false, 1), (false, 2), (true, 1)] {
        let mut scene = start.branch();
        if conflicts {
            scene.elect(S3, S2)?;
            scene.append(S3)?;
        }

        scene.elect(S1, S2)?;
        for _ in 0..missing {
            scene.append(S1)?;
        }
        scene.replicate(S1, S2)?;
        scene.elect(S2, S1)?;

        let [_, leader, follower] = scene.log_ends();
        if conflicts {
            let term = scene.ask(S2, |node| node.entry(follower.1).map(|entry| entry.term));
            scene.situation(
                "the leader meets a conflicting entry",
                term.is_some_and(|term| term != follower.0),
            );
        } else {
            scene.situation(
                &format!("the leader meets a log that lacks {missing}"),
                follower.1 + missing <= leader.1,
            );
        }

        if conflicts {
            let heartbeat = scene.heartbeat(S2, S3)?;
            scene.deliver(&heartbeat)?;
        }
        scene.check_contact(S2, S3)?;
    }
    Ok(())
}

/// A leader gets answers to its requests of an earlier term, from a follower with conflicting entries.
pub fn old_requests<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, &Options::default(), 5)?;
    scene.commit_everywhere()?;
    scene.append(S1)?;
    scene.commit(S1, S2)?;
    scene.answer_old_requests(false)
}

impl<N: TestNode + Inspect> Scene<'_, N> {
    /// `server1` loses the lead and wins it again, and `server3` gets conflicting entries in between. Then each request of the first
    /// term reaches `server3`, perhaps after it `restarts`. Its refusal has the present term, so the leader may back up behind the conflict.
    pub(super) fn answer_old_requests(&mut self, restarts: bool) -> Result<(), Failed> {
        self.announce(S1, S2)?;
        self.announce(S1, S3)?;
        // A leader that appends retries may have uncommitted entries, which `server3` needs to win.
        self.replicate(S1, S3)?;
        let mut first_term = self.branch();
        first_term.state.undrop_messages();
        let requests = first_term.sent(S1, S3);

        self.elect(S3, S2)?;
        self.append(S3)?;
        self.append(S3)?;
        self.elect(S1, S2)?;
        self.append(S1)?;
        self.commit(S1, S2)?;

        // A message of the leader would repair the log, so the new term comes from the other follower.
        let heartbeat = self.heartbeat(S3, S2)?;
        self.deliver(&heartbeat)?;
        self.deliver(&self.sent(S2, S3))?;
        if restarts {
            self.state = crash_and_restart(&self.state, S3)?;
        }

        let is_current = self.ask(S3, N::current_term) == self.ask(S1, N::current_term);
        for request in requests {
            let mut scene = self.branch();
            scene.deliver(&[request])?;
            let is_answered = is_current && !scene.sent(S3, S1).is_empty();
            if !scene.situation(
                "a leader's request of an earlier term is answered in its present one",
                is_answered,
            ) {
                continue;
            }

            for (from, to) in [(S3, S1), (S1, S3), (S3, S1), (S1, S3), (S3, S1)] {
                scene.deliver(&scene.sent(from, to))?;
            }
            scene.announce(S1, S3)?;
        }
        Ok(())
    }

    /// `server1` leads, and all servers know that its first command is committed.
    fn commit_everywhere(&mut self) -> Result<(), Failed> {
        self.elect(S1, S2)?;
        self.append(S1)?;
        self.commit(S1, S2)?;
        self.announce(S1, S2)?;
        self.announce(S1, S3)
    }

    /// The term and the index of each server's last entry.
    fn log_ends(&self) -> [(u64, u64); 3] {
        [S1, S2, S3].map(|server| self.ask(server, log_end))
    }

    pub(super) fn examine(&mut self, trial: Trial) -> Result<(), Failed> {
        let mut scene = self.branch();
        if trial == Trial::Restarts {
            for server in [S1, S2, S3] {
                scene.state = crash_and_restart(&scene.state, server)?;
            }
        }
        scene.redeliver()?;

        let winners = scene.try_all_elections()?;
        if trial == Trial::Repairs {
            for (leader, state) in winners {
                Scene { state, ..scene.branch() }.serve(leader)?;
            }
        }
        Ok(())
    }
}
