//! The application around a `RawNode`: its messages and its calls.

use std::collections::VecDeque;
use std::time::Duration;

use everyorder::foreign::{Foreign, Opaque, Outputs};
use framework::Address;
use raft::{RawNode, SnapshotStatus, StateRole};
use serde::{Deserialize, Serialize};

use super::message::Message;
use super::ready::Write;
use super::storage::{Change, Disk, Members, joint};
use super::view::{Application, Read, Replica};

const TICK: Duration = Duration::from_millis(100);

/// The calls of the application. `Campaign` and `Ping` are what `Tick` leads to, without the states in between.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Call {
    Campaign,
    Ping,
    Propose,
    QueueProposal,
    Reconfigure(Vec<Change>),
    Compact,
    RequestSnapshot,
    ReportUnreachable(u64),
    ReportSnapshotFailure(u64),
    TransferLeader(u64),
    Tick,
    /// The oldest write in flight has become durable.
    Synced,
}

#[derive(Debug)]
pub struct Server {
    pub id: u64,
    pub servers: u64,
    /// The servers from 1 to this are the first voters.
    pub voters: u64,
    pub pre_vote: bool,
    /// Whether the library counts ticks, draws its timeouts and checks its quorum.
    pub ticks: bool,
    /// Whether clients read at other servers after a leader has applied an entry.
    pub reads: bool,
    /// A seeded misuse of Ready: all messages leave before the write.
    pub sends_early: bool,
    /// Whether writes end in later events.
    pub slow_disk: bool,
}

pub struct Live {
    pub node: RawNode<Disk>,
    pub application: Application,
    pub writes: VecDeque<Write>,
}

pub fn address(id: u64) -> Address {
    Address::server(id as u16)
}

impl Server {
    /// Returns the context of the latest read, such as `2.1`.
    pub fn context(&self, disk: &Disk) -> [u8; 3] {
        [b'0' + self.id as u8, b'.', b'0' + disk.reads]
    }

    fn propose(&self, node: &mut RawNode<Disk>) {
        let _refused = node.propose(Vec::new(), vec![self.id as u8]);
    }
}

impl Foreign for Server {
    type Live = Live;
    type View = Replica;
    type Message = Opaque<Message>;
    type Timer = Call;
    type Disk = Disk;

    fn start(&self, disk: Option<Disk>, out: &mut Outputs<Self>) -> Live {
        let disk = disk.unwrap_or_else(|| Disk {
            members: Members::of((1..=self.voters, []).into()),
            ..Disk::default()
        });
        let mut config = raft::Config::new(self.id);
        (config.applied, config.pre_vote, config.max_size_per_msg) =
            (disk.applied, self.pre_vote, raft::NO_LIMIT);
        if self.ticks {
            (config.heartbeat_tick, config.election_tick, config.check_quorum) = (1, 3, true);
            out.set_timer(Call::Tick, TICK);
        }
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&config, disk, &logger).expect("the configuration is valid");
        let mut live = Live { node, application: Application::default(), writes: VecDeque::new() };
        self.drain(&mut live, out);
        live
    }

    fn on_message(&self, live: &mut Live, _: Address, message: &Self::Message, out: &mut Outputs<Self>) {
        let Live { node, application, .. } = live;
        match message.0 {
            // An error says that the library ignores the message.
            Message::Raft(ref message) => drop(node.step(message.clone())),
            Message::Read { after }
                if application.read.is_none() && node.raft.leader_id != raft::INVALID_ID =>
            {
                application.read = Some(Read { after, index: None });
                node.mut_store().reads += 1;
                out.persist(node.store());
                node.read_index(self.context(node.store()).into());
            }
            Message::Read { .. } => {}
        }
        if std::mem::take(&mut application.queued) && node.raft.state == StateRole::Leader {
            self.propose(node);
        }
        self.drain(live, out);
    }

    fn on_timer(&self, live: &mut Live, call: &Call, out: &mut Outputs<Self>) {
        let node = &mut live.node;
        // The library may refuse a call, which then has no effect.
        match *call {
            Call::Campaign => drop(node.campaign()),
            Call::Ping => node.ping(),
            Call::Propose => self.propose(node),
            Call::QueueProposal => live.application.queued = true,
            Call::Reconfigure(ref changes) => drop(node.propose_conf_change(Vec::new(), joint(changes))),
            Call::Compact => {
                let disk = node.mut_store();
                disk.compacted = disk.applied;
                // Otherwise this would make the writes in flight durable early. The next Ready saves the compaction.
                if live.writes.is_empty() {
                    out.persist(disk);
                }
            }
            Call::RequestSnapshot => drop(node.request_snapshot()),
            Call::ReportUnreachable(id) => node.report_unreachable(id),
            Call::ReportSnapshotFailure(id) => node.report_snapshot(id, SnapshotStatus::Failure),
            Call::TransferLeader(id) => node.transfer_leader(id),
            Call::Synced => live.end_write(out),
            Call::Tick => {
                node.tick();
                out.set_timer(Call::Tick, TICK);
            }
        }
        self.drain(live, out);
    }

    /// Only ticks read the random timeout.
    fn wants_isolation(&self) -> bool {
        self.ticks
    }

    fn is_costly_to_replay(&self) -> bool {
        self.ticks
    }

    fn seeds(&self) -> u32 {
        if self.ticks { 4 } else { 1 }
    }

    fn view(&self, live: &Live) -> Replica {
        Replica::of(&live.node, live.application, live.writes.len())
    }
}
