//! Reads whose response may be large. The server that was asked answers them, so they neither stall the leader nor cross the network twice.
//!
//! This is `ReadIndex`, with a revision for the index. The group answers a *barrier*: a linearizable count of one key, in the caller's name
//! and at the oldest revision that the query names. That confirms the leader, the caller's users and roles, and that the revision is not
//! compacted. Once this server's store has reached the barrier's revision, it has every write that was acknowledged before the call.

use etcd_api::ApiError;
use etcd_store::{KeyRange, KvCommand, KvResponse, Operation, Query, Range, Txn, Update};
use tokio::time::timeout;
use tonic::{Code, Status};

use super::admission::{Call, OPERATIONS};
use super::convert::refused;
use super::group::PATIENCE;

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

/// Returns whether the answer to a query may have more than one value, or take long.
pub(crate) fn may_be_large(query: &Query) -> bool {
    match query {
        Query::Range(range) => !range.range.end.is_empty(),
        Query::Txn(_) => {
            ranges(query).iter().enumerate().any(|(i, range)| i > 0 || !range.range.end.is_empty())
        }
        _ => false,
    }
}

/// Returns whether the response to a command may have the values of a range of keys.
pub(crate) fn may_answer_much(command: &KvCommand) -> bool {
    let is_much = |range: &Range| !range.range.end.is_empty() && !range.count_only && range.limit != 1;
    match command {
        KvCommand::Get { query: Query::Range(range), .. } => is_much(range),
        KvCommand::Update { update: Update::Delete(delete), .. } => {
            delete.prev_kv && !delete.range.end.is_empty()
        }
        KvCommand::Get { query: Query::Txn(txn), .. }
        | KvCommand::Update { update: Update::Txn(txn), .. } => {
            operations(txn).into_iter().any(|operation| match operation {
                Operation::Range(range) => is_much(range),
                Operation::Delete(delete) => delete.prev_kv && !delete.range.end.is_empty(),
                Operation::Put(_) | Operation::Txn(_) => false,
            })
        }
        _ => false,
    }
}

/// Returns whether the response to a command may have a value at all.
pub(crate) fn may_answer_values(command: &KvCommand) -> bool {
    match command {
        KvCommand::Update { update: Update::Put(put), .. } => put.prev_kv,
        KvCommand::Update { update: Update::Delete(delete), .. } => delete.prev_kv,
        KvCommand::Update { update, .. } => matches!(update, Update::Txn(_)),
        KvCommand::Get { .. } => true,
    }
}

fn ranges(query: &Query) -> Vec<&Range> {
    match query {
        Query::Range(range) => vec![range],
        Query::Txn(txn) => operations(txn)
            .into_iter()
            .filter_map(|operation| if let Operation::Range(range) = operation { Some(range) } else { None })
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns the operations of all branches, with those of nested transactions in their place.
fn operations(txn: &Txn) -> Vec<&Operation> {
    let mut all = Vec::new();
    for operation in txn.success.iter().chain(&txn.failure) {
        match operation {
            Operation::Txn(nested) => all.extend(operations(nested)),
            other => all.push(other),
        }
    }
    all
}
