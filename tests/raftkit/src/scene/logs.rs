//! Scenarios in which the snapshot index, the commit index and the last index of a server differ, and so do the ends of the logs.
//!
//! The comments write a log as its commands with their terms: `a1 d2`. A design may have empty entries between them.

use framework::Node;
use raft::predicates::discarded;
use raft::{Design, Inspect, Options};
use testkit::{Failed, SearchTest};

use super::Scene;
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
    scene.examine(trial)?;

    // a1 b1 c1 d1 | a1 b1 c1 d1 | a1 b1 c1, and server3 knows only `a` to be committed.
    scene.replicate(S1, S3)?;
    scene.append(S1)?;
    scene.replicate(S1, S2)?;
    scene.examine(trial)?;

    // The logs are equal, but the commit indexes are not.
    scene.commit(S1, S3)?;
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
    scene.examine(trial)?;

    // a1 b1 c1 | a1 d2 | a1 b1 c1, and server2 learns that its term is over.
    scene.elect(S1, S3)?;
    scene.replicate(S1, S3)?;
    let heartbeat = scene.heartbeat(S1, S2)?;
    scene.deliver(&heartbeat)?;
    scene.examine(trial)?;

    // a1 b1 c1 e3 | a1 d2 | a1 b1 c1
    scene.append(S1)?;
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

        if conflicts {
            let heartbeat = scene.heartbeat(S2, S3)?;
            scene.deliver(&heartbeat)?;
        }
        scene.check_contact(S2, S3)?;
    }
    Ok(())
}

/// The leader has only a snapshot for `server3`.
pub fn only_snapshots<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let options = Options { snapshot_every: Some(1), ..Options::default() };
    let mut scene = Scene::new::<D>(search, &options, 3)?;
    scene.elect(S1, S2)?;
    while scene.clients < 3 && !discarded::<D::Server>(S1).check(&scene.state.view()).is_ok() {
        scene.append(S1)?;
        scene.commit(S1, S2)?;
    }
    scene.branch().check_contact(S1, S3)?;

    // The next leader may have no entry of its own term.
    scene.announce(S1, S2)?;
    scene.elect(S2, S3)?;
    scene.announce(S2, S3)
}

/// `server3` has three entries that no other server has. It gets a snapshot that ends two entries before its log, one before, or with it.
pub fn snapshots_inside_a_conflict<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let options = Options { snapshot_every: Some(1), ..Options::default() };
    let mut scene = Scene::new::<D>(search, &options, 6)?;
    scene.elect(S3, S2)?;
    for _ in 0..3 {
        scene.append(S3)?;
    }

    scene.elect(S1, S2)?;
    for _ in 0..3 {
        scene.append(S1)?;
        scene.commit(S1, S2)?;
        scene.branch().announce(S1, S3)?;
    }
    Ok(())
}

/// Old snapshots reach `server3` before, at and after its commit index, while its own snapshot is older and its log is longer.
///
/// Its acknowledgments are slow, so the leader sends it each new snapshot, which is delayed in turn. It misses the commits between the
/// first two snapshots, and then applies them at once. From there on it compacts at other indexes than the leader.
pub fn late_snapshots<D: Design + Default>(search: &mut SearchTest, every: u16) -> Result<(), Failed> {
    let commands = 3 * every - 1;
    let options = Options { snapshot_every: Some(every.into()), ..Options::default() };
    let [first, second] = [every, 2 * every].map(u64::from);
    let mut scene = Scene::new::<D>(search, &options, commands)?;
    scene.elect(S1, S2)?;

    for _ in 0..commands {
        scene.append(S1)?;
        let index = scene.ask(S1, Inspect::last_index);
        if index != first && index < second {
            scene.commit(S1, S2)?;
            continue;
        }

        scene.replicate(S1, S3)?;
        let acknowledgments = scene.sent(S3, S1);
        scene.commit(S1, S2)?;
        scene.heartbeat(S1, S3)?;
        scene.deliver(&acknowledgments)?;
        scene.redeliver()?;
    }
    scene.examine(Trial::Votes)
}

impl<N: Node + Inspect> Scene<'_, N> {
    /// `server1` leads, and all servers know that its first command is committed.
    fn commit_everywhere(&mut self) -> Result<(), Failed> {
        self.elect(S1, S2)?;
        self.append(S1)?;
        self.commit(S1, S2)?;
        self.announce(S1, S2)?;
        self.announce(S1, S3)
    }

    fn examine(&mut self, trial: Trial) -> Result<(), Failed> {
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
