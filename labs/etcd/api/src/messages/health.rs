//! The messages of gRPC's standard service `Health`.

use prost::{Enumeration, Message};

messages! {
    /// The request of `Health/Check` and `Health/Watch`.
    #[derive(Clone, PartialEq, Message)]
    pub struct HealthCheckRequest {
        #[prost(string, tag = "1")]
        pub service: String,
    }

    /// The response of `Health/Check` and `Health/Watch`.
    #[derive(Clone, PartialEq, Message)]
    pub struct HealthCheckResponse {
        #[prost(enumeration = "ServingStatus", tag = "1")]
        pub status: i32 as ServingStatus,
    }

    /// The health of a service.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum ServingStatus {
        Unknown = 0,
        Serving = 1,
        NotServing = 2 as "NOT_SERVING",
        ServiceUnknown = 3 as "SERVICE_UNKNOWN",
    }
}
