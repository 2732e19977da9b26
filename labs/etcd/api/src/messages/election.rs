//! The messages of the service `Election`: one leader at a time, whose value all can see.

use prost::Message;

use super::kv::{KeyValue, ResponseHeader};

messages! {
    /// The request of `Election/Campaign`.
    #[derive(Clone, PartialEq, Message)]
    pub struct CampaignRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub name: Vec<u8>,
        #[prost(int64, tag = "2")]
        pub lease: i64,
        #[prost(bytes = "vec", tag = "3")]
        pub value: Vec<u8>,
    }

    /// The response of `Election/Campaign`.
    #[derive(Clone, PartialEq, Message)]
    pub struct CampaignResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, optional, tag = "2")]
        pub leader: Option<LeaderKey>,
    }

    /// The key by which a leader holds its office.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaderKey {
        #[prost(bytes = "vec", tag = "1")]
        pub name: Vec<u8>,
        #[prost(bytes = "vec", tag = "2")]
        pub key: Vec<u8>,
        #[prost(int64, tag = "3")]
        pub rev: i64,
        #[prost(int64, tag = "4")]
        pub lease: i64,
    }

    /// The request of `Election/Proclaim`.
    #[derive(Clone, PartialEq, Message)]
    pub struct ProclaimRequest {
        #[prost(message, optional, tag = "1")]
        pub leader: Option<LeaderKey>,
        #[prost(bytes = "vec", tag = "2")]
        pub value: Vec<u8>,
    }

    /// The response of `Election/Proclaim`.
    #[derive(Clone, PartialEq, Message)]
    pub struct ProclaimResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Election/Leader` and `Election/Observe`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaderRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub name: Vec<u8>,
    }

    /// The response of `Election/Leader` and `Election/Observe`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaderResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, optional, tag = "2")]
        pub kv: Option<KeyValue>,
    }

    /// The request of `Election/Resign`.
    #[derive(Clone, PartialEq, Message)]
    pub struct ResignRequest {
        #[prost(message, optional, tag = "1")]
        pub leader: Option<LeaderKey>,
    }

    /// The response of `Election/Resign`.
    #[derive(Clone, PartialEq, Message)]
    pub struct ResignResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }
}
