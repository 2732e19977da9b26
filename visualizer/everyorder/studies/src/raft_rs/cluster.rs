//! A cluster of servers, with the actions that its features allow.

use everyorder::foreign::Host;
use framework::testing::{Action, System, SystemError};

use super::server::{Call, Server, address};
use super::storage::{Change, Command};
use super::view::{Flow, Replica};

#[derive(Clone, Copy, PartialEq)]
pub enum Feature {
    PreVote,
    Ticks,
    Heartbeats,
    Reads,
    /// A proposal may share a Ready with a message.
    Batching,
    Compaction,
    SnapshotRequests,
    /// The transport reports unreachable peers and failed snapshots.
    Reports,
    Transfers,
    /// The seeded misuse of Ready.
    EarlySend,
    /// Asynchronous Ready. It does not combine with `Reads`.
    SlowDisk,
}

#[derive(Clone, Copy)]
pub struct Cluster {
    pub servers: u64,
    pub voters: u64,
    /// The greatest term for which a server campaigns.
    pub terms: u64,
    /// The greatest number of proposals in a log.
    pub proposals: usize,
    pub crashes: u16,
    /// The changes of membership, in order.
    pub changes: &'static [&'static [Change]],
    pub features: &'static [Feature],
}

fn count(node: &Replica, is_meant: fn(&Command) -> bool) -> usize {
    node.disk.log.iter().filter(|entry| is_meant(&entry.command)).count()
}

fn when(call: Call, guard: impl Fn(&Replica) -> bool + Send + Sync + 'static) -> Action {
    Action::new(call).when(guard)
}

impl Cluster {
    pub fn system(self, host: &Host) -> Result<System, SystemError> {
        let (Self { servers, voters, .. }, mut system) = (self, System::new());
        let [pre_vote, ticks, reads, sends_early, slow_disk] =
            [Feature::PreVote, Feature::Ticks, Feature::Reads, Feature::EarlySend, Feature::SlowDisk]
                .map(|feature| self.features.contains(&feature));
        for id in 1..=servers {
            host.add(
                &mut system,
                address(id),
                Server { id, servers, voters, pre_vote, ticks, reads, sends_early, slow_disk },
            )?;
        }
        self.actions().into_iter().try_for_each(|action| system.add_action(action))?;
        Ok(system)
    }

    fn actions(self) -> Vec<Action> {
        let Self { terms, proposals, .. } = self;
        let may_propose = move |node: &Replica| {
            node.leads()
                && !node.application.queued
                && count(node, |command| matches!(command, Command::Put(_))) < proposals
        };
        let mut actions = vec![
            when(Call::Campaign, move |node| !node.leads() && node.promotable && node.disk.term < terms),
            when(Call::Propose, may_propose),
        ];
        actions.extend(self.changes.iter().enumerate().map(|(done, changes)| {
            when(Call::Reconfigure(changes.to_vec()), move |node| {
                node.leads()
                    && node.pending_conf_index <= node.disk.applied
                    && node.disk.members.outgoing.is_empty()
                    && count(node, |command| matches!(command, Command::EnterJoint(_))) == done
            })
        }));
        for feature in self.features {
            let peers = 1..=self.servers;
            match feature {
                Feature::PreVote
                | Feature::Ticks
                | Feature::Reads
                | Feature::EarlySend
                | Feature::SlowDisk => {}
                Feature::Heartbeats => actions.push(when(Call::Ping, Replica::leads)),
                Feature::Batching => actions.push(when(Call::QueueProposal, may_propose)),
                Feature::Compaction => {
                    actions.push(when(Call::Compact, |node| node.disk.compacted < node.disk.applied))
                }
                Feature::SnapshotRequests => {
                    let follows = |node: &Replica| !node.leads() && node.leader != 0 && node.disk.commit > 0;
                    actions.push(
                        when(Call::RequestSnapshot, move |node| {
                            follows(node) && node.requested_snapshot == 0
                        })
                        .budget_per_node(2),
                    );
                }
                Feature::Reports => actions.extend(peers.flat_map(|id| {
                    [
                        when(Call::ReportUnreachable(id), move |node| {
                            node.flow_to(id) == Some(Flow::Replicate)
                        }),
                        when(Call::ReportSnapshotFailure(id), move |node| {
                            node.flow_to(id) == Some(Flow::Snapshot)
                        }),
                    ]
                })),
                Feature::Transfers => actions.extend(peers.map(|id| {
                    when(Call::TransferLeader(id), move |node| {
                        node.flow_to(id).is_some() && node.disk.term < terms
                    })
                })),
            }
        }
        actions
    }
}
