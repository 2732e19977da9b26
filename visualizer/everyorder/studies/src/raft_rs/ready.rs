//! The Ready loop of the application, with synchronous or with asynchronous writes.

use std::ops::RangeInclusive;
use std::time::Duration;

use everyorder::foreign::{Opaque, Outputs};
use protobuf::Message as _;
use raft::{RawNode, Ready, StateRole, eraftpb as pb};

use super::message::Message;
use super::server::{Call, Live, Server, address};
use super::storage::{Disk, Members};

const SYNC_TIME: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(1);

/// A Ready that is being synced.
pub struct Write {
    number: u64,
    /// The durable state afterwards.
    disk: Disk,
    waiting: Vec<pb::Message>,
}

fn send(mut messages: Vec<pb::Message>, out: &mut Outputs<Server>) {
    // The library broadcasts in the order of a hash map, which the view hides. A stable sort keeps the order of each link.
    messages.sort_by_key(|message| message.to);
    for message in messages {
        out.send(address(message.to), Opaque(Message::Raft(message)));
    }
}

impl Server {
    /// Handles every Ready in the order of the library's documentation.
    pub fn drain(&self, live: &mut Live, out: &mut Outputs<Self>) {
        while live.node.has_ready() {
            let node = &mut live.node;
            let mut ready = node.ready();
            send(ready.take_messages(), out);
            if self.sends_early {
                send(ready.take_persisted_messages(), out);
            }
            if !ready.snapshot().is_empty() {
                node.mut_store().install(ready.snapshot());
            }
            self.apply(node, ready.committed_entries(), out);
            let disk = node.mut_store();
            disk.append(ready.entries());
            if let Some(&pb::HardState { term, vote, commit, .. }) = ready.hs() {
                (disk.term, disk.vote, disk.commit) = (term, vote, commit);
            }
            if let Some(read) = &mut live.application.read
                && let Some(answer) =
                    ready.read_states().iter().find(|state| state.request_ctx == self.context(disk))
            {
                read.index.get_or_insert(answer.index);
            }
            if self.slow_disk {
                live.begin_write(ready, out);
            } else {
                self.write(node, ready, out);
            }
        }
    }

    /// Finishes a Ready with a synchronous write.
    fn write(&self, node: &mut RawNode<Disk>, mut ready: Ready, out: &mut Outputs<Self>) {
        if ready.must_sync() || ready.hs().is_some() || !ready.committed_entries().is_empty() {
            out.persist(node.store());
        }
        send(ready.take_persisted_messages(), out);
        let mut light = node.advance_append(ready);
        if let Some(commit) = light.commit_index() {
            node.mut_store().commit = commit;
        }
        send(light.take_messages(), out);
        if !light.committed_entries().is_empty() {
            self.apply(node, light.committed_entries(), out);
            out.persist(node.store());
        }
        node.advance_apply();
    }

    fn apply(&self, node: &mut RawNode<Disk>, entries: &[pb::Entry], out: &mut Outputs<Self>) {
        for entry in entries {
            if entry.entry_type == pb::EntryType::EntryConfChangeV2 {
                let change =
                    pb::ConfChangeV2::parse_from_bytes(&entry.data).expect("the entry holds a change");
                let members = node.apply_conf_change(&change).expect("the leader has validated the change");
                node.mut_store().members = Members::of(members);
            }
            // Only now: `apply_conf_change` may take a snapshot, whose index and members must agree.
            node.mut_store().applied = entry.index;
            if self.reads && node.raft.state == StateRole::Leader {
                for other in (1..=self.servers).filter(|other| *other != self.id) {
                    out.send(address(other), Opaque(Message::Read { after: entry.index }));
                }
            }
        }
    }
}

impl Live {
    /// Queues the write of a Ready. The library can already read its entries from the storage.
    fn begin_write(&mut self, mut ready: Ready, out: &mut Outputs<Server>) {
        let (is_first, must_sync) = (self.writes.is_empty(), ready.must_sync());
        self.writes.push_back(Write {
            number: ready.number(),
            disk: self.node.store().clone(),
            waiting: ready.take_persisted_messages(),
        });
        self.node.advance_append_async(ready);
        self.report_applied();
        if is_first && must_sync {
            out.set_timer(Call::Synced, SYNC_TIME);
        } else if is_first {
            self.end_write(out);
        }
    }

    pub fn end_write(&mut self, out: &mut Outputs<Server>) {
        let Write { number, disk, waiting } = self.writes.pop_front().expect("a write is in flight");
        out.persist(&disk);
        self.node.on_persist_ready(number);
        self.report_applied();
        send(waiting, out);
        if !self.writes.is_empty() {
            out.set_timer(Call::Synced, SYNC_TIME);
        }
    }

    /// The library panics if a snapshot is reported as applied before it is durable.
    fn report_applied(&mut self) {
        let applied = self.node.store().applied;
        if applied <= self.node.raft.raft_log.persisted {
            self.node.advance_apply_to(applied);
        }
    }
}
