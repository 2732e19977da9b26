//! The messages of the service `Watch`: changes of keys, as they happen or since a revision.

use prost::{Enumeration, Message, Oneof};

use super::kv::{KeyValue, ResponseHeader};

messages! {
    /// A request on the stream of `Watch/Watch`.
    #[derive(Clone, PartialEq, Message)]
    pub struct WatchRequest {
        #[prost(oneof = "WatchUnion", tags = "1, 2, 3")]
        pub request_union: Option<WatchUnion>,
    }

    /// The request on a stream of watches.
    #[derive(Clone, PartialEq, Oneof)]
    pub enum WatchUnion {
        #[prost(message, tag = "1")]
        Create(WatchCreateRequest) = "create_request",
        #[prost(message, tag = "2")]
        Cancel(WatchCancelRequest) = "cancel_request",
        #[prost(message, tag = "3")]
        Progress(WatchProgressRequest) = "progress_request",
    }

    /// The request for a new watch.
    #[derive(Clone, PartialEq, Message)]
    pub struct WatchCreateRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
        #[prost(bytes = "vec", tag = "2")]
        pub range_end: Vec<u8>,
        #[prost(int64, tag = "3")]
        pub start_revision: i64,
        #[prost(bool, tag = "4")]
        pub progress_notify: bool,
        #[prost(enumeration = "FilterType", repeated, tag = "5")]
        pub filters: Vec<i32> as FilterType,
        #[prost(bool, tag = "6")]
        pub prev_kv: bool,
        #[prost(int64, tag = "7")]
        pub watch_id: i64,
        #[prost(bool, tag = "8")]
        pub fragment: bool,
    }

    /// The events that a watch leaves out.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum FilterType {
        NoPut = 0,
        NoDelete = 1,
    }

    /// The request to end a watch.
    #[derive(Clone, PartialEq, Message)]
    pub struct WatchCancelRequest {
        #[prost(int64, tag = "1")]
        pub watch_id: i64,
    }

    /// The question how far all watches of the stream are.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct WatchProgressRequest {}

    /// A response on the stream of `Watch/Watch`.
    #[derive(Clone, PartialEq, Message)]
    pub struct WatchResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(int64, tag = "2")]
        pub watch_id: i64,
        #[prost(bool, tag = "3")]
        pub created: bool,
        #[prost(bool, tag = "4")]
        pub canceled: bool,
        #[prost(int64, tag = "5")]
        pub compact_revision: i64,
        #[prost(string, tag = "6")]
        pub cancel_reason: String,
        #[prost(bool, tag = "7")]
        pub fragment: bool,
        #[prost(message, repeated, tag = "11")]
        pub events: Vec<Event>,
    }

    /// A change of a key.
    #[derive(Clone, PartialEq, Message)]
    pub struct Event {
        #[prost(enumeration = "EventKind", tag = "1")]
        pub kind: i32 as EventKind = "type",
        #[prost(message, optional, tag = "2")]
        pub kv: Option<KeyValue>,
        #[prost(message, optional, tag = "3")]
        pub prev_kv: Option<KeyValue>,
    }

    /// The kind of a change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum EventKind {
        Put = 0,
        Delete = 1,
    }
}
