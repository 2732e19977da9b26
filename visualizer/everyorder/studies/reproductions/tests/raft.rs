//! The findings in `raft` 0.7.0, on its own `MemStorage`. Each test passes while its finding exists.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use protobuf::Message as _;
use raft::eraftpb::MessageType::{self, *};
use raft::eraftpb::{ConfChange, ConfChangeType, Entry, EntryType, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};

type Node = RawNode<MemStorage>;

struct Server {
    node: Node,
    /// The data of the applied entries, by index.
    applied: BTreeMap<u64, Vec<u8>>,
    /// The indexes of the answered reads, by context.
    reads: BTreeMap<Vec<u8>, u64>,
}

fn open(id: u64, storage: MemStorage, applied: u64) -> Node {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&Config { id, applied, ..Config::default() }, storage, &logger).unwrap()
}

impl Server {
    fn apply(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            if entry.entry_type == EntryType::EntryConfChange {
                let change = ConfChange::parse_from_bytes(&entry.data).unwrap();
                let members = self.node.apply_conf_change(&change).unwrap();
                self.node.store().wl().set_conf_state(members);
            }
            self.applied.insert(entry.index, entry.data.to_vec());
        }
    }

    /// The Ready loop, in the order of the library's documentation.
    fn drain(&mut self, sent: &mut Vec<Message>) {
        let storage = self.node.store().clone();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            sent.extend(ready.take_messages());
            if !ready.snapshot().is_empty() {
                storage.wl().apply_snapshot(ready.snapshot().clone()).unwrap();
            }
            self.apply(ready.take_committed_entries());
            storage.wl().append(ready.entries()).unwrap();
            if let Some(state) = ready.hs() {
                storage.wl().set_hardstate(state.clone());
            }
            sent.extend(ready.take_persisted_messages());
            self.reads.extend(ready.read_states().iter().map(|read| (read.request_ctx.clone(), read.index)));
            let mut light = self.node.advance(ready);
            if let Some(commit) = light.commit_index() {
                storage.wl().mut_hard_state().commit = commit;
            }
            sent.extend(light.take_messages());
            self.apply(light.take_committed_entries());
            self.node.advance_apply();
        }
    }
}

#[derive(Default)]
struct Cluster {
    servers: BTreeMap<u64, Server>,
    /// Every message so far. A message is named by its position here.
    sent: Vec<Message>,
    /// The delivered messages of each link.
    delivered: BTreeMap<(u64, u64), Vec<usize>>,
}

impl Cluster {
    fn new(size: u64) -> Self {
        let server = |id| {
            let node = open(id, MemStorage::new_with_conf_state((1..=size, [])), 0);
            (id, Server { node, applied: BTreeMap::new(), reads: BTreeMap::new() })
        };
        Self { servers: (1..=size).map(server).collect(), ..Self::default() }
    }

    /// Server 1 leads, and all have applied index 1.
    fn elected(size: u64) -> Self {
        let mut cluster = Self::new(size);
        cluster.call(1, &[2, 3], campaign);
        cluster
    }

    /// Makes a call at a server. Its consequences reach `peers` in order; all other messages are held back.
    fn call(&mut self, id: u64, peers: &[u64], call: impl FnOnce(&mut Node)) {
        let (mut next, server) = (self.sent.len(), self.servers.get_mut(&id).unwrap());
        call(&mut server.node);
        server.drain(&mut self.sent);
        while let Some(message) = self.sent.get(next) {
            if message.to == id || peers.contains(&message.to) {
                self.deliver(next);
            }
            next += 1;
        }
    }

    fn latest(&self, kind: MessageType, from: u64, to: u64) -> usize {
        self.sent.iter().rposition(|sent| (sent.msg_type, sent.from, sent.to) == (kind, from, to)).unwrap()
    }

    fn arrival(&mut self, number: usize) -> Message {
        let message = self.sent[number].clone();
        self.delivered.entry((message.from, message.to)).or_default().push(number);
        message
    }

    fn deliver(&mut self, number: usize) {
        let message = self.arrival(number);
        self.call(message.to, &[], |node| drop(node.step(message)));
    }

    fn restart(&mut self, id: u64) {
        self.call(id, &[], |node| *node = open(id, node.store().clone(), node.raft.raft_log.applied));
    }

    /// Returns whether each link delivered in order and without duplicates.
    fn was_fifo(&self) -> bool {
        self.delivered.values().all(|link| link.is_sorted_by(|a, b| a < b))
    }
}

fn campaign(node: &mut Node) {
    node.campaign().unwrap();
}

fn propose(data: &'static str) -> impl FnOnce(&mut Node) {
    move |node| node.propose(Vec::new(), data.into()).unwrap()
}

fn remove_itself(node: &mut Node) {
    let change =
        ConfChange { change_type: ConfChangeType::RemoveNode, node_id: node.raft.id, ..Default::default() };
    node.propose_conf_change(Vec::new(), change).unwrap();
}

/// Returns the line of the library at which `run` panics.
fn panic_line(run: impl FnOnce()) -> Option<u32> {
    thread_local!(static LINE: Cell<Option<u32>> = const { Cell::new(None) });
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            LINE.set(info.location().filter(|at| at.file().contains("raft-0.7.0")).map(|at| at.line()));
            print(info);
        }));
    });
    panic::catch_unwind(AssertUnwindSafe(run)).err().and(LINE.take())
}

#[test]
fn a_late_snapshot_loses_a_committed_entry() {
    let mut cluster = Cluster::elected(3);
    let first = cluster.sent.len();
    cluster.call(1, &[3], propose("kept"));
    cluster.call(1, &[], propose("lost"));
    let appends: Vec<usize> = (first..cluster.sent.len()).filter(|at| cluster.sent[*at].to == 2).collect();

    // The leader answers with a snapshot of index 2, which queues behind the appends.
    cluster.call(2, &[], |node| node.request_snapshot().unwrap());
    cluster.deliver(cluster.latest(MsgAppendResponse, 2, 1));
    let snapshot = cluster.latest(MsgSnapshot, 1, 2);

    // The restart forgets the request, so server 2 acknowledges index 3.
    cluster.restart(2);
    appends.into_iter().for_each(|append| cluster.deliver(append));
    cluster.deliver(cluster.latest(MsgAppendResponse, 2, 1));
    assert_eq!(cluster.servers[&1].applied[&3], b"lost");

    cluster.call(2, &[], |node| node.request_snapshot().unwrap());
    cluster.deliver(snapshot);
    cluster.call(3, &[2], campaign);
    assert_eq!(cluster.servers[&3].applied[&3], b"");
    assert!(cluster.was_fifo());
}

/// Server 2 acknowledges index 4, requests a snapshot, and takes an unrelated one of index 3. No server restarts.
fn after_an_unrelated_snapshot() -> Cluster {
    let mut cluster = Cluster::elected(3);
    let first = cluster.sent.len();
    cluster.call(1, &[3], propose("compacted"));
    cluster.call(1, &[3], propose("kept"));
    cluster.call(1, &[], propose("lost"));
    let appends: Vec<usize> = (first..cluster.sent.len()).filter(|at| cluster.sent[*at].to == 2).collect();

    cluster.call(1, &[], |node| node.report_unreachable(2));
    cluster.call(1, &[], |node| node.store().wl().compact(3).unwrap());
    cluster.call(1, &[], propose("sends the snapshot"));
    let snapshot = cluster.latest(MsgSnapshot, 1, 2);

    appends.into_iter().for_each(|append| cluster.deliver(append));
    cluster.deliver(cluster.latest(MsgAppendResponse, 2, 1));
    assert_eq!(cluster.servers[&1].applied[&4], b"lost");
    cluster.call(2, &[], |node| node.request_snapshot().unwrap());
    cluster.deliver(snapshot);
    cluster
}

#[test]
fn an_unrelated_snapshot_loses_a_committed_entry() {
    let mut cluster = after_an_unrelated_snapshot();
    cluster.call(3, &[2], campaign);
    assert_eq!(cluster.servers[&3].applied[&4], b"");
    assert!(cluster.was_fifo());
}

#[test]
fn a_follower_that_lost_an_entry_panics_at_a_heartbeat() {
    let mut cluster = after_an_unrelated_snapshot();
    assert_eq!(panic_line(|| cluster.call(1, &[2], Node::ping)), Some(292));
    assert!(cluster.was_fifo());
}

#[test]
fn a_duplicated_read_index_makes_a_later_read_stale() {
    let mut cluster = Cluster::elected(3);
    cluster.call(2, &[1], |node| node.read_index("old".into()));
    let again = [cluster.latest(MsgReadIndex, 2, 1), cluster.latest(MsgHeartbeatResponse, 2, 1)];
    cluster.call(3, &[2], campaign);
    cluster.call(3, &[2], propose("write"));
    assert_eq!(cluster.servers[&3].applied[&3], b"write");

    cluster.call(1, &[], |node| node.read_index("new".into()));
    again.into_iter().for_each(|message| cluster.deliver(message));
    assert_eq!(cluster.servers[&1].reads[&b"new"[..]], 1);
    assert!(!cluster.was_fifo());
}

#[test]
fn a_removed_leader_serves_a_stale_read() {
    let mut cluster = Cluster::elected(2);
    cluster.call(1, &[2], remove_itself);
    cluster.call(2, &[], campaign);
    cluster.call(2, &[], propose("write"));
    assert_eq!(cluster.servers[&2].applied[&4], b"write");

    cluster.call(1, &[], |node| node.read_index("new".into()));
    assert_eq!(cluster.servers[&1].reads[&b"new"[..]], 2);
    assert!(cluster.was_fifo());
}

#[test]
fn a_removed_leader_panics_when_it_commits() {
    let mut cluster = Cluster::elected(3);
    let both = |node: &mut Node| {
        remove_itself(node);
        propose("write")(node);
    };
    assert_eq!(panic_line(|| cluster.call(1, &[2, 3], both)), Some(943));
    assert!(cluster.was_fifo());
}

#[test]
fn a_removed_leader_panics_when_it_persists() {
    let mut cluster = Cluster::elected(3);
    cluster.call(1, &[], remove_itself);
    cluster.deliver(cluster.latest(MsgAppend, 1, 2));
    let acknowledgment = cluster.arrival(cluster.latest(MsgAppendResponse, 2, 1));
    let in_one_ready = |node: &mut Node| {
        node.step(acknowledgment).unwrap();
        propose("write")(node);
    };
    assert_eq!(panic_line(|| cluster.call(1, &[], in_one_ready)), Some(1055));
    assert!(cluster.was_fifo());
}

#[test]
fn a_late_rejection_lowers_the_next_index_to_the_match_index() {
    let mut cluster = Cluster::elected(3);
    cluster.call(1, &[], propose("first"));
    let overtaken = cluster.latest(MsgAppend, 1, 2);
    cluster.call(1, &[], propose("second"));
    cluster.deliver(cluster.latest(MsgAppend, 1, 2));
    let rejection = cluster.latest(MsgAppendResponse, 2, 1);
    cluster.deliver(overtaken);
    cluster.deliver(cluster.latest(MsgAppendResponse, 2, 1));
    cluster.call(1, &[], |node| node.report_unreachable(2));
    cluster.deliver(rejection);
    let progress = cluster.servers[&1].node.raft.prs().get(2).unwrap();
    assert_eq!((progress.matched, progress.next_idx), (2, 2));
}

/// A misuse of the library, and not a bug in it.
#[test]
fn a_vote_that_is_sent_before_it_is_saved_elects_two_leaders() {
    let mut cluster = Cluster::new(3);
    cluster.call(1, &[], campaign);
    let request = cluster.arrival(cluster.latest(MsgRequestVote, 1, 2));
    let voter = &mut cluster.servers.get_mut(&2).unwrap().node;
    voter.step(request).unwrap();
    cluster.sent.extend(voter.ready().take_persisted_messages());
    cluster.restart(2);
    cluster.deliver(cluster.latest(MsgRequestVoteResponse, 2, 1));
    cluster.call(3, &[2], campaign);
    for id in [1, 3] {
        let raft = &cluster.servers[&id].node.raft;
        assert_eq!((raft.state, raft.term), (StateRole::Leader, 1));
    }
    assert!(cluster.was_fifo());
}

/// Returns a follower that has begun to write its leader's snapshot, and the number of that Ready.
fn syncing_a_snapshot() -> (Node, u64) {
    let mut cluster = Cluster::new(3);
    cluster.call(1, &[2], campaign);
    cluster.call(1, &[2], propose("missed"));
    cluster.call(1, &[], |node| node.store().wl().compact(2).unwrap());
    cluster.call(1, &[], Node::ping);
    cluster.deliver(cluster.latest(MsgHeartbeat, 1, 3));
    cluster.deliver(cluster.latest(MsgHeartbeatResponse, 3, 1));
    let snapshot = cluster.arrival(cluster.latest(MsgSnapshot, 1, 3));
    assert!(cluster.was_fifo());

    let mut node = cluster.servers.remove(&3).unwrap().node;
    node.step(snapshot).unwrap();
    let ready = node.ready();
    let number = ready.number();
    node.store().wl().apply_snapshot(ready.snapshot().clone()).unwrap();
    node.store().wl().set_hardstate(ready.hs().unwrap().clone());
    node.advance_append_async(ready);
    (node, number)
}

fn time_out(node: &mut Node) {
    for _ in 0..node.raft.randomized_election_timeout() {
        node.tick();
    }
}

#[test]
fn a_timeout_during_the_sync_of_a_snapshot_panics() {
    let (mut node, _) = syncing_a_snapshot();
    assert_eq!(panic_line(|| time_out(&mut node)), Some(1543));

    // The application cannot avoid it by reporting the snapshot as applied.
    let (mut node, _) = syncing_a_snapshot();
    assert!(panic_line(|| node.advance_apply()).is_some());

    let (mut node, number) = syncing_a_snapshot();
    node.on_persist_ready(number);
    node.advance_apply();
    time_out(&mut node);
    assert_eq!(node.raft.state, StateRole::Candidate);
}
