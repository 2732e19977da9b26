//! The messages of the service `Cluster`: members of the group.

use prost::Message;

use super::kv::ResponseHeader;

messages! {
    /// A member of the group.
    #[derive(Clone, PartialEq, Message)]
    pub struct Member {
        #[prost(uint64, tag = "1")]
        pub id: u64 = "ID",
        #[prost(string, tag = "2")]
        pub name: String,
        #[prost(string, repeated, tag = "3")]
        pub peer_urls: Vec<String> = "peerURLs",
        #[prost(string, repeated, tag = "4")]
        pub client_urls: Vec<String> = "clientURLs",
        #[prost(bool, tag = "5")]
        pub is_learner: bool = "isLearner",
    }

    /// The request of `Cluster/MemberAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberAddRequest {
        #[prost(string, repeated, tag = "1")]
        pub peer_urls: Vec<String> = "peerURLs",
        #[prost(bool, tag = "2")]
        pub is_learner: bool = "isLearner",
    }

    /// The response of `Cluster/MemberAdd`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberAddResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, optional, tag = "2")]
        pub member: Option<Member>,
        #[prost(message, repeated, tag = "3")]
        pub members: Vec<Member>,
    }

    /// The request of `Cluster/MemberRemove`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberRemoveRequest {
        #[prost(uint64, tag = "1")]
        pub id: u64 = "ID",
    }

    /// The response of `Cluster/MemberRemove`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberRemoveResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub members: Vec<Member>,
    }

    /// The request of `Cluster/MemberUpdate`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberUpdateRequest {
        #[prost(uint64, tag = "1")]
        pub id: u64 = "ID",
        #[prost(string, repeated, tag = "2")]
        pub peer_urls: Vec<String> = "peerURLs",
    }

    /// The response of `Cluster/MemberUpdate`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberUpdateResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub members: Vec<Member>,
    }

    /// The request of `Cluster/MemberList`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberListRequest {
        #[prost(bool, tag = "1")]
        pub linearizable: bool,
    }

    /// The response of `Cluster/MemberList`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberListResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub members: Vec<Member>,
    }

    /// The request of `Cluster/MemberPromote`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberPromoteRequest {
        #[prost(uint64, tag = "1")]
        pub id: u64 = "ID",
    }

    /// The response of `Cluster/MemberPromote`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MemberPromoteResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub members: Vec<Member>,
    }
}
