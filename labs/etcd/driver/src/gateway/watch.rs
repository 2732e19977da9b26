//! The service `Watch`: the changes of keys, as this server learns them.
//!
//! Each stream has a task of its own, which sends all changes up to a view of the store before it looks at the next one, or at the next
//! request. So a slow reader does not delay the others, changes come in order and complete, and the progress that the server reports is
//! true.

use std::collections::BTreeMap;
use std::sync::Arc;

use etcd_api::{
    ApiError, Event, EventKind, FilterType, WatchCreateRequest, WatchRequest, WatchResponse, WatchUnion,
};
use etcd_store::{Change, KeyRange, KvStore};
use prost::Message;
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tonic::Status;

use super::admission::Call;
use super::convert::{is_inverted, key_range, key_value};
use super::streams::{Requests, Responses};

/// The number of changes after which a stream lets other clients have the thread.
const TURN: usize = 1000;

/// The id that stands for no watch, or for all of a stream.
const NO_WATCH: i64 = -1;

/// The size of a response at which the next one begins, though never within a revision.
const RESPONSE: usize = 1 << 20;

/// The size of a response that is cut for clients that want it, as etcd has it.
const FRAGMENT: usize = 2 << 20;

pub(crate) async fn watch(
    call: Call,
    requests: Requests<WatchRequest>,
    out: Responses<WatchResponse>,
) -> Result<(), Status> {
    Watches { call, out, watches: BTreeMap::new(), next_id: 0, revision: 0, auth: None }.run(requests).await
}

/// The watches of one stream.
struct Watches {
    call: Call,
    out: Responses<WatchResponse>,
    watches: BTreeMap<i64, Watch>,
    next_id: i64,
    /// The revision up to which all watches have all changes.
    revision: i64,
    /// The revision of users and roles by which all watches are allowed; `None` while authentication is off.
    auth: Option<u64>,
}

struct Watch {
    range: KeyRange,
    /// The first revision of which it has no changes yet.
    next: i64,
    /// The revision that it asked for, if any. Progress before it would make a client resume too early.
    start: i64,
    prev_kv: bool,
    /// The kinds of changes that it leaves out.
    filters: Vec<i32>,
    fragment: bool,
    progress_notify: bool,
    /// Whether it had no response since the last tick.
    is_quiet: bool,
    _counted: Arc<()>,
}

impl Watches {
    async fn run(mut self, mut requests: Requests<WatchRequest>) -> Result<(), Status> {
        let mut views = self.call.server.views();
        let progress = self.call.server.settings.progress;
        let mut ticks = interval_at(Instant::now() + progress, progress);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut has_requests = true;
        loop {
            let store = views.borrow_and_update().store.clone();
            self.send_changes(&store).await?;
            tokio::select! {
                changed = views.changed() => changed.map_err(|_| ApiError::STOPPED)?,
                request = requests.next(), if has_requests => match request? {
                    Some(WatchRequest { request_union: Some(request) }) => self.handle(request).await?,
                    Some(_) => {}
                    // It still listens.
                    None => has_requests = false,
                },
                _ = ticks.tick() => self.tick().await?,
            }
        }
    }

    async fn send(&self, revision: i64, response: WatchResponse) -> Result<(), Status> {
        let response = WatchResponse { header: self.call.server.header(revision), ..response };
        self.out.send(response).await
    }

    async fn handle(&mut self, request: WatchUnion) -> Result<(), Status> {
        match request {
            WatchUnion::Create(request) => self.create(request).await,
            WatchUnion::Cancel(request) => {
                let watch_id = request.watch_id;
                if self.watches.remove(&watch_id).is_none() {
                    return Ok(());
                }
                self.send(self.revision, WatchResponse { watch_id, canceled: true, ..Default::default() })
                    .await
            }
            WatchUnion::Progress(_) => {
                let store = self.call.server.caught_up().await.store;
                self.send_changes(&store).await?;
                if self.watches.values().any(|watch| watch.start > self.revision) {
                    return Ok(());
                }
                self.send(self.revision, WatchResponse { watch_id: NO_WATCH, ..Default::default() }).await
            }
        }
    }

    async fn create(&mut self, request: WatchCreateRequest) -> Result<(), Status> {
        // A client that has seen a change does not expect it from a watch that it begins afterwards.
        let store = self.call.server.caught_up().await.store;
        let response = match self.refusal(&request, &store) {
            Some(cancel_reason) => WatchResponse {
                watch_id: NO_WATCH,
                created: true,
                canceled: true,
                cancel_reason,
                ..Default::default()
            },
            None => {
                let watch_id = match request.watch_id {
                    0 => self.new_id(),
                    id => id,
                };
                let next =
                    if request.start_revision > 0 { request.start_revision } else { store.revision() + 1 };
                let watch = Watch {
                    range: watched(request.key, request.range_end),
                    next,
                    start: request.start_revision,
                    prev_kv: request.prev_kv,
                    filters: request.filters,
                    fragment: request.fragment,
                    progress_notify: request.progress_notify,
                    is_quiet: true,
                    _counted: Arc::clone(&self.call.server.watches),
                };
                self.watches.insert(watch_id, watch);
                WatchResponse { watch_id, created: true, ..Default::default() }
            }
        };
        self.send(store.revision(), response).await
    }

    fn new_id(&mut self) -> i64 {
        while self.watches.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        self.next_id - 1
    }

    /// Returns why there cannot be such a watch.
    fn refusal(&self, request: &WatchCreateRequest, store: &KvStore) -> Option<String> {
        if request.start_revision < 0 {
            return Some(ApiError::COMPACTED.text.to_owned());
        }
        let range = watched(request.key.clone(), request.range_end.clone());
        if is_inverted(&range) {
            return Some("mvcc: watcher range is empty".to_owned());
        }
        if request.watch_id != 0 && self.watches.contains_key(&request.watch_id) {
            return Some("mvcc: duplicate watch ID provided on the WatchStream".to_owned());
        }
        self.forbidden(store, &range)
    }

    /// Returns why the caller may not watch a range, in the words by which etcd's clients recognize it.
    fn forbidden(&self, store: &KvStore, range: &KeyRange) -> Option<String> {
        let status = self.call.may_read(store, range).err()?;
        Some(format!("rpc error: code = {:?} desc = {}", status.code(), status.message()))
    }

    /// Cancels the watches that a change of users or roles forbids.
    async fn cancel_forbidden(&mut self, store: &KvStore) -> Result<(), Status> {
        let auth = store.auth().is_enabled().then(|| store.auth().revision());
        if std::mem::replace(&mut self.auth, auth) == auth {
            return Ok(());
        }
        let forbidden: Vec<_> = self
            .watches
            .iter()
            .filter_map(|(id, watch)| Some((*id, self.forbidden(store, &watch.range)?)))
            .collect();
        for (watch_id, cancel_reason) in forbidden {
            self.watches.remove(&watch_id);
            self.send(
                self.revision,
                WatchResponse { watch_id, canceled: true, cancel_reason, ..Default::default() },
            )
            .await?;
        }
        Ok(())
    }

    /// Sends all changes up to the revision of a store.
    async fn send_changes(&mut self, store: &KvStore) -> Result<(), Status> {
        self.cancel_forbidden(store).await?;
        let forgotten = |watch: &Watch| watch.next < store.compacted();
        let lost: Vec<i64> =
            self.watches.iter().filter(|(_, watch)| forgotten(watch)).map(|(id, _)| *id).collect();
        for watch_id in lost {
            self.watches.remove(&watch_id);
            let compact_revision = store.compacted();
            let canceled = WatchResponse { watch_id, canceled: true, compact_revision, ..Default::default() };
            // Clients of etcd know it without a revision.
            self.send(0, canceled).await?;
        }
        while let Some(first) = self.watches.values().map(|watch| watch.next).min()
            && first <= store.revision()
        {
            let (last, events) = self.events(store, first);
            for (watch_id, events) in events {
                let fragment = self.watches.get_mut(&watch_id).is_some_and(|watch| {
                    watch.is_quiet = false;
                    watch.fragment
                });
                let response = WatchResponse { watch_id, events, ..Default::default() };
                let parts = if fragment { fragments(response) } else { vec![response] };
                for part in parts {
                    self.send(last, part).await?;
                }
            }
            self.watches.values_mut().for_each(|watch| watch.next = watch.next.max(last + 1));
            if last < store.revision() {
                yield_now().await;
            }
        }
        self.revision = store.revision();
        Ok(())
    }

    /// Collects the events of each watch from a revision on, and returns up to which one. Their size is limited.
    fn events(&self, store: &KvStore, first: i64) -> (i64, BTreeMap<i64, Vec<Event>>) {
        let (mut last, mut size) = (first, 0);
        let mut events: BTreeMap<i64, Vec<Event>> = BTreeMap::new();
        for (count, change) in store.changes(first).enumerate() {
            let revision = change.kv.mod_revision;
            if revision > last && (size > RESPONSE || count >= TURN) {
                return (last, events);
            }
            last = revision;
            for (id, watch) in &self.watches {
                if watch.wants(&change) {
                    let event = watch.event(&change);
                    size += event.encoded_len();
                    events.entry(*id).or_default().push(event);
                }
            }
        }
        (store.revision(), events)
    }

    async fn tick(&mut self) -> Result<(), Status> {
        let mut quiet = Vec::new();
        for (id, watch) in &mut self.watches {
            if std::mem::replace(&mut watch.is_quiet, true)
                && watch.progress_notify
                && watch.start <= self.revision
            {
                quiet.push(*id);
            }
        }
        for watch_id in quiet {
            self.send(self.revision, WatchResponse { watch_id, ..Default::default() }).await?;
        }
        Ok(())
    }
}

/// The keys that a watch is about. Without a key it begins at the first one.
fn watched(key: Vec<u8>, end: Vec<u8>) -> KeyRange {
    key_range(if key.is_empty() { vec![0] } else { key }, end)
}

impl Watch {
    fn wants(&self, change: &Change<'_>) -> bool {
        let filter = if change.kv.is_deleted() { FilterType::NoDelete } else { FilterType::NoPut };
        change.kv.mod_revision >= self.next
            && self.range.contains(&change.kv.key)
            && !self.filters.contains(&filter.into())
    }

    fn event(&self, change: &Change<'_>) -> Event {
        let kind = if change.kv.is_deleted() { EventKind::Delete } else { EventKind::Put };
        Event {
            kind: kind.into(),
            kv: Some(key_value(change.kv)),
            prev_kv: change.prev_kv.filter(|_| self.prev_kv).map(key_value),
        }
    }
}

/// Cuts a response that is too large for some clients. All parts but the last one say that there are more.
fn fragments(response: WatchResponse) -> Vec<WatchResponse> {
    let mut parts = vec![WatchResponse { events: Vec::new(), ..response.clone() }];
    let mut size = 0;
    for event in response.events {
        let len = event.encoded_len();
        if let Some(last) = parts.last_mut()
            && size > 0
            && size + len >= FRAGMENT
        {
            last.fragment = true;
            parts.push(WatchResponse { watch_id: response.watch_id, ..Default::default() });
            size = 0;
        }
        size += len;
        parts.last_mut().expect("there is a first part").events.push(event);
    }
    parts
}
