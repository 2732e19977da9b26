//! The periodic work of a server: automatic compaction, the quota, snapshots of a log that is large in bytes, cached responses and expired tokens.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use etcd_store::Update;
use tokio::time::sleep;

use super::restore;
use super::server::Server;
use super::settings::Retention;
use super::view::View;

const TICK: Duration = Duration::from_millis(200);

/// The bytes by which log and snapshot may exceed three times the store before a new snapshot replaces them.
const SLACK: u64 = 8 << 20;

/// The ticks after which a snapshot is repeated that has left the durable state too large.
const RETRY_TICKS: u64 = 25;

/// The longest time between two compactions by revision.
const COMPACTION: Duration = Duration::from_secs(5);

/// Works as long as the process lives. A command that fails is given again when it is next due.
pub(crate) async fn run(server: &Arc<Server>) -> io::Result<()> {
    if server.plan.restored {
        restore::run(server).await?;
    }
    let mut compactor = Compactor { samples: VecDeque::new(), last: Instant::now() };
    let (mut size_before, mut snapshot) = (u64::MAX, Snapshots::default());
    loop {
        sleep(TICK).await;
        server.tokens.forget_expired();
        if !server.presence.is_current() {
            continue;
        }
        let view = server.view();
        let size = server.size().await.map_err(io::Error::other)?;
        if snapshot.is_due(&view, size) {
            server.take_snapshot().await;
        }
        if let Some(revision) = compactor.due(server.settings.retention, &view).filter(|_| view.leads) {
            let _may_fail = server.update(Update::Compact { revision }).await;
        }
        // Forwarded requests pass no check of the quota, and those at different servers may pass together.
        if view.leads && size > server.settings.quota && size > size_before {
            let _may_fail = server.run_out_of_space().await;
        }
        size_before = size;
    }
}

/// Evicts large cached responses as long as the process lives. It is a loop of its own, since spares forward requests too.
pub(crate) async fn evict_responses(server: &Arc<Server>) {
    loop {
        sleep(TICK).await;
        server.evict_responses(false).await;
    }
}

/// The sizes around the last snapshot that was asked for.
#[derive(Default)]
struct Snapshots {
    /// The size of the store then, and the least size of the durable state since.
    size: u64,
    floor: u64,
    /// The ticks for which the durable state has been too large since, and the number of snapshots that have not changed that.
    ticks: u64,
    futile: u32,
}

impl Snapshots {
    /// A snapshot takes time, and also holds the last responses to clients. So the next one needs a longer log, a smaller store, or a
    /// wait that doubles each time: other gateways may have evicted their responses meanwhile.
    fn is_due(&mut self, view: &View, size: u64) -> bool {
        self.floor = self.floor.min(view.persisted);
        let is_news = view.persisted > self.floor + SLACK.max(size) || 2 * size < self.size;
        if view.persisted <= SLACK + 3 * size {
            (self.ticks, self.futile) = (0, 0);
            return false;
        }
        self.ticks += 1;
        let is_due = is_news || self.ticks > (RETRY_TICKS + size / SLACK) << self.futile.min(20);
        if is_due {
            *self = Self { size, floor: view.persisted, ticks: 0, futile: self.futile + u32::from(!is_news) };
        }
        is_due
    }
}

/// The revisions that a store had at earlier times. Followers note them too, so a new leader compacts on time.
struct Compactor {
    samples: VecDeque<(Instant, i64)>,
    last: Instant,
}

impl Compactor {
    fn due(&mut self, retention: Retention, view: &View) -> Option<i64> {
        let (revision, compacted) = (view.store.revision(), view.store.compacted().max(1));
        let target = match retention {
            Retention::All => return None,
            Retention::Revisions(kept) => {
                let target = revision - i64::from(kept);
                (target - compacted >= i64::from(kept) || self.last.elapsed() > COMPACTION)
                    .then_some(target)?
            }
            Retention::Time(kept) => {
                if self.samples.back().is_none_or(|(time, _)| time.elapsed() >= kept / 10) {
                    self.samples.push_back((Instant::now(), revision));
                }
                self.samples.pop_front_if(|(time, _)| time.elapsed() >= kept)?.1
            }
        };
        self.last = Instant::now();
        (target > compacted).then_some(target)
    }
}
