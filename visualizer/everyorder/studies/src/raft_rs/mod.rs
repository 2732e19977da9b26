//! The study of TiKV's `raft`: its scenarios.

mod cluster;
mod message;
mod properties;
mod ready;
mod server;
mod storage;
mod view;

use everyorder::foreign::Identity;
use framework::testing::{Guidance, Links};
use search::Settings;

use self::cluster::Cluster;
use self::cluster::Feature::{
    Batching, Compaction, EarlySend, Heartbeats, PreVote, Reads, Reports, SlowDisk, SnapshotRequests, Ticks,
    Transfers,
};
use self::storage::Change::{AddLearner, AddVoter, Remove};
use crate::scenario::Scenario;

const SMALL: Cluster =
    Cluster { servers: 3, voters: 3, terms: 2, proposals: 1, crashes: 0, changes: &[], features: &[] };
const LARGE: Cluster = Cluster { terms: 3, proposals: 2, crashes: 1, ..SMALL };

fn scenario(
    name: &'static str,
    about: &'static str,
    cluster: Cluster,
    findings: &'static [&'static str],
) -> Scenario {
    let settings = Settings { invariants: properties::safety(), ..Settings::default() };
    Scenario {
        name,
        about,
        findings,
        goal: properties::goal(name),
        links: Links::Duplicating,
        identity: if cluster.features.contains(&SlowDisk) { Identity::History } else { Identity::View },
        build: Box::new(move |host| cluster.system(host)),
        settings: settings.crashes(cluster.crashes).restarts(cluster.crashes),
        guidance: Guidance::default().abstracting(properties::shape),
    }
}

pub fn scenarios() -> Vec<Scenario> {
    let mut next_index = scenario(
        "next-index",
        "the transport reports unreachable followers",
        Cluster { proposals: 2, features: &[Heartbeats, Reports], ..SMALL },
        &["next index is above match index"],
    );
    next_index.settings.invariants.push(properties::next_index());
    vec![
        scenario(
            "one-term",
            "one election and its empty entry",
            Cluster { terms: 1, proposals: 0, ..SMALL },
            &[],
        ),
        scenario("replication", "two terms and one proposal", SMALL, &[]),
        scenario(
            "elections",
            "pre-vote, leader transfer and crashes",
            Cluster { terms: 4, crashes: 2, features: &[PreVote, Heartbeats, Transfers], ..LARGE },
            &[],
        ),
        Scenario {
            identity: Identity::History,
            links: Links::AtMostOnce,
            ..scenario(
                "ticks",
                "the library's own random timeouts, with check-quorum",
                Cluster { terms: 0, features: &[Ticks], ..LARGE },
                &[],
            )
        },
        scenario(
            "snapshots",
            "compaction, failed snapshots, leader transfer and a crash",
            Cluster { features: &[Heartbeats, Compaction, Reports, Transfers], ..LARGE },
            &[],
        ),
        scenario(
            "learners",
            "a learner joins and is promoted",
            Cluster {
                servers: 4,
                changes: &[&[AddLearner(4)], &[AddVoter(4)]],
                features: &[Heartbeats, Compaction],
                ..LARGE
            },
            &[],
        ),
        scenario(
            "joint",
            "joint consensus replaces two of three voters, which become learners",
            Cluster {
                servers: 5,
                changes: &[&[AddVoter(4), AddVoter(5), AddLearner(1), AddLearner(2)]],
                features: &[Heartbeats],
                ..LARGE
            },
            &[],
        ),
        scenario(
            "slow-writes",
            "writes end later, with leader transfer and two crashes",
            Cluster { crashes: 2, features: &[SlowDisk, Heartbeats, Transfers], ..LARGE },
            &[],
        ),
        scenario(
            "slow-snapshot",
            "writes end later, and servers compact their logs",
            Cluster { features: &[SlowDisk, Heartbeats, Compaction], ..SMALL },
            &["raft.rs:1543:"],
        ),
        next_index,
        scenario(
            "read-index",
            "clients read at leaders and followers",
            Cluster { features: &[Reads], ..SMALL },
            &["reads are fresh"],
        ),
        scenario(
            "request-snapshot",
            "followers request snapshots, and one may crash",
            Cluster { proposals: 2, crashes: 1, features: &[SnapshotRequests], ..SMALL },
            &["leader completeness"],
        ),
        scenario(
            "removed-reader",
            "one of two voters is removed, and clients read",
            Cluster { servers: 2, voters: 2, changes: &[&[Remove(1)]], features: &[Reads], ..SMALL },
            &["reads are fresh"],
        ),
        scenario(
            "removed-leader",
            "one of three voters is removed during proposals",
            Cluster { changes: &[&[Remove(1)]], features: &[Batching], ..SMALL },
            &["raft.rs:943:", "raft.rs:1055:"],
        ),
        scenario(
            "combined",
            "most features at once, and one of three voters is removed",
            Cluster {
                changes: &[&[Remove(1)]],
                features: &[Heartbeats, Reads, Compaction, SnapshotRequests, Reports, Transfers],
                ..LARGE
            },
            &["raft.rs:943:", "raft_log.rs:292:", "leader completeness"],
        ),
        scenario(
            "early-send",
            "a seeded bug: the application sends before it writes",
            Cluster { crashes: 1, features: &[EarlySend], ..SMALL },
            &["election safety"],
        ),
    ]
}
