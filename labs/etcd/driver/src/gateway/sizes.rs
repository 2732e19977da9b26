//! Predicts from a command whether its response may be large.

use etcd_store::{KvCommand, Operation, Query, Range, Txn, Update};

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

/// Returns the ranges that a query may read.
pub(crate) fn ranges(query: &Query) -> Vec<&Range> {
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
