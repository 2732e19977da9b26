//! The messages of the service `Maintenance`: the state of one server, alarms and snapshots.

use prost::{Enumeration, Message};

use super::kv::ResponseHeader;

messages! {
    /// The request of `Maintenance/Alarm`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AlarmRequest {
        #[prost(enumeration = "AlarmAction", tag = "1")]
        pub action: i32 as AlarmAction,
        #[prost(uint64, tag = "2")]
        pub member_id: u64 = "memberID",
        #[prost(enumeration = "AlarmType", tag = "3")]
        pub alarm: i32 as AlarmType,
    }

    /// The request concerning alarms.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum AlarmAction {
        Get = 0,
        Activate = 1,
        Deactivate = 2,
    }

    /// The reason of an alarm.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum AlarmType {
        None = 0,
        NoSpace = 1,
        Corrupt = 2,
    }

    /// An alarm of a member.
    #[derive(Clone, PartialEq, Message)]
    pub struct AlarmMember {
        #[prost(uint64, tag = "1")]
        pub member_id: u64 = "memberID",
        #[prost(enumeration = "AlarmType", tag = "2")]
        pub alarm: i32 as AlarmType,
    }

    /// The response of `Maintenance/Alarm`.
    #[derive(Clone, PartialEq, Message)]
    pub struct AlarmResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(message, repeated, tag = "2")]
        pub alarms: Vec<AlarmMember>,
    }

    /// The request of `Maintenance/Status`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct StatusRequest {}

    /// The response of `Maintenance/Status`.
    #[derive(Clone, PartialEq, Message)]
    pub struct StatusResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, tag = "2")]
        pub version: String,
        #[prost(int64, tag = "3")]
        pub db_size: i64 = "dbSize",
        #[prost(uint64, tag = "4")]
        pub leader: u64,
        #[prost(uint64, tag = "5")]
        pub raft_index: u64 = "raftIndex",
        #[prost(uint64, tag = "6")]
        pub raft_term: u64 = "raftTerm",
        #[prost(uint64, tag = "7")]
        pub raft_applied_index: u64 = "raftAppliedIndex",
        #[prost(string, repeated, tag = "8")]
        pub errors: Vec<String>,
        #[prost(int64, tag = "9")]
        pub db_size_in_use: i64 = "dbSizeInUse",
        #[prost(bool, tag = "10")]
        pub is_learner: bool = "isLearner",
        #[prost(string, tag = "11")]
        pub storage_version: String = "storageVersion",
        #[prost(int64, tag = "12")]
        pub db_size_quota: i64 = "dbSizeQuota",
        #[prost(message, optional, tag = "13")]
        pub downgrade_info: Option<DowngradeInfo> = "downgradeInfo",
    }

    /// The state of a downgrade.
    #[derive(Clone, PartialEq, Message)]
    pub struct DowngradeInfo {
        #[prost(bool, tag = "1")]
        pub enabled: bool,
        #[prost(string, tag = "2")]
        pub target_version: String = "targetVersion",
    }

    /// The request of `Maintenance/Defragment`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct DefragmentRequest {}

    /// The response of `Maintenance/Defragment`.
    #[derive(Clone, PartialEq, Message)]
    pub struct DefragmentResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Maintenance/Hash`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct HashRequest {}

    /// The response of `Maintenance/Hash`.
    #[derive(Clone, PartialEq, Message)]
    pub struct HashResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(uint32, tag = "2")]
        pub hash: u32,
    }

    /// The request of `Maintenance/HashKV`.
    #[derive(Clone, PartialEq, Message)]
    pub struct HashKVRequest {
        #[prost(int64, tag = "1")]
        pub revision: i64,
    }

    /// The response of `Maintenance/HashKV`.
    #[derive(Clone, PartialEq, Message)]
    pub struct HashKVResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(uint32, tag = "2")]
        pub hash: u32,
        #[prost(int64, tag = "3")]
        pub compact_revision: i64,
        #[prost(int64, tag = "4")]
        pub hash_revision: i64,
    }

    /// The request of `Maintenance/Snapshot`.
    #[derive(Clone, Copy, PartialEq, Message)]
    pub struct SnapshotRequest {}

    /// The response of `Maintenance/Snapshot`.
    #[derive(Clone, PartialEq, Message)]
    pub struct SnapshotResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(uint64, tag = "2")]
        pub remaining_bytes: u64,
        #[prost(bytes = "vec", tag = "3")]
        pub blob: Vec<u8>,
        #[prost(string, tag = "4")]
        pub version: String,
    }

    /// The request of `Maintenance/MoveLeader`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MoveLeaderRequest {
        #[prost(uint64, tag = "1")]
        pub target_id: u64 = "targetID",
    }

    /// The response of `Maintenance/MoveLeader`.
    #[derive(Clone, PartialEq, Message)]
    pub struct MoveLeaderResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
    }

    /// The request of `Maintenance/Downgrade`.
    #[derive(Clone, PartialEq, Message)]
    pub struct DowngradeRequest {
        #[prost(enumeration = "DowngradeAction", tag = "1")]
        pub action: i32 as DowngradeAction,
        #[prost(string, tag = "2")]
        pub version: String,
    }

    /// The request concerning a downgrade.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Enumeration)]
    #[repr(i32)]
    pub enum DowngradeAction {
        Validate = 0,
        Enable = 1,
        Cancel = 2,
    }

    /// The response of `Maintenance/Downgrade`.
    #[derive(Clone, PartialEq, Message)]
    pub struct DowngradeResponse {
        #[prost(message, optional, tag = "1")]
        pub header: Option<ResponseHeader>,
        #[prost(string, tag = "2")]
        pub version: String,
    }
}
