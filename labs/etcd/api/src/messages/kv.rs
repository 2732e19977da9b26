//! The messages of the service `KV`: reads and writes of keys.

use prost::{Enumeration, Message, Oneof};

messages! {
    /// The header of every response: who answered, and in which state.
    #[derive(Clone, PartialEq, Message)]
    pub struct ResponseHeader {
        #[prost(uint64, tag = "1")]
        pub cluster_id: u64,
        #[prost(uint64, tag = "2")]
        pub member_id: u64,
        #[prost(int64, tag = "3")]
        pub revision: i64,
        #[prost(uint64, tag = "4")]
        pub raft_term: u64,
    }

    /// A key with its value and its history.
    #[derive(Clone, PartialEq, Message)]
    pub struct KeyValue {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
        #[prost(int64, tag = "2")]
        pub create_revision: i64,
        #[prost(int64, tag = "3")]
        pub mod_revision: i64,
        #[prost(int64, tag = "4")]
        pub version: i64,
        #[prost(bytes = "vec", tag = "5")]
        pub value: Vec<u8>,
        #[prost(int64, tag = "6")]
        pub lease: i64,
    }

    /// The request of `KV/Range`.
    #[derive(Clone, PartialEq, Message)]
    pub struct RangeRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "2")]
        pub range_end: Vec<u8>,
        #[prost(int64, tag = "3")]
        pub limit: i64,
        #[prost(int64, tag = "4")]
        pub revision: i64,
        #[prost(enumeration = "SortOrder", tag = "5")]
        pub sort_order: i32 as SortOrder,
        #[prost(enumeration = "SortTarget", tag = "6")]
        pub sort_target: i32 as SortTarget,
        #[prost(bool, tag = "7")]
        pub serializable: bool,
        #[prost(bool, tag = "8")]
        pub keys_only: bool,
        #[prost(bool, tag = "9")]
        pub count_only: bool,
        #[prost(int64, tag = "10")]
        pub min_mod_revision: i64,
        #[prost(int64, tag = "11")]
        pub max_mod_revision: i64,
        #[prost(int64, tag = "12")]
        pub min_create_revision: i64,
        #[prost(int64, tag = "13")]
        pub max_create_revision: i64,
    }

    /// The order of the keys in a response.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum SortOrder {
        None = 0,
        Ascend = 1,
        Descend = 2,
    }

    /// The field by which keys are sorted.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum SortTarget {
        Key = 0,
        Version = 1,
        Create = 2,
        Mod = 3,
        Value = 4,
    }

    /// The response of `KV/Range`.
    #[derive(Clone, PartialEq, Message)]
    pub struct RangeResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub kvs: Vec<KeyValue>,
        #[prost(bool, tag = "3")]
        pub more: bool,
        #[prost(int64, tag = "4")]
        pub count: i64,
    }

    /// The request of `KV/Put`.
    #[derive(Clone, PartialEq, Message)]
    pub struct PutRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "2")]
        pub value: Vec<u8>,
        #[prost(int64, tag = "3")]
        pub lease: i64,
        #[prost(bool, tag = "4")]
        pub prev_kv: bool,
        #[prost(bool, tag = "5")]
        pub ignore_value: bool,
        #[prost(bool, tag = "6")]
        pub ignore_lease: bool,
    }

    /// The response of `KV/Put`.
    #[derive(Clone, PartialEq, Message)]
    pub struct PutResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, optional, tag = "2")]
        pub prev_kv: Option<KeyValue>,
    }

    /// The request of `KV/DeleteRange`.
    #[derive(Clone, PartialEq, Message)]
    pub struct DeleteRangeRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "2")]
        pub range_end: Vec<u8>,
        #[prost(bool, tag = "3")]
        pub prev_kv: bool,
    }

    /// The response of `KV/DeleteRange`.
    #[derive(Clone, PartialEq, Message)]
    pub struct DeleteRangeResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(int64, tag = "2")]
        pub deleted: i64,
        #[prost(message, repeated, tag = "3")]
        pub prev_kvs: Vec<KeyValue>,
    }

    /// The request of `KV/Txn`.
    #[derive(Clone, PartialEq, Message)]
    pub struct TxnRequest {
        #[prost(message, repeated, tag = "1")]
        pub compare: Vec<Compare>,
        #[prost(message, repeated, tag = "2")]
        pub success: Vec<RequestOp>,
        #[prost(message, repeated, tag = "3")]
        pub failure: Vec<RequestOp>,
    }

    /// An operation of a transaction.
    #[derive(Clone, PartialEq, Message)]
    pub struct RequestOp {
        #[prost(oneof = "OpRequest", tags = "1, 2, 3, 4")]
        pub request: Option<OpRequest>,
    }

    /// The request of an operation.
    #[derive(Clone, PartialEq, Oneof)]
    pub enum OpRequest {
        #[prost(message, tag = "1")]
        Range(RangeRequest) = "request_range",
        #[prost(message, tag = "2")]
        Put(PutRequest) = "request_put",
        #[prost(message, tag = "3")]
        DeleteRange(DeleteRangeRequest) = "request_delete_range",
        #[prost(message, tag = "4")]
        Txn(TxnRequest) = "request_txn",
    }

    /// The response to an operation of a transaction.
    #[derive(Clone, PartialEq, Message)]
    pub struct ResponseOp {
        #[prost(oneof = "OpResponse", tags = "1, 2, 3, 4")]
        pub response: Option<OpResponse>,
    }

    /// The response to an operation.
    #[derive(Clone, PartialEq, Oneof)]
    pub enum OpResponse {
        #[prost(message, tag = "1")]
        Range(RangeResponse) = "response_range",
        #[prost(message, tag = "2")]
        Put(PutResponse) = "response_put",
        #[prost(message, tag = "3")]
        DeleteRange(DeleteRangeResponse) = "response_delete_range",
        #[prost(message, tag = "4")]
        Txn(TxnResponse) = "response_txn",
    }

    /// A condition of a transaction: it holds if it holds for every key in the range.
    #[derive(Clone, PartialEq, Message)]
    pub struct Compare {
        #[prost(enumeration = "CompareResult", tag = "1")]
        pub result: i32 as CompareResult,
        #[prost(enumeration = "CompareTarget", tag = "2")]
        pub target: i32 as CompareTarget,
        #[prost(bytes = "vec", tag = "3")]
        pub key: Vec<u8>,
        #[prost(oneof = "TargetUnion", tags = "4, 5, 6, 7, 8")]
        pub target_union: Option<TargetUnion>,
        #[prost(bytes = "vec", tag = "64")]
        pub range_end: Vec<u8>,
    }

    /// The value with which a field is compared. A zero may be absent; then [`CompareTarget`] alone names the field.
    #[derive(Clone, PartialEq, Oneof)]
    pub enum TargetUnion {
        #[prost(int64, tag = "4")]
        Version(i64) = "version",
        #[prost(int64, tag = "5")]
        CreateRevision(i64) = "create_revision",
        #[prost(int64, tag = "6")]
        ModRevision(i64) = "mod_revision",
        #[prost(bytes = "vec", tag = "7")]
        Value(Vec<u8>) = "value",
        #[prost(int64, tag = "8")]
        Lease(i64) = "lease",
    }

    /// The relation that must hold.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum CompareResult {
        Equal = 0,
        Greater = 1,
        Less = 2,
        NotEqual = 3 as "NOT_EQUAL",
    }

    /// The field of a key that is compared.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum CompareTarget {
        Version = 0,
        Create = 1,
        Mod = 2,
        Value = 3,
        Lease = 4,
    }

    /// The response of `KV/Txn`.
    #[derive(Clone, PartialEq, Message)]
    pub struct TxnResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(bool, tag = "2")]
        pub succeeded: bool,
        #[prost(message, repeated, tag = "3")]
        pub responses: Vec<ResponseOp>,
    }

    /// The request of `KV/Compact`.
    #[derive(Clone, PartialEq, Message)]
    pub struct CompactionRequest {
        #[prost(int64, tag = "1")]
        pub revision: i64,
        #[prost(bool, tag = "2")]
        pub physical: bool,
    }

    /// The response of `KV/Compact`.
    #[derive(Clone, PartialEq, Message)]
    pub struct CompactionResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }
}
