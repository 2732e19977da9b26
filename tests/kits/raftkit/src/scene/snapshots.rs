//! Scenarios in which `server3` gets a snapshot: instead of entries, into a conflict, before entries that it has, or too late.
//!
//! A design decides when it compacts, so each scenario grows until its situation arises. Many clients get no answer, which is too
//! much for a check of linearizability.

use framework::testing::predicate::trial::deliver;
use framework::testing::{Envelope, TestNode, guard};
use raft::predicates::discarded;
use raft::{Design, Inspect, Options};
use testkit::{Failed, SearchTest};

use super::Scene;
use super::logs::Trial;
use crate::{S1, S2, S3, crash_and_restart};

/// The number of round trips in which a leader has to find out what a follower lacks, and send all pieces of it.
const ROUND_TRIPS: usize = 20;

/// The smallest interval at which a server can be two entries past a snapshot that is newer than its own.
pub const SKEWED_EVERY: u16 = 4;

fn compacting(every: u16) -> Options {
    Options { snapshot_every: Some(every.into()), ..Options::default() }
}

fn snapshot_index(node: &impl Inspect) -> u64 {
    node.snapshot().map_or(0, |snapshot| snapshot.last_included_index)
}

/// The leader has only a snapshot for `server3`.
pub fn only_snapshots<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, &compacting(1), 3)?;
    let has_compacted = scene.commit_until_compacted(3)?;
    scene.situation("the leader has discarded the entries that server3 lacks", has_compacted);
    scene.branch().check_contact(S1, S3)?;

    // The next leader may have no entry of its own term.
    scene.announce(S1, S2)?;
    scene.elect(S2, S3)?;
    scene.announce(S2, S3)
}

/// `server3` has installed a snapshot, and has no entry. Elections have to go by the end of that snapshot.
pub fn votes<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let mut scene = Scene::new::<D>(search, &compacting(1), 3)?;
    scene.commit_until_compacted(3)?;
    scene.announce(S1, S3)?;

    let is_empty = scene.ask(S3, |node| node.first_index() > node.last_index());
    scene.situation("a log is only a snapshot", is_empty);
    scene.examine(Trial::Votes)
}

/// `server3` has entries that no other server has. It gets snapshots that end before its log does, and perhaps with it.
pub fn inside_a_conflict<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    for stale in [3, 7] {
        let mut scene = Scene::new::<D>(search, &compacting(1), stale + 5)?;
        scene.elect(S3, S2)?;
        for _ in 0..stale {
            scene.append(S3)?;
        }

        let mut leaves_tail = false;
        scene.elect(S1, S2)?;
        for _ in 0..3 {
            scene.append(S1)?;
            scene.commit(S1, S2)?;
            leaves_tail |= scene.branch().install_before_tail(&[])?;

            // A follower may remove a conflicting entry as soon as the leader asks for it.
            let mut longer = scene.branch();
            longer.append(S1)?;
            longer.append(S1)?;
            leaves_tail |= longer.install_before_tail(&[])?;
        }
        if scene.situation("a snapshot ends inside conflicting entries", leaves_tail) {
            break;
        }
    }
    Ok(())
}

/// A snapshot ends inside the log of its receiver, with a matching entry. The entries after that are the leader's, or conflict.
pub fn before_a_tail<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let (mut scene, _) = Scene::about_to_compact::<D>(search)?;
    let replies = scene.commit_behind_server3()?;
    let has_tail = scene.branch().install_before_tail(&replies.concat())?;
    scene.situation("a snapshot ends inside matching entries", has_tail);

    // With only the first replies, the leader continues from inside the snapshot that `server3` is about to make.
    let mut overlapping = scene.branch();
    overlapping.deliver(&replies[0])?;
    overlapping.announce(S1, S3)?;
    overlapping.append(S1)?;
    overlapping.commit(S1, S3)?;

    // Only `server1` has its next entries, and `server3` has the newer snapshot.
    scene.deliver(&replies.concat())?;
    scene.announce(S1, S3)?;
    for _ in 0..SKEWED_EVERY {
        scene.append(S1)?;
    }
    let is_newer = scene.ask(S3, snapshot_index) > scene.ask(S1, snapshot_index);
    scene.situation("a new leader's snapshot ends where a follower's conflicting entries begin", is_newer);

    // The second of two new leaders begins beyond the conflict, and has to back up.
    scene.elect(S2, S3)?;
    scene.append(S2)?;
    scene.replicate(S2, S3)?;
    scene.elect(S3, S2)?;
    scene.append(S3)?;

    // A restart may reset the commit index, and so change how far the leader backs up.
    let state = crash_and_restart(&scene.state, S1)?;
    Scene { state, ..scene.branch() }.commit(S3, S1)?;
    scene.commit(S3, S1)?;
    scene.redeliver()
}

/// A leader gets answers to its requests of an earlier term, and may back up into its snapshot. The follower needs none of that, and
/// has further entries, of which the last conflict.
pub fn after_old_requests<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let (mut scene, _) = Scene::about_to_compact::<D>(search)?;
    scene.commit_ahead_of_server3()?;
    scene.commit_ahead_of_server3()?;
    [false, true].into_iter().try_for_each(|restarts| scene.branch().answer_old_requests(restarts))
}

/// Snapshots are delayed, and reach `server3` before, at and after its commit index, while its own snapshot is older. It may
/// have restarted, and so forgotten that index.
pub fn late<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let (mut scene, commands) = Scene::about_to_compact::<D>(search)?;
    let replies = scene.commit_behind_server3()?;
    scene.deliver(&replies.concat())?;
    scene.announce(S1, S3)?;

    // The latest delayed snapshot, with its index.
    let mut delayed = None;
    while scene.clients < commands {
        delayed = scene.commit_ahead_of_server3()?.or(delayed);
        let Some((index, snapshot)) = &delayed else { continue };
        for state in [scene.state.clone(), crash_and_restart(&scene.state, S3)?] {
            Scene { state, ..scene.branch() }.deliver(snapshot)?;
        }
        scene.redeliver()?;

        let (own, applied) = scene.ask(S3, |node| (snapshot_index(node), node.last_applied()));
        let is_late = scene.situation(LATE, own < *index && *index < applied);
        if is_late && applied > index + 1 {
            break;
        }
    }
    scene.situation(LATE, false);
    scene.examine(Trial::Votes)
}

const LATE: &str = "a snapshot is newer than its receiver's own, but older than its store";

impl<'t, N: TestNode + Inspect> Scene<'t, N> {
    /// Starts a scene in which `server1` leads, and will first compact after its next entry. A trial shows where that is. Also returns
    /// the number of clients, which is enough for two more snapshots.
    fn about_to_compact<D>(search: &'t mut SearchTest) -> Result<(Self, u16), Failed>
    where
        D: Design<Server = N> + Default,
    {
        let (options, most) = (compacting(SKEWED_EVERY), 2 * SKEWED_EVERY + 1);
        let mut trial = Scene::new::<D>(search, &options, most)?;
        trial.commit_until_compacted(most)?;
        let (period, first) = (trial.clients, trial.ask(S1, N::last_index));

        let commands = 3 * period.max(SKEWED_EVERY) + SKEWED_EVERY;
        let mut scene = Scene::new::<D>(search, &options, commands)?;
        scene.elect(S1, S2)?;
        while scene.clients < period && scene.ask(S1, N::last_index) + 1 < first {
            scene.commit_ahead_of_server3()?;
        }
        Ok((scene, commands))
    }

    /// `server3` catches up. Returns whether it gets a snapshot of `server1` on the way, and has entries after that then.
    fn install_before_tail(&mut self, late: &[Envelope]) -> Result<bool, Failed> {
        let mut has_tail = false;
        if let Some((index, snapshot)) = self.delay_snapshot(late)? {
            has_tail = self.ask(S3, N::last_index) > index;
            self.deliver(&snapshot)?;
        }
        self.announce(S1, S3)?;
        Ok(has_tail)
    }

    /// Returns a snapshot that is on its way from `server1` to `server3`, with its index, if the leader sends one. A leader that
    /// pipelines may need one of the `late` replies for that.
    fn delay_snapshot(&mut self, late: &[Envelope]) -> Result<Option<(u64, Vec<Envelope>)>, Failed> {
        // A design may compact only at a timer.
        self.heartbeat(S1, S3)?;
        let index = self.ask(S1, snapshot_index);
        if self.ask(S1, N::first_index) <= self.ask(S3, N::commit_index) + 1 {
            return Ok(None);
        }

        for reply in [&[][..]].into_iter().chain(late.chunks(1)) {
            if let Some(messages) = self.delay(reply, |node| snapshot_index(node) == index)? {
                return Ok(Some((index, messages)));
            }
        }
        Ok(None)
    }

    /// `server1` leads, and commits at most `most` commands with `server2`. Returns whether it has discarded entries then.
    fn commit_until_compacted(&mut self, most: u16) -> Result<bool, Failed> {
        self.elect(S1, S2)?;
        while self.clients < most {
            self.append(S1)?;
            self.commit(S1, S2)?;
            if discarded::<N>(S1).check(&self.state.view()).is_ok() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// `server3` stores several commands, and then `server1` commits them one by one with `server2`. Returns the replies of `server3` to
    /// each, which are delayed. It will apply them at once, and from there on compact at other indexes than the leader.
    fn commit_behind_server3(&mut self) -> Result<Vec<Vec<Envelope>>, Failed> {
        let (mut of_server2, mut of_server3) = (Vec::new(), Vec::new());
        for _ in 0..SKEWED_EVERY {
            self.append(S1)?;
            self.replicate(S1, S2)?;
            of_server2.extend(self.sent(S2, S1));
            self.replicate(S1, S3)?;
            of_server3.push(self.sent(S3, S1));
        }

        self.deliver(&of_server2)?;
        Ok(of_server3)
    }

    /// `server1` commits a command with `server2`, and only then its entry reaches `server3`. Returns the snapshot that was sent to
    /// `server3` in between, with its index. That is delayed.
    fn commit_ahead_of_server3(&mut self) -> Result<Option<(u64, Vec<Envelope>)>, Failed> {
        self.append(S1)?;
        let index = self.ask(S1, N::last_index);
        let entries = self.delay(&[], |node| node.last_index() >= index)?;

        self.commit(S1, S2)?;
        let snapshot = self.delay_snapshot(&[])?;

        self.deliver(&entries.unwrap_or_default())?;
        self.deliver(&self.sent(S3, S1))?;
        Ok(snapshot)
    }

    /// `server1` and `server3` talk, beginning with some `replies`, until messages are on their way that will have an effect on
    /// `server3`. Returns those. If there are none, the scene stays where it is.
    fn delay(
        &mut self,
        replies: &[Envelope],
        has_effect: impl Fn(&N) -> bool,
    ) -> Result<Option<Vec<Envelope>>, Failed> {
        let mut scene = self.branch();
        if !replies.is_empty() {
            scene.deliver(replies)?;
        }

        for _ in 0..ROUND_TRIPS {
            let mut requests = scene.sent(S1, S3);
            if requests.is_empty() {
                requests = scene.heartbeat(S1, S3)?;
            }

            // A handler that panics is reported below, with its trace.
            let before = scene.ask(S3, N::clone);
            let after = guard::catch(|| {
                requests.iter().try_fold(before, |node, sent| Some(deliver(&node, sent)?.node))
            });
            if after.is_ok_and(|node| node.is_some_and(|node| has_effect(&node))) {
                self.state = scene.state;
                return Ok(Some(requests));
            }

            scene.deliver(&requests)?;
            scene.deliver(&scene.sent(S3, S1))?;
            if scene.ask(S3, N::commit_index) >= scene.ask(S1, N::last_index) {
                break;
            }
        }
        Ok(None)
    }
}
