//! The server as its gateway knows it: the state that all calls share.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use deploy::{Entrance, Plan};
use etcd_api::{ApiError, ResponseHeader};
use etcd_store::{Alarm, AlarmKind, Caller, KvCommand, KvResponse, Update};
use framework::Address;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::Status;

use super::presence::Presence;
use super::settings::Settings;
use super::tokens::Tokens;
use super::usage::Usage;
use super::view::{Publisher, View};

/// The longest time that a serializable read waits for what its client may have seen.
const CATCH_UP: Duration = Duration::from_secs(1);

/// The number of cached responses that are evicted at a time.
const EVICTIONS: usize = 64;

/// A server with its gateway.
pub(crate) struct Server {
    pub(crate) plan: Plan,
    pub(crate) own: Address,
    pub(crate) settings: Settings,
    pub(crate) presence: Presence,
    pub(crate) tokens: Tokens,
    pub(crate) usage: Usage,
    /// The place of a backup while it is being restored.
    pub(crate) backup: PathBuf,
    /// The folder of this server.
    pub(crate) disk: PathBuf,
    /// Each watch holds a copy, so that they can be counted.
    pub(crate) watches: Arc<()>,
    views: watch::Receiver<View>,
    /// The latest revision in a response of this gateway.
    answered: AtomicI64,
}

impl Server {
    pub(crate) fn connect(entrance: Entrance) -> Result<(Arc<Self>, Publisher), String> {
        let (plan, own) = (entrance.plan.clone(), entrance.node);
        let settings = Settings::of(&plan.settings)?;
        let tokens = Tokens::new(&plan.key("tokens"), settings.token_ttl);
        let (publisher, views, clock) = Publisher::new(&plan, own, tokens.revoker());
        let server = Self {
            backup: Plan::backup(&entrance.disk.with_file_name("")),
            disk: entrance.disk.clone(),
            presence: Presence::connect(entrance, views.clone(), clock),
            tokens,
            usage: Usage::default(),
            watches: Arc::default(),
            answered: AtomicI64::new(0),
            plan,
            own,
            settings,
            views,
        };
        server.presence.group.signal(etcd::LIMIT_MESSAGES);
        Ok((Arc::new(server), publisher))
    }

    /// Looks at the newest view without a copy. The server's thread may wait meanwhile.
    pub(crate) fn peek<T>(&self, look: impl FnOnce(&View) -> T) -> T {
        look(&self.views.borrow())
    }

    /// The server as it is now, or a little before.
    pub(crate) fn view(&self) -> View {
        self.views.borrow().clone()
    }

    /// The views from now on.
    pub(crate) fn views(&self) -> watch::Receiver<View> {
        self.views.clone()
    }

    /// The header of a response that was made at a revision.
    pub(crate) fn header(&self, revision: i64) -> Option<ResponseHeader> {
        let raft_term = self.views.borrow().term;
        Some(ResponseHeader {
            cluster_id: self.plan.cluster,
            member_id: member(self.own),
            revision,
            raft_term,
        })
    }

    /// Has the group execute a command. Those of clients come through [`Call`](super::admission::Call).
    pub(crate) async fn execute(&self, command: KvCommand) -> Result<KvResponse, Status> {
        let response = self.presence.group.execute(command).await?;
        self.answered.fetch_max(response.revision, Ordering::Relaxed);
        Ok(response)
    }

    /// Changes the store on the server's own account.
    pub(crate) async fn update(&self, update: Update) -> Result<KvResponse, Status> {
        self.execute(KvCommand::Update { update, caller: Caller::Server }).await
    }

    /// Returns the size of the store in bytes.
    pub(crate) async fn size(self: &Arc<Self>) -> Result<u64, Status> {
        let (server, settled) = (Arc::clone(self), self.usage.settled());
        if self.presence.is_current() {
            self.caught_up().await;
        }
        blocking(move || server.usage.measure(settled, || server.view().store)).await
    }

    /// Replaces the large responses that the group keeps for this gateway's idle clients. Returns whether there were any.
    ///
    /// With `inherited`, it includes the clients that an earlier process of this server may have used.
    pub(crate) async fn evict_responses(self: &Arc<Self>, inherited: bool) -> bool {
        let stale = self.presence.group.stale(inherited);
        if stale == 0 || self.presence.leader().await.is_none() {
            return false;
        }
        let mut tasks = JoinSet::new();
        for _ in 0..stale.min(EVICTIONS) {
            let server = Arc::clone(self);
            tasks.spawn(async move {
                for _ in 0..stale.div_ceil(EVICTIONS) {
                    if !server.presence.group.evict(inherited).await {
                        break;
                    }
                }
            });
        }
        tasks.join_all().await;
        true
    }

    /// Has the server replace its log by a snapshot, after evicting large cached responses.
    pub(crate) async fn take_snapshot(self: &Arc<Self>) {
        if self.evict_responses(true).await {
            let _is_only_larger = self.presence.sync().await;
        }
        self.presence.group.signal(etcd::TAKE_SNAPSHOT);
    }

    /// Raises the alarm `NOSPACE`, unless it is raised.
    pub(crate) async fn run_out_of_space(&self) -> Result<(), Status> {
        let kind = AlarmKind::NoSpace;
        if !self.peek(|view| view.store.alarms().any(|alarm| alarm.kind == kind)) {
            tracing::warn!(quota = self.settings.quota, "the store is full: raising the alarm NOSPACE");
            self.update(Update::Alarm { alarm: Alarm { member: member(self.own), kind }, active: true })
                .await?;
        }
        Ok(())
    }

    /// Returns the server once it knows all that its gateway has answered: the leader knows it first.
    pub(crate) async fn caught_up(&self) -> View {
        let answered = self.answered.load(Ordering::Relaxed);
        let mut views = self.views();
        let caught_up = views.wait_for(|view| view.store.revision() >= answered);
        // Cut off from the leader, it has what it has.
        let _is_cut_off = timeout(CATCH_UP, caught_up).await.is_err();
        self.view()
    }
}

/// The id of a member: the number of its server.
pub(crate) fn member(server: Address) -> u64 {
    server.number().unwrap_or_default().into()
}

/// A bound on the threads for one kind of work that clients ask for, so that it cannot take the CPU from Raft.
pub(crate) struct Threads(Semaphore);

impl Threads {
    pub(crate) const fn new(count: usize) -> Self {
        Self(Semaphore::const_new(count))
    }

    /// As [`blocking`], when a thread is free. It stays taken until the work ends, also if the caller leaves.
    pub(crate) async fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        let turn = self.0.acquire().await;
        blocking(move || {
            let _turn = turn;
            work()
        })
        .await
    }
}

/// Runs what takes long beside the requests of others.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(work).await.map_err(|_| ApiError::STOPPED.into())
}
