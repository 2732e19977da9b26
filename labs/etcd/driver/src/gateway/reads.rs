//! Reads whose response may be large. The server that was asked answers them, so they neither stall the leader nor cross the network twice.
//!
//! This is `ReadIndex`, with a revision for the index. The group answers a *barrier*: a linearizable count of one key, in the caller's name
//! and at the oldest revision that the query names. That confirms the leader, the caller's users and roles, and that the revision is not
//! compacted. Once this server's store has reached the barrier's revision, it has every write that was acknowledged before the call.

use etcd_api::ApiError;
use etcd_store::{KeyRange, KvCommand, KvResponse, Query, Range};
use tokio::time::timeout;
use tonic::{Code, Status};

use super::admission::{Call, OPERATIONS};
use super::convert::refused;
use super::group::PATIENCE;
use super::sizes::{may_be_large, ranges};

/// Answers a range, or a transaction that only reads.
pub(crate) async fn read(call: &Call, query: Query, is_serializable: bool) -> Result<KvResponse, Status> {
    if is_serializable {
        call.read_here(query).await
    } else if may_be_large(&query) && !call.is_forwarded {
        Box::pin(read_after_barrier(call, query)).await
    } else {
        call.read(query).await
    }
}

async fn read_after_barrier(call: &Call, query: Query) -> Result<KvResponse, Status> {
    KvCommand::get(query.clone()).check(OPERATIONS).map_err(refused)?;
    let ranges = ranges(&query);
    let barrier = Range {
        range: KeyRange::one(ranges.first().map(|range| range.range.key.clone()).unwrap_or_default()),
        revision: ranges.iter().map(|range| range.revision).filter(|at| *at > 0).min().unwrap_or(0),
        count_only: true,
        ..Range::default()
    };
    let answer = async {
        let revision = call.read(Query::Range(barrier)).await?.revision;
        let mut views = call.server.views();
        let applied = timeout(PATIENCE, views.wait_for(|view| view.store.revision() >= revision));
        if !applied.await.is_ok_and(|view| view.is_ok()) {
            return Err(ApiError::TIMEOUT.into());
        }
        call.read_here(query.clone()).await
    };
    match answer.await {
        // Only the group's refusal of the query itself counts: the barrier's may concern a branch that is not taken.
        Err(status) if status.code() != Code::Unavailable => call.read(query).await,
        answer => answer,
    }
}
