//! The copy of a server that its gateway looks at, published after each batch of events.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use deploy::{Observer, Plan};
use etcd::EtcdServer;
use etcd_raft::{Configuration, Inspect};
use etcd_store::KvStore;
use framework::Address;
use framework::testing::AnyNode;
use tokio::sync::watch;

use super::journal::Journal;
use super::tokens::Revoker;

/// A server as it was after its last events. A copy costs nothing: the store is made of maps that are shared.
#[derive(Clone, Debug, Default)]
pub(crate) struct View {
    pub(crate) store: KvStore,
    pub(crate) term: u64,
    pub(crate) leads: bool,
    pub(crate) commit_index: u64,
    pub(crate) last_applied: u64,
    pub(crate) configuration: Arc<Configuration>,
    pub(crate) standing: Standing,
    /// The size of its Raft log and snapshot.
    pub(crate) persisted: u64,
}

/// The part of a server in its group, as far as it knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Standing {
    #[default]
    Voter,
    Learner,
    /// A spare, or a server that was removed.
    Outsider,
}

/// The side of the server's own thread.
pub(crate) struct Publisher {
    own: Address,
    /// The members until they first change, and the present ones.
    first: Configuration,
    configuration: Arc<Configuration>,
    persisted: u64,
    views: watch::Sender<View>,
    clock: Arc<Mutex<LeaseClock>>,
    revoker: Revoker,
    journal: Journal,
}

impl Publisher {
    pub(crate) fn new(
        plan: &Plan,
        own: Address,
        revoker: Revoker,
    ) -> (Self, watch::Receiver<View>, Arc<Mutex<LeaseClock>>) {
        let (views, receiver) = watch::channel(View::default());
        let clock = Arc::new(Mutex::new(LeaseClock::new()));
        let members = plan.nodes.len().saturating_sub(plan.options.own("spare").unwrap_or(0));
        let first = Configuration::of(plan.nodes.keys().copied().take(members));
        (
            Self {
                own,
                first,
                configuration: Arc::default(),
                persisted: 0,
                views,
                clock: Arc::clone(&clock),
                revoker,
                journal: Journal::default(),
            },
            receiver,
            clock,
        )
    }
}

impl Observer for Publisher {
    fn persisted(&mut self, bytes: u64) {
        self.persisted = bytes;
    }

    fn observe(&mut self, node: &dyn AnyNode) {
        let Some(server) = node.as_any().downcast_ref::<EtcdServer>() else { return };
        let members = server.configuration().unwrap_or(&self.first);
        if *members != *self.configuration {
            tracing::info!("membership is now {members}");
            self.configuration = Arc::new(members.clone());
        }
        self.journal.observe(self.own, server);
        self.revoker.observe(server);
        let standing = if members.voters.contains(&self.own) || members.outgoing.contains(&self.own) {
            Standing::Voter
        } else if members.learners.contains(&self.own) {
            Standing::Learner
        } else {
            Standing::Outsider
        };
        let view = View {
            store: server.store().clone(),
            term: server.current_term(),
            leads: server.is_leader(),
            commit_index: server.commit_index(),
            last_applied: server.last_applied(),
            configuration: Arc::clone(&self.configuration),
            standing,
            persisted: self.persisted,
        };
        self.clock.lock().unwrap_or_else(PoisonError::into_inner).observe(&view);
        // Tasks that wait for a view wait for one of these changes.
        self.views.send_if_modified(|before| {
            let is_news = (before.last_applied, before.term, before.leads, before.standing)
                != (view.last_applied, view.term, view.leads, view.standing);
            *before = view;
            is_news
        });
    }
}

/// The times at which leases began, as this server saw it. It only tells clients about them: whether a lease is over, the leader
/// decides by timers of its own.
pub(crate) struct LeaseClock {
    /// The time when the last leader was elected, which gives each lease its whole time again.
    elected: Instant,
    term: u64,
    /// The time at which each lease was last seen to begin. Some of them may be over.
    begun: BTreeMap<i64, Instant>,
    /// The last [renewal](etcd_store::Lease::renewal) that was seen.
    renewal: u64,
    /// The number of times at which those of former leases are forgotten.
    full: usize,
}

impl LeaseClock {
    fn new() -> Self {
        Self { elected: Instant::now(), term: 0, begun: BTreeMap::new(), renewal: 0, full: 1000 }
    }

    fn observe(&mut self, view: &View) {
        if self.term != view.term {
            (self.term, self.elected) = (view.term, Instant::now());
            self.begun.clear();
        }
        for (id, lease) in view.store.leases().renewed_after(self.renewal) {
            self.renewal = self.renewal.max(lease.renewal);
            self.begun.insert(id, Instant::now());
        }
        if self.begun.len() > self.full {
            self.begun.retain(|id, _| view.store.leases().get(*id).is_some());
            self.full = 2 * self.begun.len() + 1000;
        }
    }

    /// Returns the time that a lease has left.
    pub(crate) fn left(&self, id: i64, ttl: i64) -> Duration {
        let begun = self.begun.get(&id).copied().unwrap_or(self.elected);
        Duration::from_secs(ttl.unsigned_abs()).saturating_sub(begun.elapsed())
    }
}
