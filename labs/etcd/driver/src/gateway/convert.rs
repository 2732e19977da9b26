//! Requests of the API as commands of the store, and its answers as responses.

use etcd_api::{
    self as api, ApiError, CompareResult, CompareTarget, OpRequest, OpResponse, ResponseHeader, TargetUnion,
};
use etcd_store::{
    Answer, Bytes, Compare, Delete, KeyRange, KeyValue, KvResponse, Operation, Order, OrderBy, Put, Range,
    Refusal, Relation, Target, Txn,
};
use tonic::Status;

pub(crate) fn key_range(key: Vec<u8>, end: Vec<u8>) -> KeyRange {
    KeyRange { key: key.into(), end: end.into() }
}

/// Returns whether a range ends before it has any key.
pub(crate) fn is_inverted(range: &KeyRange) -> bool {
    !range.contains(&range.key)
}

pub(crate) fn range(request: api::RangeRequest) -> Result<Range, Status> {
    if request.key.is_empty() {
        return Err(ApiError::EMPTY_KEY.into());
    }
    let order = match api::SortOrder::try_from(request.sort_order) {
        Ok(api::SortOrder::None) => Order::Any,
        Ok(api::SortOrder::Ascend) => Order::Ascending,
        Ok(api::SortOrder::Descend) => Order::Descending,
        Err(_) => return Err(ApiError::INVALID_SORT_OPTION.into()),
    };
    let order_by = match api::SortTarget::try_from(request.sort_target) {
        Ok(api::SortTarget::Key) => OrderBy::Key,
        Ok(api::SortTarget::Version) => OrderBy::Version,
        Ok(api::SortTarget::Create) => OrderBy::CreateRevision,
        Ok(api::SortTarget::Mod) => OrderBy::ModRevision,
        Ok(api::SortTarget::Value) => OrderBy::Value,
        Err(_) => return Err(ApiError::INVALID_SORT_OPTION.into()),
    };
    Ok(Range {
        range: key_range(request.key, request.range_end),
        limit: request.limit,
        revision: request.revision,
        order,
        order_by,
        keys_only: request.keys_only,
        count_only: request.count_only,
        min_mod_revision: request.min_mod_revision,
        max_mod_revision: request.max_mod_revision,
        min_create_revision: request.min_create_revision,
        max_create_revision: request.max_create_revision,
    })
}

pub(crate) fn put(request: api::PutRequest) -> Result<Put, Status> {
    if request.key.is_empty() {
        return Err(ApiError::EMPTY_KEY.into());
    }
    if request.ignore_value && !request.value.is_empty() {
        return Err(ApiError::VALUE_PROVIDED.into());
    }
    if request.ignore_lease && request.lease != 0 {
        return Err(ApiError::LEASE_PROVIDED.into());
    }
    Ok(Put {
        key: request.key.into(),
        value: (!request.ignore_value).then(|| request.value.into()),
        lease: (!request.ignore_lease).then_some(request.lease),
        prev_kv: request.prev_kv,
    })
}

pub(crate) fn delete(request: api::DeleteRangeRequest) -> Delete {
    Delete { range: key_range(request.key, request.range_end), prev_kv: request.prev_kv }
}

pub(crate) fn txn(request: api::TxnRequest) -> Result<Txn, Status> {
    let operations =
        |operations: Vec<api::RequestOp>| operations.into_iter().map(operation).collect::<Result<_, _>>();
    Ok(Txn {
        compare: request.compare.into_iter().map(compare).collect::<Result<_, _>>()?,
        success: operations(request.success)?,
        failure: operations(request.failure)?,
    })
}

fn operation(operation: api::RequestOp) -> Result<Operation, Status> {
    Ok(match operation.request {
        Some(OpRequest::Range(request)) => Operation::Range(range(request)?),
        Some(OpRequest::Put(request)) => Operation::Put(put(request)?),
        // Here and not in the store, so that the first of several mistakes is named, as in etcd.
        Some(OpRequest::DeleteRange(request)) if request.key.is_empty() => {
            return Err(ApiError::EMPTY_KEY.into());
        }
        Some(OpRequest::DeleteRange(request)) => Operation::Delete(delete(request)),
        Some(OpRequest::Txn(request)) => Operation::Txn(txn(request)?),
        None => return Err(ApiError::KEY_NOT_FOUND.into()),
    })
}

fn compare(compare: api::Compare) -> Result<Compare, Status> {
    if compare.key.is_empty() {
        return Err(ApiError::EMPTY_KEY.into());
    }
    let unknown = || Status::invalid_argument("a comparison has a field or a relation that is not known");
    let result = match CompareResult::try_from(compare.result).map_err(|_| unknown())? {
        CompareResult::Equal => Relation::Equal,
        CompareResult::Greater => Relation::Greater,
        CompareResult::Less => Relation::Less,
        CompareResult::NotEqual => Relation::NotEqual,
    };
    // The target decides. A value of another field, or none, counts as zero.
    let target = match (CompareTarget::try_from(compare.target).map_err(|_| unknown())?, compare.target_union)
    {
        (CompareTarget::Version, Some(TargetUnion::Version(value))) => Target::Version(value),
        (CompareTarget::Version, _) => Target::Version(0),
        (CompareTarget::Create, Some(TargetUnion::CreateRevision(value))) => Target::CreateRevision(value),
        (CompareTarget::Create, _) => Target::CreateRevision(0),
        (CompareTarget::Mod, Some(TargetUnion::ModRevision(value))) => Target::ModRevision(value),
        (CompareTarget::Mod, _) => Target::ModRevision(0),
        (CompareTarget::Value, Some(TargetUnion::Value(value))) => Target::Value(value.into()),
        (CompareTarget::Value, _) => Target::Value(Bytes::default()),
        (CompareTarget::Lease, Some(TargetUnion::Lease(value))) => Target::Lease(value),
        (CompareTarget::Lease, _) => Target::Lease(0),
    };
    Ok(Compare { range: key_range(compare.key, compare.range_end), result, target })
}

pub(crate) fn key_value(kv: &KeyValue) -> api::KeyValue {
    api::KeyValue {
        key: kv.key.to_vec(),
        create_revision: kv.create_revision,
        mod_revision: kv.mod_revision,
        version: kv.version,
        value: kv.value.to_vec(),
        lease: kv.lease,
    }
}

/// A response to an operation. Those inside a transaction have a header with nothing but their revision.
pub(crate) fn response(response: KvResponse, header: Option<ResponseHeader>) -> Result<OpResponse, Status> {
    Ok(match response.answer {
        Answer::Range { kvs, more, count } => {
            let kvs = kvs.iter().map(key_value).collect();
            OpResponse::Range(api::RangeResponse { header, kvs, more, count })
        }
        Answer::Put { prev_kv } => {
            OpResponse::Put(api::PutResponse { header, prev_kv: prev_kv.as_ref().map(key_value) })
        }
        Answer::Deleted { deleted, prev_kvs } => {
            let prev_kvs = prev_kvs.iter().map(key_value).collect();
            OpResponse::DeleteRange(api::DeleteRangeResponse { header, deleted, prev_kvs })
        }
        Answer::Txn { succeeded, responses } => {
            let inside = |inside: KvResponse| {
                // That of a transaction in a transaction is empty in etcd.
                let revision = if matches!(inside.answer, Answer::Txn { .. }) { 0 } else { inside.revision };
                let header = ResponseHeader { revision, ..ResponseHeader::default() };
                Ok(api::ResponseOp { response: Some(response_of(inside, header)?) })
            };
            let responses = responses.into_iter().map(inside).collect::<Result<_, Status>>()?;
            OpResponse::Txn(api::TxnResponse { header, succeeded, responses })
        }
        _ => return Err(unexpected()),
    })
}

fn response_of(inside: KvResponse, header: ResponseHeader) -> Result<OpResponse, Status> {
    response(inside, Some(header))
}

/// The error of an answer that does not belong to the question, which only a mistake in the store can cause.
pub(crate) fn unexpected() -> Status {
    Status::internal("the store answered something else than was asked")
}

/// The error of etcd for a refused command.
pub(crate) fn refused(refusal: Refusal) -> Status {
    let error = match refusal {
        Refusal::EmptyKey => ApiError::EMPTY_KEY,
        Refusal::DuplicateKey => ApiError::DUPLICATE_KEY,
        Refusal::TooManyOperations => ApiError::TOO_MANY_OPS,
        Refusal::Compacted => ApiError::COMPACTED,
        Refusal::FutureRevision => ApiError::FUTURE_REV,
        Refusal::KeyNotFound => ApiError::KEY_NOT_FOUND,
        Refusal::LeaseNotFound => ApiError::LEASE_NOT_FOUND,
        Refusal::LeaseExists => ApiError::LEASE_EXIST,
        Refusal::LeaseTtlTooLarge => ApiError::LEASE_TTL_TOO_LARGE,
        Refusal::NoSpace => ApiError::NO_SPACE,
        Refusal::Corrupt => ApiError::CORRUPT,
        Refusal::RootUserNotExist => ApiError::ROOT_USER_NOT_EXIST,
        Refusal::RootRoleNotExist => ApiError::ROOT_ROLE_NOT_EXIST,
        Refusal::UserAlreadyExists => ApiError::USER_ALREADY_EXIST,
        Refusal::UserEmpty => ApiError::USER_EMPTY,
        Refusal::UserNotFound => ApiError::USER_NOT_FOUND,
        Refusal::RoleAlreadyExists => ApiError::ROLE_ALREADY_EXIST,
        Refusal::RoleNotFound => ApiError::ROLE_NOT_FOUND,
        Refusal::RoleEmpty => ApiError::ROLE_EMPTY,
        Refusal::PermissionDenied => ApiError::PERMISSION_DENIED,
        Refusal::RoleNotGranted => ApiError::ROLE_NOT_GRANTED,
        Refusal::PermissionNotGranted => ApiError::PERMISSION_NOT_GRANTED,
        Refusal::AuthOldRevision => ApiError::AUTH_OLD_REVISION,
        Refusal::InvalidAuthManagement => ApiError::INVALID_AUTH_MGMT,
    };
    error.into()
}
