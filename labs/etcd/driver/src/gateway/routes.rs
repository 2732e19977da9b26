//! The table of procedures: the paths of each in gRPC and JSON, its rule of admission, and its handler.

use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use etcd_api::{Json, Rpc, rpc};
use hyper::body::Bytes;
use prost::Message;
use serde_json::Value;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status};

use super::admission::Access::{self, PerRequest, Public, Root, User};
use super::admission::Source::{self, Group, Local, Process};
use super::admission::{Call, Credentials, Rule, admit};
use super::server::Server;
use super::streams::{Input, Output, Requests, Responses, decode};
use super::{auth, health, kv, lease, locks, maintenance, members, snapshot, watch};

/// The number of responses that wait for a slow reader. Then the handler waits.
const QUEUE: usize = 16;

/// The procedures that a learner answers from its store.
const AT_LEARNERS: [&str; 2] = [rpc::RANGE.path, rpc::SNAPSHOT.path];

fn table() -> Vec<Route> {
    vec![
        unary(rpc::RANGE, "kv/range", Group, User, kv::range),
        unary(rpc::PUT, "kv/put", Group, User, kv::put),
        unary(rpc::DELETE_RANGE, "kv/deleterange", Group, User, kv::delete_range),
        unary(rpc::TXN, "kv/txn", Group, User, kv::txn),
        unary(rpc::COMPACT, "kv/compaction", Group, User, kv::compact),
        stream(rpc::WATCH, "watch", Local, PerRequest, watch::watch),
        unary(rpc::LEASE_GRANT, "lease/grant", Group, User, lease::grant),
        unary(rpc::LEASE_REVOKE, "lease/revoke", Group, User, lease::revoke),
        stream(rpc::LEASE_KEEP_ALIVE, "lease/keepalive", Group, User, lease::keep_alive),
        unary(rpc::LEASE_TIME_TO_LIVE, "lease/timetolive", Group, User, lease::time_to_live),
        unary(rpc::LEASE_LEASES, "lease/leases", Group, User, lease::leases),
        unary(rpc::STATUS, "maintenance/status", Process, Public, maintenance::status),
        unary(rpc::ALARM, "maintenance/alarm", Group, Public, maintenance::alarm),
        unary(rpc::DEFRAGMENT, "maintenance/defragment", Local, Root, maintenance::defragment),
        unary(rpc::HASH, "maintenance/hash", Local, Root, maintenance::hash),
        unary(rpc::HASH_KV, "maintenance/hashkv", Local, Root, maintenance::hash_kv),
        stream(rpc::SNAPSHOT, "maintenance/snapshot", Local, Root, snapshot::snapshot),
        unary(rpc::MOVE_LEADER, "maintenance/transfer-leadership", Local, Root, maintenance::move_leader),
        unary(rpc::MEMBER_LIST, "cluster/member/list", Group, Public, members::list),
        unary(rpc::MEMBER_ADD, "cluster/member/add", Group, Root, members::add),
        unary(rpc::MEMBER_REMOVE, "cluster/member/remove", Group, Root, members::remove),
        unary(rpc::MEMBER_UPDATE, "cluster/member/update", Group, Root, members::update),
        unary(rpc::MEMBER_PROMOTE, "cluster/member/promote", Group, Root, members::promote),
        unary(rpc::LOCK, "lock/lock", Local, User, locks::lock),
        unary(rpc::UNLOCK, "lock/unlock", Group, User, locks::unlock),
        unary(rpc::CAMPAIGN, "election/campaign", Local, User, locks::campaign),
        unary(rpc::PROCLAIM, "election/proclaim", Group, User, locks::proclaim),
        unary(rpc::LEADER, "election/leader", Group, User, locks::leader),
        stream(rpc::OBSERVE, "election/observe", Local, User, locks::observe),
        unary(rpc::RESIGN, "election/resign", Group, User, locks::resign),
        unary(rpc::AUTH_ENABLE, "auth/enable", Group, Root, auth::enable),
        unary(rpc::AUTH_DISABLE, "auth/disable", Group, Root, auth::disable),
        unary(rpc::AUTH_STATUS, "auth/status", Local, Root, auth::status),
        unary(rpc::AUTHENTICATE, "auth/authenticate", Local, Public, auth::authenticate),
        unary(rpc::USER_ADD, "auth/user/add", Group, Root, auth::user_add),
        unary(rpc::USER_GET, "auth/user/get", Group, User, auth::user_get),
        unary(rpc::USER_LIST, "auth/user/list", Group, Root, auth::user_list),
        unary(rpc::USER_DELETE, "auth/user/delete", Group, Root, auth::user_delete),
        unary(rpc::USER_CHANGE_PASSWORD, "auth/user/changepw", Local, Root, auth::user_change_password),
        unary(rpc::USER_GRANT_ROLE, "auth/user/grant", Group, Root, auth::user_grant_role),
        unary(rpc::USER_REVOKE_ROLE, "auth/user/revoke", Group, Root, auth::user_revoke_role),
        unary(rpc::ROLE_ADD, "auth/role/add", Group, Root, auth::role_add),
        unary(rpc::ROLE_GET, "auth/role/get", Group, User, auth::role_get),
        unary(rpc::ROLE_LIST, "auth/role/list", Group, Root, auth::role_list),
        unary(rpc::ROLE_DELETE, "auth/role/delete", Group, Root, auth::role_delete),
        unary(rpc::ROLE_GRANT_PERMISSION, "auth/role/grant", Group, Root, auth::role_grant_permission),
        unary(rpc::ROLE_REVOKE_PERMISSION, "auth/role/revoke", Group, Root, auth::role_revoke_permission),
        unary(rpc::HEALTH_CHECK, "health/check", Process, Public, health::check),
        stream(rpc::HEALTH_WATCH, "health/watch", Process, Public, health::watch),
    ]
}

type Pending<T> = Pin<Box<dyn Future<Output = Result<T, Status>> + Send>>;

enum Handler {
    Unary(Box<dyn Fn(Call, Bytes) -> Pending<Vec<u8>> + Send + Sync>),
    Stream(Box<dyn Fn(Call, Input, Output) -> Pending<()> + Send + Sync>),
}

/// A procedure.
pub(crate) struct Route {
    pub(crate) path: &'static str,
    /// Its path below `/v3/`.
    pub(crate) json_path: &'static str,
    pub(crate) from_json: fn(&Value) -> Result<Vec<u8>, String>,
    pub(crate) to_json: fn(Bytes) -> Result<Value, Status>,
    /// The number of calls, and of those that ended with each code.
    pub(crate) started: AtomicU64,
    pub(crate) handled: [AtomicU64; 17],
    rule: Rule,
    handler: Handler,
}

trait Body: Message + Json + Default + 'static {}

impl<T: Message + Json + Default + 'static> Body for T {}

fn unary<Q: Body, R: Body, F>(
    rpc: Rpc<Q, R>,
    json_path: &'static str,
    source: Source,
    access: Access,
    handler: fn(Call, Q) -> F,
) -> Route
where
    F: Future<Output = Result<R, Status>> + Send + 'static,
{
    let handler = Handler::Unary(Box::new(move |call, request| {
        Box::pin(async move { Ok(handler(call, decode(request)?).await?.encode_to_vec()) })
    }));
    route(rpc, json_path, source, access, handler)
}

fn stream<Q: Body, R: Body, F>(
    rpc: Rpc<Q, R>,
    json_path: &'static str,
    source: Source,
    access: Access,
    handler: fn(Call, Requests<Q>, Responses<R>) -> F,
) -> Route
where
    F: Future<Output = Result<(), Status>> + Send + 'static,
{
    let handler = Handler::Stream(Box::new(move |call, input, output| {
        Box::pin(handler(call, Requests(input, PhantomData), Responses(output, PhantomData)))
    }));
    route(rpc, json_path, source, access, handler)
}

fn route<Q: Body, R: Body>(
    rpc: Rpc<Q, R>,
    json_path: &'static str,
    source: Source,
    access: Access,
    handler: Handler,
) -> Route {
    Route {
        path: rpc.path,
        json_path,
        from_json: |json| Q::from_json(json).map(|request| request.encode_to_vec()),
        to_json: |bytes| decode::<R>(bytes).map(|response| response.to_json()),
        started: AtomicU64::new(0),
        handled: Default::default(),
        rule: Rule { source, access, at_learners: AT_LEARNERS.contains(&rpc.path) },
        handler,
    }
}

/// Counts a call when it ends. One that is dropped before was canceled.
struct Counted(Arc<Route>, Code);

impl Counted {
    fn end<T>(mut self, result: Result<T, Status>) -> Result<T, Status> {
        self.1 = result.as_ref().map_or_else(Status::code, |_| Code::Ok);
        // The other codes are ordinary answers, such as a lease that has expired.
        if let Err(status) = &result
            && !matches!(self.1, Code::Cancelled | Code::NotFound | Code::OutOfRange)
        {
            tracing::warn!(call = self.0.path, code = ?self.1, "refused a request: {}", status.message());
        }
        result
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.handled[self.1 as usize].fetch_add(1, Ordering::Relaxed);
    }
}

impl Route {
    pub(crate) fn is_stream(&self) -> bool {
        matches!(self.handler, Handler::Stream(_))
    }

    fn count(self: &Arc<Self>) -> Counted {
        self.started.fetch_add(1, Ordering::Relaxed);
        Counted(Arc::clone(self), Code::Cancelled)
    }

    /// Calls a unary procedure.
    pub(crate) async fn call(
        self: &Arc<Self>,
        server: &Arc<Server>,
        credentials: Credentials,
        request: Bytes,
    ) -> Result<Vec<u8>, Status> {
        let Handler::Unary(handler) = &self.handler else { unreachable!("callers ask `is_stream`") };
        self.count().end(async { handler(admit(server, self.rule, credentials).await?, request).await }.await)
    }

    /// Opens a stream. It lasts until its handler returns, its client leaves, or its admission is revoked.
    pub(crate) async fn open(
        self: &Arc<Self>,
        server: &Arc<Server>,
        credentials: Credentials,
        input: Input,
    ) -> Result<ReceiverStream<Result<Vec<u8>, Status>>, Status> {
        let Handler::Stream(handler) = &self.handler else { unreachable!("callers ask `is_stream`") };
        let counted = self.count();
        let call = match admit(server, self.rule, credentials).await {
            Ok(call) => call,
            Err(status) => return counted.end(Err(status)),
        };
        let (output, responses) = mpsc::channel(QUEUE);
        let handled = handler(call.clone(), input, output.clone());
        tokio::spawn(async move {
            let ended = tokio::select! {
                ended = handled => ended,
                status = call.revoked() => Err(status),
                () = output.closed() => return,
            };
            if let Err(status) = counted.end(ended) {
                let _client_has_left = output.send(Err(status)).await;
            }
        });
        Ok(ReceiverStream::new(responses))
    }
}

/// All procedures of a server, the most frequent first.
pub(crate) struct Routes {
    pub(crate) server: Arc<Server>,
    pub(crate) all: Vec<Arc<Route>>,
}

impl Routes {
    pub(crate) fn new(server: Arc<Server>) -> Self {
        Self { server, all: table().into_iter().map(Arc::new).collect() }
    }
}
