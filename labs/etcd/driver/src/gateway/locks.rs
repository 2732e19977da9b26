//! The services `Lock` and `Election`. [`Waiter`] decides whose turn it is; this file does its I/O.

use etcd::queue::{Phase, Place, Waiter, first_kv, oldest};
use etcd_api::{self as api, ApiError, LeaderKey};
use etcd_store::{Answer, Bytes, Caller, Delete, KeyRange, Query, Range, Update};
use tokio::sync::oneshot;
use tokio::task::coop::consume_budget;
use tonic::Status;

use super::admission::Call;
use super::convert::{key_value, refused};
use super::lease::new_id;
use super::streams::{Requests, Responses};

/// The time of a lease that a caller did not bring, in seconds, as the clients of etcd have it.
const TTL: i64 = 60;

/// A place that has its turn, and a revision at which it had.
type Turn = Result<(Place, i64), Status>;

/// Joins a queue and waits for the turn. A caller that leaves or fails gives its place up.
async fn wait(call: &Call, name: &[u8], mut lease: i64, value: Option<Bytes>) -> Turn {
    if lease == 0 {
        lease = new_id();
        call.update(Update::Grant { id: lease, ttl: TTL }).await?;
    }
    let service = if value.is_some() { "election" } else { "mutex" };
    let (call, mut waiter) = (call.clone(), Waiter::new(name, lease, value));
    let (mut caller, turn) = oneshot::channel();
    // A task of its own learns which key it has made, even if the caller leaves at once.
    tokio::spawn(async move {
        let turn = drive(&call, &mut waiter, service, &mut caller).await;
        let has_failed = turn.is_err();
        if (caller.send(turn).is_err() || has_failed) && waiter.place().created > 0 {
            let _or_ends_with_its_lease = call.server.update(Update::Txn(waiter.place().leave())).await;
        }
    });
    turn.await.map_err(|_| ApiError::STOPPED)?
}

async fn drive(call: &Call, waiter: &mut Waiter, service: &str, caller: &mut oneshot::Sender<Turn>) -> Turn {
    loop {
        while let Some(command) = waiter.command(Caller::Anyone) {
            waiter.on_response(&call.execute(command).await?);
        }
        match waiter.phase() {
            Phase::Granted(revision) => return Ok((waiter.place().clone(), revision)),
            Phase::Expired => return Err(Status::unknown(format!("{service}: session is expired"))),
            Phase::Refused(refusal) => return Err(refused(refusal)),
            _ => {}
        }
        let mut views = call.server.views();
        let due =
            async { while !waiter.is_due(&call.server.view().store) && views.changed().await.is_ok() {} };
        tokio::select! {
            () = due => waiter.wake(),
            status = call.revoked() => return Err(status),
            () = caller.closed() => return Err(ApiError::CANCELED.into()),
        }
    }
}

pub(crate) async fn lock(call: Call, request: api::LockRequest) -> Result<api::LockResponse, Status> {
    let (place, revision) = wait(&call, &request.name, request.lease, None).await?;
    Ok(api::LockResponse { header: call.server.header(revision), key: place.key.to_vec() })
}

pub(crate) async fn unlock(call: Call, request: api::UnlockRequest) -> Result<api::UnlockResponse, Status> {
    let response =
        call.update(Update::Delete(Delete { range: KeyRange::one(request.key), prev_kv: false })).await?;
    Ok(api::UnlockResponse { header: call.server.header(response.revision) })
}

pub(crate) async fn campaign(
    call: Call,
    request: api::CampaignRequest,
) -> Result<api::CampaignResponse, Status> {
    let (place, revision) = wait(&call, &request.name, request.lease, Some(request.value.into())).await?;
    let leader =
        LeaderKey { name: request.name, key: place.key.to_vec(), rev: place.created, lease: place.lease };
    Ok(api::CampaignResponse { header: call.server.header(revision), leader: Some(leader) })
}

fn given(leader: Option<LeaderKey>) -> Result<Place, Status> {
    let leader = leader.ok_or_else(|| Status::unknown("\"leader\" field must be provided"))?;
    Ok(Place { key: leader.key.into(), created: leader.rev, lease: leader.lease })
}

pub(crate) async fn proclaim(
    call: Call,
    request: api::ProclaimRequest,
) -> Result<api::ProclaimResponse, Status> {
    let response = call.update(Update::Txn(given(request.leader)?.put(request.value.into()))).await?;
    match response.answer {
        Answer::Txn { succeeded: true, .. } => {
            Ok(api::ProclaimResponse { header: call.server.header(response.revision) })
        }
        _ => Err(Status::unknown("election: not leader")),
    }
}

pub(crate) async fn resign(call: Call, request: api::ResignRequest) -> Result<api::ResignResponse, Status> {
    let response = call.update(Update::Txn(given(request.leader)?.leave())).await?;
    Ok(api::ResignResponse { header: call.server.header(response.revision) })
}

pub(crate) async fn leader(call: Call, request: api::LeaderRequest) -> Result<api::LeaderResponse, Status> {
    let response = call.read(Query::Range(oldest(&request.name))).await?;
    let kv = first_kv(&response).ok_or_else(|| Status::unknown("election: no leader"))?;
    Ok(api::LeaderResponse { header: call.server.header(response.revision), kv: Some(key_value(kv)) })
}

/// Sends the leader's key now, and every later version that no compaction has discarded.
pub(crate) async fn observe(
    call: Call,
    requests: Requests<api::LeaderRequest>,
    out: Responses<api::LeaderResponse>,
) -> Result<(), Status> {
    let leader = oldest(&requests.only().await?.name);
    let mut next = call.read(Query::Range(leader.clone())).await?.revision;
    let (mut views, mut sent) = (call.server.views(), None);
    loop {
        let store = views
            .wait_for(|view| view.store.revision() >= next)
            .await
            .map_err(|_| ApiError::STOPPED)?
            .store
            .clone();
        call.may_read(&store, &leader.range)?;
        for revision in next.max(store.compacted())..=store.revision() {
            let response = store.query(&Query::Range(Range { revision, ..leader.clone() }), &Caller::Server);
            if let Some(kv) = first_kv(&response)
                && sent.as_ref() != Some(kv)
            {
                out.send(api::LeaderResponse {
                    header: call.server.header(kv.mod_revision),
                    kv: Some(key_value(kv)),
                })
                .await?;
                sent = Some(kv.clone());
            }
            consume_budget().await;
        }
        next = store.revision() + 1;
    }
}
