//! The messages of the service `Lease`: keys that live as long as somebody asks for it.

use prost::Message;

use super::kv::ResponseHeader;

messages! {
    /// The request of `Lease/LeaseGrant`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseGrantRequest {
        #[prost(int64, tag = "1")]
        pub ttl: i64 = "TTL",
        #[prost(int64, tag = "2")]
        pub id: i64 = "ID",
    }

    /// The response of `Lease/LeaseGrant`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseGrantResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(int64, tag = "2")]
        pub id: i64 = "ID",
        #[prost(int64, tag = "3")]
        pub ttl: i64 = "TTL",
        #[prost(string, tag = "4")]
        pub error: String,
    }

    /// The request of `Lease/LeaseRevoke`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseRevokeRequest {
        #[prost(int64, tag = "1")]
        pub id: i64 = "ID",
    }

    /// The response of `Lease/LeaseRevoke`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseRevokeResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Lease/LeaseKeepAlive`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseKeepAliveRequest {
        #[prost(int64, tag = "1")]
        pub id: i64 = "ID",
    }

    /// The response of `Lease/LeaseKeepAlive`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseKeepAliveResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(int64, tag = "2")]
        pub id: i64 = "ID",
        #[prost(int64, tag = "3")]
        pub ttl: i64 = "TTL",
    }

    /// The request of `Lease/LeaseTimeToLive`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseTimeToLiveRequest {
        #[prost(int64, tag = "1")]
        pub id: i64 = "ID",
        #[prost(bool, tag = "2")]
        pub keys: bool,
    }

    /// The response of `Lease/LeaseTimeToLive`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseTimeToLiveResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(int64, tag = "2")]
        pub id: i64 = "ID",
        #[prost(int64, tag = "3")]
        pub ttl: i64 = "TTL",
        #[prost(int64, tag = "4")]
        pub granted_ttl: i64 = "grantedTTL",
        #[prost(bytes = "vec", repeated, tag = "5")]
        pub keys: Vec<Vec<u8>>,
    }

    /// The request of `Lease/LeaseLeases`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct LeaseLeasesRequest {}

    /// A lease that exists.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseStatus {
        #[prost(int64, tag = "1")]
        pub id: i64 = "ID",
    }

    /// The response of `Lease/LeaseLeases`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LeaseLeasesResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub leases: Vec<LeaseStatus>,
    }
}
