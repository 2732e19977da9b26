//! The service `KV`.

use etcd_api::{self as api, OpRequest, OpResponse};
use etcd_store::{KvResponse, Query, Update};
use tonic::Status;

use super::admission::Call;
use super::convert::{self, unexpected};
use super::reads;

impl Call {
    fn response(&self, response: KvResponse) -> Result<OpResponse, Status> {
        let header = self.server.header(response.revision);
        convert::response(response, header)
    }
}

pub(crate) async fn range(call: Call, request: api::RangeRequest) -> Result<api::RangeResponse, Status> {
    let is_serializable = request.serializable;
    let query = Query::Range(convert::range(request)?);
    let response = reads::read(&call, query, is_serializable).await?;
    match call.response(response)? {
        OpResponse::Range(response) => Ok(response),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn put(call: Call, request: api::PutRequest) -> Result<api::PutResponse, Status> {
    let update = Update::Put(convert::put(request)?);
    match call.response(call.update(update).await?)? {
        OpResponse::Put(response) => Ok(response),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn delete_range(
    call: Call,
    request: api::DeleteRangeRequest,
) -> Result<api::DeleteRangeResponse, Status> {
    let update = Update::Delete(convert::delete(request));
    match call.response(call.update(update).await?)? {
        OpResponse::DeleteRange(response) => Ok(response),
        _ => Err(unexpected()),
    }
}

pub(crate) async fn txn(call: Call, request: api::TxnRequest) -> Result<api::TxnResponse, Status> {
    let is_serializable = is_serializable(&request);
    let txn = convert::txn(request)?;
    let response = if txn.only_reads() {
        reads::read(&call, Query::Txn(txn), is_serializable).await?
    } else {
        call.update(Update::Txn(txn)).await?
    };
    match call.response(response)? {
        OpResponse::Txn(response) => Ok(response),
        _ => Err(unexpected()),
    }
}

/// Returns whether all that a transaction does is to read what may be old.
fn is_serializable(request: &api::TxnRequest) -> bool {
    request
        .success
        .iter()
        .chain(&request.failure)
        .all(|operation| matches!(&operation.request, Some(OpRequest::Range(range)) if range.serializable))
}

pub(crate) async fn compact(
    call: Call,
    request: api::CompactionRequest,
) -> Result<api::CompactionResponse, Status> {
    let update = Update::Compact { revision: request.revision };
    let response = call.update(update).await?;
    Ok(api::CompactionResponse { header: call.server.header(response.revision) })
}
