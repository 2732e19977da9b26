//! Actions, choices, cancelled timers and kinds of links in a cluster and in its replay.

use std::time::{Duration, Instant};
use std::{env, thread};

use deploy::{Cluster, replay};
use framework::testing::{Lab, LabOptions, Links, Scenario};
use runner::{Action, Scope};

use crate::arena::{Arena, STUCK};
use crate::gossip::{NODES, gossip};

/// A kind of links, and a shared budget.
pub(crate) struct Gossip(Links, u32);

pub(crate) static LABS: [Gossip; 3] =
    [Gossip(Links::Duplicating, 3), Gossip(Links::AtMostOnce, 3), Gossip(Links::Fifo, 3)];

impl Lab for Gossip {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn about(&self) -> &'static str {
        "Nodes that talk at random"
    }

    fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
        let (invariants, step_invariants, monitors, goals) = Default::default();
        Ok(Scenario {
            system: gossip(self.0, self.1),
            invariants,
            step_invariants,
            monitors,
            goals,
            ..Scenario::default()
        })
    }
}

/// Waits until each node has handled some hundred more events.
fn work(cluster: &mut Cluster) {
    let begun = Instant::now();
    for (node, before) in NODES.map(|node| (node, cluster.status(node).map_or(0, |status| status.events))) {
        while !cluster.status(node).is_ok_and(|status| status.events > before + 400) {
            assert!(begun.elapsed() < STUCK, "{:?}", cluster.status(node));
            thread::sleep(Duration::from_millis(10));
        }
    }
}

/// Each run is a path of its own system, and not of a stricter one.
pub(crate) fn runs_replay_under_their_links() {
    let stricter = [
        (&LABS[1], "twice, but links are at-most-once"),
        (&LABS[2], "after a later one, but links are fifo"),
        (&Gossip(Links::Fifo, 2), "it performed Shared, which its guard or budget forbids"),
    ];
    for (lab, (stricter, expected)) in LABS.iter().zip(stricter) {
        let mut arena = Arena::start(lab, None);
        let (scope, rate, at_most) = (Scope::Network, 0.5.into(), Duration::from_millis(20));
        let faults = [Action::DuplicateRate { scope, rate }, Action::HoldBack { scope, rate, at_most }];
        for actions in [faults, [Action::Crash(NODES[0]), Action::Restart(NODES[0])]] {
            actions.iter().for_each(|action| arena.cluster.act(action).unwrap());
            work(&mut arena.cluster);
        }
        arena.replay(lab);
        let scenario = stricter.scenario(&LabOptions::default()).unwrap();
        let replayed =
            replay::replay(arena.path(), stricter, &scenario, &replay::Settings::default()).unwrap();
        let problem = format!("{:?}", replayed.finding.map(|finding| finding.problem));
        assert!(problem.contains(expected), "{problem}");
    }
    let (folder, program) = (tempfile::tempdir().unwrap(), env::current_exe().unwrap());
    let refused = Cluster::create(
        folder.path(),
        &Gossip(Links::ReliableFifo, 3),
        LabOptions::default(),
        &program,
        None,
    );
    assert!(refused.unwrap_err().to_string().contains("cannot provide reliable-fifo links"));
}
