//! The service `Lease`. When a lease is over, the leader decides; see `etcd::EtcdServer`.

use etcd_api as api;
use etcd_store::{Answer, Query, Update};
use tokio::sync::mpsc;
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
    // Renewals do not wait for each other, so those that arrive together share a round trip and an fsync. Responses keep their order.
    let (queue, mut in_flight) = mpsc::channel(BATCH);
    let read = async {
        while let Some(api::LeaseKeepAliveRequest { id }) = requests.next().await? {
            let (Ok(place), call) = (queue.reserve().await, call.clone()) else { break };
            place.send(tokio::spawn(async move { call.update(Update::KeepAlive { id }).await }));
        }
        drop(queue);
        Ok::<_, Status>(())
    };
    let write = async {
        while let Some(renewal) = in_flight.recv().await {
            let response = renewal.await.map_err(|_| api::ApiError::STOPPED)??;
            let Answer::Granted { id, ttl } = response.answer else { return Err(unexpected()) };
            out.send(api::LeaseKeepAliveResponse { header: call.server.header(response.revision), id, ttl })
                .await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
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
