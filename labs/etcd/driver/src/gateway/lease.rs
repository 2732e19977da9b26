//! The service `Lease`. When a lease is over, the leader decides; see `etcd::EtcdServer`.

use std::collections::BTreeMap;
use std::future;

use etcd_api as api;
use etcd_store::{Answer, KvResponse, Query, Update};
use tokio::task::JoinSet;
use tonic::Status;

use super::admission::Call;
use super::convert::unexpected;
use super::streams::{Requests, Responses};

/// The renewals of one stream that are in flight together.
const BATCH: usize = 256;

pub(crate) async fn grant(
    call: Call,
    request: api::LeaseGrantRequest,
) -> Result<api::LeaseGrantResponse, Status> {
    let id = if request.id == 0 { new_id() } else { request.id };
    let response = call.update(Update::Grant { id, ttl: request.ttl }).await?;
    let Answer::Granted { id, ttl } = response.answer else { return Err(unexpected()) };
    Ok(api::LeaseGrantResponse {
        header: call.server.header(response.revision),
        id,
        ttl,
        error: String::new(),
    })
}

/// Returns an id that no lease has, with overwhelming probability.
pub(crate) fn new_id() -> i64 {
    use std::hash::{BuildHasher, Hasher, RandomState};
    i64::try_from(RandomState::new().build_hasher().finish() >> 1).map_or(1, |id| id.max(1))
}

pub(crate) async fn revoke(
    call: Call,
    request: api::LeaseRevokeRequest,
) -> Result<api::LeaseRevokeResponse, Status> {
    let response = call.update(Update::Revoke { id: request.id }).await?;
    Ok(api::LeaseRevokeResponse { header: call.server.header(response.revision) })
}

pub(crate) async fn keep_alive(
    call: Call,
    mut requests: Requests<api::LeaseKeepAliveRequest>,
    out: Responses<api::LeaseKeepAliveResponse>,
) -> Result<(), Status> {
    let mut is_open = true;
    while is_open && let Some(first) = requests.next().await? {
        // Renewals that have arrived go to the group together, and share a round trip and an fsync.
        let mut ids = vec![first.id];
        while is_open && ids.len() < BATCH {
            tokio::select! {
                biased;
                request = requests.next() => match request? {
                    Some(request) => ids.push(request.id),
                    None => is_open = false,
                },
                () = future::ready(()) => break,
            }
        }
        let mut renewals = JoinSet::new();
        for (place, id) in ids.into_iter().enumerate() {
            let call = call.clone();
            renewals.spawn(async move { (place, call.update(Update::KeepAlive { id }).await) });
        }
        for response in BTreeMap::from_iter(renewals.join_all().await).into_values() {
            let KvResponse { revision, answer: Answer::Granted { id, ttl } } = response? else {
                return Err(unexpected());
            };
            out.send(api::LeaseKeepAliveResponse { header: call.server.header(revision), id, ttl }).await?;
        }
    }
    Ok(())
}

pub(crate) async fn time_to_live(
    call: Call,
    request: api::LeaseTimeToLiveRequest,
) -> Result<api::LeaseTimeToLiveResponse, Status> {
    let query = Query::Lease { id: request.id, keys: request.keys };
    let response = call.read(query).await?;
    let Answer::Lease { id, granted_ttl, keys } = response.answer else { return Err(unexpected()) };
    let header = call.server.header(response.revision);
    let Some(granted_ttl) = granted_ttl else {
        return Ok(api::LeaseTimeToLiveResponse { header, id, ttl: -1, ..Default::default() });
    };
    let left = call.server.presence.lease_left(id, granted_ttl).await?;
    let ttl = i64::try_from(left.as_secs()).unwrap_or(i64::MAX);
    let keys = keys.iter().map(|key| key.to_vec()).collect();
    Ok(api::LeaseTimeToLiveResponse { header, id, ttl, granted_ttl, keys })
}

pub(crate) async fn leases(
    call: Call,
    _: api::LeaseLeasesRequest,
) -> Result<api::LeaseLeasesResponse, Status> {
    let response = call.read(Query::Leases).await?;
    let Answer::Leases(ids) = response.answer else { return Err(unexpected()) };
    let leases = ids.into_iter().map(|id| api::LeaseStatus { id }).collect();
    Ok(api::LeaseLeasesResponse { header: call.server.header(response.revision), leases })
}
