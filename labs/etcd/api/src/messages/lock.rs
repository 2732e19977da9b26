//! The messages of the service `Lock`: one owner at a time.

use prost::Message;

use super::kv::ResponseHeader;

messages! {
    /// The request of `Lock/Lock`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LockRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub name: Vec<u8>,
        #[prost(int64, tag = "2")]
        pub lease: i64,
    }

    /// The response of `Lock/Lock`.
    #[derive(Clone, PartialEq, Message)]
    pub struct LockResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(bytes = "vec", tag = "2")]
        pub key: Vec<u8>,
    }

    /// The request of `Lock/Unlock`.
    #[derive(Clone, PartialEq, Message)]
    pub struct UnlockRequest {
        #[prost(bytes = "vec", tag = "1")]
        pub key: Vec<u8>,
    }

    /// The response of `Lock/Unlock`.
    #[derive(Clone, PartialEq, Message)]
    pub struct UnlockResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }
}
