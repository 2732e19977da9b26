//! Wraps a server, and records which answers of [`Inspect`] a property asks for.
//!
//! The prover learns from that which states a property cannot tell apart. Properties are generic over the server, so the traits that are
//! implemented here are their only way to it. The wrapper has the same bytes and messages, so its executions are those of the server.

use std::fmt;

use clientserver::KvStore;
use framework::testing::{ContextOf, encode};
use framework::{Address, Durable, Node};
use prover::Reads;
use raft::{
    Configuration, Design, EntryKind, EntryView, Inspect, Options, Reconfigurable, Role, SnapshotView,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The parts of a view, in their order.
#[derive(Clone, Copy)]
pub(crate) enum Facet {
    Role,
    Term,
    Vote,
    Configuration,
    Commit,
    Applied,
    Snapshot,
    Log,
    Store,
}

/// A server that records what is read of it.
pub struct Watched<N> {
    server: N,
    pub(crate) reads: Reads,
}

impl<N> Watched<N> {
    fn new(server: N) -> Self {
        Self { server, reads: Reads::default() }
    }

    fn read(&self, facet: Facet) -> &N {
        self.reads.note(facet as usize);
        &self.server
    }

    fn whole(&self) -> &N {
        self.reads.note_whole();
        &self.server
    }
}

impl<N: Inspect> Watched<N> {
    /// Returns the bytes of each [`Facet`], or only of those that part 2 has.
    pub(crate) fn view(&self, has_log: bool) -> Vec<Vec<u8>> {
        let server = &self.server;
        let mut view = vec![
            bytes(&(server.role() as u8)),
            bytes(&server.current_term()),
            bytes(&server.voted_for()),
            bytes(&server.configuration()),
        ];
        if !has_log {
            return view;
        }

        let snapshot =
            server.snapshot().map(|it| (it.last_included_index, it.last_included_term, it.configuration));
        let entries = Vec::from_iter((0..=server.last_index()).map(|index| server.entry(index).map(content)));
        view.extend([
            bytes(&server.commit_index()),
            bytes(&server.last_applied()),
            bytes(&(server.first_index(), snapshot)),
            bytes(&(entries, server.entry(server.last_index() + 1).is_some())),
            bytes(server.store()),
        ]);
        view
    }
}

fn content(entry: EntryView<'_>) -> impl Serialize {
    match entry.kind {
        EntryKind::Noop => (entry.term, None, None),
        EntryKind::Command(command) => (entry.term, Some(command), None),
        EntryKind::Configuration(configuration) => (entry.term, None, Some(configuration)),
    }
}

fn bytes(value: &impl Serialize) -> Vec<u8> {
    encode(value).expect("a part of a server has bytes, since the whole server has")
}

impl<N: Inspect> Inspect for Watched<N> {
    fn current_term(&self) -> u64 {
        self.read(Facet::Term).current_term()
    }

    fn voted_for(&self) -> Option<Address> {
        self.read(Facet::Vote).voted_for()
    }

    fn role(&self) -> Role {
        self.read(Facet::Role).role()
    }

    fn commit_index(&self) -> u64 {
        self.read(Facet::Commit).commit_index()
    }

    fn last_applied(&self) -> u64 {
        self.read(Facet::Applied).last_applied()
    }

    fn first_index(&self) -> u64 {
        self.read(Facet::Snapshot).first_index()
    }

    fn last_index(&self) -> u64 {
        self.read(Facet::Log).last_index()
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        let entry = self.read(Facet::Log).entry(index);
        // The view has no entries beyond the end of the log.
        if entry.is_some() && index > self.server.last_index() {
            self.reads.note_whole();
        }
        entry
    }

    fn store(&self) -> &KvStore {
        self.read(Facet::Store).store()
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.read(Facet::Snapshot).snapshot()
    }

    fn configuration(&self) -> Option<&Configuration> {
        self.read(Facet::Configuration).configuration()
    }
}

impl<N: Clone> Clone for Watched<N> {
    fn clone(&self) -> Self {
        Self::new(self.whole().clone())
    }
}

impl<N: fmt::Debug> fmt::Debug for Watched<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.whole().fmt(f)
    }
}

impl<N: Serialize> Serialize for Watched<N> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.whole().serialize(serializer)
    }
}

impl<'de, N: Deserialize<'de>> Deserialize<'de> for Watched<N> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        N::deserialize(deserializer).map(Self::new)
    }
}

impl<N: Node> Node for Watched<N> {
    type Message = N::Message;
    type Timer = N::Timer;

    const CHOOSES: bool = N::CHOOSES;

    fn init(&mut self, ctx: &mut ContextOf<N>) {
        self.server.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: N::Message, ctx: &mut ContextOf<N>) {
        self.server.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: N::Timer, ctx: &mut ContextOf<N>) {
        self.server.on_timer(timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<N>) {
        self.server.recover(durable, ctx);
    }
}

/// A design whose servers are [`Watched`].
#[derive(Default)]
pub(crate) struct Watching<D>(pub(crate) D);

impl<D: Design<Server: Node>> Design for Watching<D> {
    type Server = Watched<D::Server>;
    type Client = D::Client;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server {
        Watched::new(self.0.server(own, members, options))
    }

    fn client(&self, servers: &[Address]) -> D::Client {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        self.0.timeouts()
    }
}

impl<D: Reconfigurable<Server: Node>> Reconfigurable for Watching<D> {
    type Admin = D::Admin;

    fn admin(&self, servers: &[Address]) -> D::Admin {
        self.0.admin(servers)
    }
}
